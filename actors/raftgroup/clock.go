package raftgroup

import (
	"go.etcd.io/raft/v3"

	"chronik/wal"
)

const (
	// slowdown is how many times longer election timeouts are while silence is more likely a delay than a failure.
	slowdown = 4
	// idleSlowdown replaces slowdown for an idle group with a connected leader on a crowded node. Nobody waits for that
	// group, and its election would add to the overload.
	idleSlowdown = 30
	// failedTerms is the number of terms without a leader after which elections get more time.
	failedTerms = 4
	// crowded is the replica count above which a node and its peers may have to tick their replicas in turns.
	crowded = 2000
)

// electionClock turns the node's ticks into those of Raft. It may slow down, but never stops.
type electionClock struct {
	skipped uint8
	terms   uint8 // terms since the last known leader, up to failedTerms
	late    bool  // the next tick has waited for the CPU
}

// counts reports whether a tick advances the clock.
func (c *electionClock) counts(delayed bool) bool {
	slow := delayed || c.late || c.terms >= failedTerms
	c.late = false
	if slow {
		return c.oneIn(slowdown)
	}
	return c.oneIn(1)
}

// oneIn returns true on every nth call.
func (c *electionClock) oneIn(n uint8) bool {
	if c.skipped < n-1 {
		c.skipped++
		return false
	}
	c.skipped = 0
	return true
}

// Late reports that the next tick has waited for the CPU. Heartbeats or their responses may be waiting, too.
func (g *Group) Late() { g.clock.late = true }

// tickCounts reports whether a tick advances Raft's clock.
func (g *Group) tickCounts() bool {
	switch node := g.c.Node; {
	case node.Replicas.Load() > crowded && g.idleWithLeader():
		return g.clock.oneIn(idleSlowdown)
	case g.role.State == raft.StateLeader:
		// A leader's clock makes it step down when responses are late. It also aborts a failed leadership transfer, which
		// blocks writes, so it is not slowed during a transfer.
		slow := g.clock.late || node.Replicas.Load() > crowded
		g.clock.late = false
		return g.clock.counts(slow && !g.rn.Transferring() && g.majorityConnected())
	case g.role.Leader == 0:
		// The election waits for this node's disk, or its votes queue behind those of other groups.
		return g.clock.counts(len(g.writing) > 0 || (g.clock.terms > 0 && node.Replicas.Load() > crowded))
	default:
		return g.clock.counts(node.Replicas.Load() > crowded && node.Link(g.role.Leader) != nil)
	}
}

// idleWithLeader reports whether a partition is unused, and has the links that its leadership needs.
func (g *Group) idleWithLeader() bool {
	if g.rest.used || g.rest.warm || g.role.Leader == 0 || g.c.Group == wal.MetaGroup {
		return false
	}
	if g.Leading() {
		return !g.rn.Transferring() && g.majorityConnected()
	}
	return g.c.Node.Link(g.role.Leader) != nil
}

func (g *Group) majorityConnected() bool { return g.connectedVoters() > len(g.rn.Conf().GetVoters())/2 }

func (g *Group) connectedVoters() (connected int) {
	for _, v := range g.rn.Conf().GetVoters() {
		if id := wal.ReplicaID(v); id == g.c.Self || g.c.Node.Link(id) != nil {
			connected++
		}
	}
	return connected
}
