package broker

import (
	"fmt"
	"slices"

	"chronik/actors"
	"chronik/actors/autopilot/availability"
	"chronik/actors/cluster"
	"chronik/protocol/kafka"
	"chronik/wal"
)

const (
	// electionTicks is how long partitions without a leader delay readiness after the last sign of progress.
	electionTicks = 50
	// catchUpScanTicks is the time between scans when no readiness probe triggers one.
	catchUpScanTicks = 10
)

// catchUp tracks the replicas that the node had at its start, until the leader of each has reported it in sync once.
// So later load or reassignments cannot make the node unready.
type catchUp struct {
	node *actors.Node
	life *lifecycle

	pending []wal.GroupID
	total   int
	// Ticks of begin, of the last scan, and of the last scan that found a pending replica with a leader.
	began, scanned, active uint64
}

// begin collects the replicas that must catch up. It is called once the metadata is current.
func (c *catchUp) begin() {
	for g, ref := range c.node.View.Image().ByGroup {
		if c.follows(ref.Partition) {
			c.pending = append(c.pending, g)
		}
	}
	slices.Sort(c.pending)
	c.total = len(c.pending)
	c.began, c.active = c.life.ticks, c.life.ticks
	c.scan()
}

// follows reports whether p is replicated and has a replica on this node. A replica that is being moved in does not
// count; one that replaces a lost disk does.
func (c *catchUp) follows(p *cluster.Partition) bool {
	return p != nil && len(p.Replicas) > 1 && slices.Contains(p.Replicas, c.node.View.NodeID)
}

func (c *catchUp) tick() {
	if c.life.ticks-c.scanned >= catchUpScanTicks {
		c.scan()
	}
}

func (c *catchUp) scan() {
	c.scanned = c.life.ticks
	if len(c.pending) == 0 {
		c.pending = nil
		return
	}
	v := c.node.View
	im := v.Image()
	c.pending = slices.DeleteFunc(c.pending, func(g wal.GroupID) bool {
		if !c.follows(im.ByGroup[g].Partition) {
			return true
		}
		l := v.Leader(g)
		if !availability.HasLeader(v, l) {
			return false
		}
		done := slices.Contains(l.InSync, v.NodeID) && c.trustsISR(im, l.Leader)
		if !done || c.waiting() { // a replica that catches up late must not make a ready node unready
			c.active = c.life.ticks
		}
		return done
	})
}

// trustsISR reports whether membership in a leader's ISR proves that a replica has caught up: either the leader keeps a
// strict ISR, or it has had time to drop lagging replicas.
func (c *catchUp) trustsISR(im *cluster.Image, leader kafka.NodeID) bool {
	return availability.StrictISR(im, leader) || c.life.ticks-c.began > uint64(c.node.Config().ReplicaLagMax/tickEvery)
}

func (c *catchUp) waiting() bool { return c.life.ticks-c.active < electionTicks }

// why returns what keeps the node unready, or "". It names no topic, since /readyz is public.
func (c *catchUp) why() string {
	if c.scanned != c.life.ticks {
		c.scan()
	}
	if len(c.pending) == 0 || !c.waiting() {
		return ""
	}
	return fmt.Sprintf("catching up: %d of %d replicas in sync", c.total-len(c.pending), c.total)
}
