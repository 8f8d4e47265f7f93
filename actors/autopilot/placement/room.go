package placement

// reserve is a share of a disk, in percent, that is to stay free.
type reserve int64

// The gap between the first two keeps a relieved disk from being filled again.
const (
	comfortable reserve = 20 // left by optional moves, and restored by relief
	filling     reserve = 15 // with less, a node is relieved and avoided for new partitions
	minimal     reserve = 10 // left even by healing, up to maxMinimal

	maxMinimal = 10 << 30
)

func (d Disk) known() bool { return d.Total > 0 }

// spare returns the free bytes beyond a reserve.
func (d Disk) spare(r reserve) int64 {
	keep := d.Total / 100 * int64(r)
	if r == minimal {
		keep = min(keep, maxMinimal)
	}
	return d.Free - keep
}

// HasRoom reports whether more bytes leave the reserve that even healing keeps. It is true if the disk is unknown.
func (d Disk) HasRoom(bytes int64) bool { return !d.known() || bytes <= d.spare(minimal) }

// lacks reports whether the node is known to have no disk space for more bytes.
func (n *node) lacks(bytes int64, r reserve) bool {
	return n.Disk.known() && n.incoming+bytes > n.Disk.spare(r)
}

func (n *node) atReplicaLimit() bool { return n.MaxReplicas > 0 && n.held >= n.MaxReplicas }

func (n *node) fits(s *slot, r reserve) bool { return !n.lacks(s.bytes, r) && !n.atReplicaLimit() }

// occupy counts the room that a partition takes before the plan. A copy in flight counts in full, as its progress is
// unknown.
func (l *layout) occupy(s *slot) {
	for _, n := range s.from {
		l.nodes[n].held++
	}
	if len(s.Target) == 0 {
		return
	}
	for _, id := range Missing(s.Target, s.Replicas) {
		l.nodes[l.index[id]].incoming += s.bytes
	}
	for _, id := range Missing(s.Replicas, s.Target) {
		n := &l.nodes[l.index[id]]
		n.held++
		n.outgoing += s.bytes
	}
}

// estimate sets the sizes. A partition that is not measured gets the mean of its topic, or else of the cluster.
func estimate(all []*slot, topics [][]*slot) {
	overall := meanBytes(all, 0)
	for _, slots := range topics {
		mean := meanBytes(slots, overall)
		for _, s := range slots {
			s.bytes = mean
			if s.Measured {
				s.bytes, s.traffic = max(0, s.Bytes), max(0, s.Traffic)
			}
		}
	}
}

func meanBytes(slots []*slot, otherwise int64) int64 {
	var sum, n int64
	for _, s := range slots {
		if s.Measured {
			sum += max(0, s.Bytes)
			n++
		}
	}
	if n == 0 {
		return otherwise
	}
	return sum / n
}

// choosePool selects the nodes to even out. It leaves out those that would lack space even without their replicas.
func (l *layout) choosePool() {
	stored := make([]int64, len(l.nodes))
	for _, s := range l.slots {
		for _, n := range s.from {
			stored[n] += s.bytes
		}
	}
	// If other files fill all disks, relief has no destination, so balancing cannot work against it.
	roomy := false
	for i := range l.nodes {
		n := &l.nodes[i]
		stored[i] += n.outgoing
		roomy = roomy || (n.accepts() && !n.lacks(-stored[i], comfortable))
	}
	if !roomy {
		l.reserve = minimal
	}
	for i := range l.nodes {
		n := &l.nodes[i]
		n.pooled = n.accepts() && !n.Maintenance && !n.lacks(-stored[i], l.reserve)
		if n.pooled {
			l.pool = append(l.pool, i)
		}
	}
}
