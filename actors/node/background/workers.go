package background

// Workers returns how many workers a job may have: perThread for each of the node's threads, as far as the job's share
// of memory has bytesEach for them, and at least one. A simulation, which has no threads, counts as two.
func Workers(threads, perThread int, share, bytesEach int64) int {
	if threads == 0 {
		threads = 2
	}
	return int(max(min(int64(threads*perThread), share/bytesEach), 1))
}
