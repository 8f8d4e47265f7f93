package actortest

import (
	"time"

	"chronik/wal/vfs/memfs"
)

// Rollbacker replaces the disks of nodes with older copies, one at a time. Like the Wiper it waits until every group
// has all its replicas again.
type Rollbacker struct {
	Rollbacks int

	w *Workload
}

// NewRollbacker starts a Rollbacker for a workload whose partitions keep three replicas.
func NewRollbacker(w *Workload) *Rollbacker {
	x := &Rollbacker{w: w}
	x.whenRedundant(x.copyDisk)
	return x
}

func (x *Rollbacker) whenRedundant(f func()) {
	x.w.c.After(time.Duration(200+x.w.c.Rand.IntN(2000))*time.Millisecond, func() {
		switch {
		case x.w.stopped:
		case (&Wiper{w: x.w}).Redundant() == "":
			f()
		default:
			x.whenRedundant(f)
		}
	})
}

func (x *Rollbacker) copyDisk() {
	c := x.w.c
	n := c.Nodes[c.Rand.IntN(len(c.Nodes))]
	old := n.CopyDisk()
	x.whenRedundant(func() {
		n.Leave()
		n.RollBack(old)
		x.Rollbacks++
		// Until a leader detects the rollback, the node votes on the basis of a log that lacks entries it had
		// acknowledged. That is safe only if the other replicas hold every entry, as they do after an election.
		c.After(time.Duration(5000+c.Rand.IntN(2000))*time.Millisecond, func() {
			n.Return()
			c.After(5*time.Second, func() { x.whenRedundant(x.copyDisk) })
		})
	})
}

// CopyDisk returns a crash-consistent copy of the node's disk, as a volume snapshot is.
func (n *Node) CopyDisk() *memfs.Mem { return n.Disk.Crash(n.world.Rand, 0.5) }

// RollBack replaces the disk of a node that is down with an older copy. From now on the node may restart itself;
// on any other node, missing entries are a violation.
func (n *Node) RollBack(old *memfs.Mem) {
	n.Disk, n.rolledBack = old, true
	n.world.telling("node %d  ROLLED BACK", n.ID)
}

// restart implements broker.Options.Restart.
func (n *Node) restart() {
	if n.rolledBack {
		n.cluster.After(10*time.Millisecond, n.Start)
		panic(crashPoint("restart"))
	}
}
