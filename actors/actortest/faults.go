package actortest

import (
	"time"

	"chronik/wal"
)

// Faults breaks a cluster at random, and repairs it each time.
type Faults struct {
	Count int
	// Resets counts the connections that were reset, Jumps the jumps of wall clocks, Full the disks that
	// were full for a while.
	Resets, Jumps, Full int
	// Slow counts the nodes that were slowed down, Outlasted the lasting faults under which clients made progress.
	Slow, Outlasted int
	// OnFull, if set, is called when a disk is filled.
	OnFull func()

	c   *Cluster
	off bool
}

// NewFaults begins to inject faults, each 100 ms to Knobs.FaultPause after the previous one.
func NewFaults(c *Cluster) *Faults {
	f := &Faults{c: c}
	f.plan()
	return f
}

func (f *Faults) between(low, high time.Duration) time.Duration {
	return low + time.Duration(f.c.Rand.Int64N(int64(high-low)))
}

func (f *Faults) plan() {
	f.c.After(f.between(100*time.Millisecond, f.c.Knobs.FaultPause), func() {
		if f.off {
			return
		}
		f.inject()
		f.plan()
	})
}

func (f *Faults) node() *Node { return f.c.Nodes[f.c.Rand.IntN(len(f.c.Nodes))] }

func (f *Faults) inject() {
	f.Count++
	f.storeOutage()
	c, n := f.c, f.node()
	switch f.c.Rand.IntN(22) {
	case 0, 1:
		n.Crash()
		f.restart(n)
	case 2, 3: // in the middle of a disk operation
		n.CrashAtDisk(1 + c.Rand.IntN(40))
		c.After(f.between(time.Millisecond, time.Second), func() { n.Crash(); f.restart(n) })
	case 4: // two at once
		other := f.node()
		n.Crash()
		other.Crash()
		f.restart(n)
		f.restart(other)
	case 5: // a power cut of all nodes
		for _, x := range c.Nodes {
			x.Crash()
			f.restart(x)
		}
	case 6, 7: // isolated in both directions
		f.isolate(n)
		f.heal()
	case 8: // one direction between two nodes
		c.Net.Cut(n.ID, f.node().ID)
		f.heal()
	case 9: // clients cannot reach it
		c.Net.Cut(0, n.ID)
		c.Net.Cut(n.ID, 0)
		f.heal()
	case 10: // a wall clock jumps
		n.Skew = f.between(-time.Hour, time.Hour)
		c.jumped = c.Now
		f.Jumps++
	case 11: // two nodes reach each other only through others
		if other := f.node(); other != n {
			c.Net.Cut(n.ID, other.ID)
			c.Net.Cut(other.ID, n.ID)
		}
		f.heal()
	case 12: // its network comes and goes
		for i := range 4 {
			c.After(time.Duration(i)*300*time.Millisecond, func() {
				if !f.off {
					f.isolate(n)
				}
			})
			c.After(time.Duration(i)*300*time.Millisecond+150*time.Millisecond, f.unlessStopped(c.Net.Heal))
		}
	case 13: // stopped, as by SIGSTOP
		n.Hold(false, f.between(time.Second, 10*time.Second))
	case 14: // a disk that does not respond
		n.Hold(true, f.between(100*time.Millisecond, 4*time.Second))
	case 15: // a sync fails, which ends the node
		n.FailSync(1 + c.Rand.IntN(10))
		c.After(f.between(100*time.Millisecond, 2*time.Second), func() { n.Crash(); f.restart(n) })
	case 16, 17: // connections are reset, and lose data under way
		for range 1 + c.Rand.IntN(4) {
			if c.Net.Reset() {
				f.Resets++
			}
		}
	case 18:
		f.fill(n)
	case 19:
		f.slowDown(n)
		c.After(f.between(time.Second, 5*time.Second), f.unlessStopped(n.fullSpeed))
	default:
		n.Transfer(wal.GroupID(2 + c.Rand.IntN(6)))
	}
}

// fill leaves little or no space on a node's disk for a while. A node that needs more than it has reserved
// ends, and starts again when there is space.
func (f *Faults) fill(n *Node) {
	if n.Disk.Capacity > 0 {
		return
	}
	f.Full++
	if f.OnFull != nil {
		f.OnFull()
	}
	n.Disk.Capacity = max(1, n.Disk.Used()+int64(f.c.Rand.IntN(200<<10)))
	f.c.telling("node %d  DISK FULL at %d bytes", n.ID, n.Disk.Capacity)
	f.c.After(f.between(500*time.Millisecond, 5*time.Second), func() {
		n.Disk.Capacity = 0
		f.c.telling("node %d  DISK FREED", n.ID)
		if !n.Alive() {
			n.Start()
		}
	})
}

func (f *Faults) isolate(n *Node) {
	for _, x := range f.c.Nodes {
		if x != n {
			f.c.Net.Cut(n.ID, x.ID)
			f.c.Net.Cut(x.ID, n.ID)
		}
	}
}

func (f *Faults) restart(n *Node) {
	f.c.After(f.between(10*time.Millisecond, 3*time.Second), func() {
		if !n.Alive() {
			n.Start()
		}
	})
}

func (f *Faults) heal() {
	f.c.After(f.between(100*time.Millisecond, 4*time.Second), f.unlessStopped(f.c.Net.Heal))
}

// unlessStopped keeps a planned repair from ending the faults that follow Stop.
func (f *Faults) unlessStopped(repair func()) func() {
	return func() {
		if !f.off {
			repair()
		}
	}
}

// Stop ends the faults and repairs everything.
func (f *Faults) Stop() {
	f.off = true
	f.c.Net.Heal()
	for _, n := range f.c.Nodes {
		n.crashIn, n.failIn, n.Disk.Capacity = 0, 0, 0
		n.release()
		n.fullSpeed()
		if !n.Alive() {
			n.Start()
		}
	}
}
