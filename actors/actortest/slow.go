package actortest

import (
	"time"

	"chronik/actors"
	"chronik/wal/vfs"
)

// SlowSyncs makes each operation on the node's write-ahead log take d, until it is called with 0.
func (n *Node) SlowSyncs(d time.Duration) { n.syncDelay = d }

// SlowLinks delays the frames between the node and all others by d in each direction, until it is called with 0.
func (n *Node) SlowLinks(d time.Duration) {
	for _, other := range n.cluster.Nodes {
		n.net.Delay(n.ID, other.ID, d)
		n.net.Delay(other.ID, n.ID, d)
	}
}

func (n *Node) fullSpeed() {
	n.SlowSyncs(0)
	n.UseVolume(vfs.Volume{})
	n.SlowLinks(0)
}

// waitsForDisk postpones the next message of an actor that writes to a slow disk, and reports whether it did.
func (m *mailbox) waitsForDisk() bool {
	m.delayed = !m.delayed && m.kind == actors.KindLogDisk && m.node.syncDelay > 0 && len(m.system) == 0
	if m.delayed {
		m.queued = true
		m.node.world.After(m.node.syncDelay, func() {
			m.queued = false
			m.wake()
		})
	}
	return m.delayed
}

// slowDown gives a node a slow disk, a saturated volume or slow links.
func (f *Faults) slowDown(n *Node) {
	f.Slow++
	d := f.between(50*time.Millisecond, 500*time.Millisecond)
	switch f.c.Rand.IntN(4) {
	case 0:
		f.c.telling("node %d  SLOW VOLUME, %v", n.ID, d/20)
		n.UseVolume(vfs.Volume{Requests: 300, Bytes: 1 << 20, Latency: d / 20})
	case 2:
		f.c.telling("node %d  SLOW DISK, %v", n.ID, d)
		n.SlowSyncs(d)
	default:
		f.c.telling("node %d  SLOW LINKS, %v round trip", n.ID, d)
		n.SlowLinks(d / 2)
	}
}
