package raftgroup

import "go.etcd.io/raft/v3"

const (
	// slowdown is how many times longer election timeouts are while silence is more likely a delay than a failure.
	slowdown = 4
	// failedTerms is the number of terms without a leader after which elections get more time.
	failedTerms = 4
	// crowded is the number of replicas from which a node and its peers may tick theirs only in turn.
	crowded = 2000
)

// electionClock turns the node's ticks into those of a replica that does not lead. It may slow down, but never stops.
type electionClock struct {
	skipped uint8
	terms   uint8 // since there was a leader, up to failedTerms
	late    bool  // the next tick has waited for the CPU
}

// counts reports whether a tick advances the clock.
func (c *electionClock) counts(delayed bool) bool {
	slow := delayed || c.late || c.terms >= failedTerms
	c.late = false
	if slow && c.skipped < slowdown-1 {
		c.skipped++
		return false
	}
	c.skipped = 0
	return true
}

// Late reports that the next tick has waited for the CPU. The leader's heartbeats may be waiting, too.
func (g *Group) Late() { g.clock.late = !g.Leading() }

// tickCounts reports whether a tick advances Raft's clock. A leader's always does, since it sends the heartbeats.
func (g *Group) tickCounts() bool {
	switch node := g.c.Node; {
	case g.role.State == raft.StateLeader:
		return true
	case g.role.Leader == 0:
		// The election waits for this node's disk, or its votes queue behind those of other groups.
		return g.clock.counts(len(g.writing) > 0 || g.clock.terms > 0 && node.Replicas.Load() > crowded)
	default:
		return g.clock.counts(node.Replicas.Load() > crowded && node.Link(g.role.Leader) != nil)
	}
}
