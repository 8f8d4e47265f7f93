package segment

// Cost is the disk work of a step in the background. Requests is an estimate.
type Cost struct {
	Bytes    int64
	Requests int
}

const (
	// fileRequests is the cost of opening or syncing the files of a segment.
	fileRequests = 4
	// bytesPerRequest converts the size of a step into requests, for steps that read scattered batches.
	bytesPerRequest = 32 << 10
)

func (c *Cost) add(more Cost) {
	c.Bytes += more.Bytes
	c.Requests += more.Requests
}

func (c *Cost) take() Cost {
	taken := *c
	*c = Cost{}
	return taken
}

// readCounter counts the reads of shared files that do not begin within a page of the previous one's end.
type readCounter struct {
	gen   uint64
	end   int64
	count int
}

func (c *readCounter) read(gen uint64, offset, length int64) {
	if gen != c.gen || offset < c.end || offset > c.end+windowPage {
		c.count++
	}
	c.gen, c.end = gen, offset+length
}

func (c *readCounter) take() int {
	count := c.count
	c.count = 0
	return count
}
