package raftgroup

import (
	"math/bits"
	"slices"

	"chronik/actors/message"
	"chronik/wal"
)

// The replica that should lead a group may start before the others. It campaigns again before their
// election timeout ends, so that leaders stay where they were placed.
//
// When a leader has died, the other voters may not know it yet, and refuse their vote. So a candidate
// campaigns again at its next tick. The voters begin rankTicks apart, so that the first has campaigned three
// times before the second begins. Once an election is past its pre-vote, the candidate and those who have
// heard of it wait for voteTicks, in which votes become durable: a voter that campaigned in a newer term
// meanwhile would depose the leader that it has just voted for.
const (
	retryTicks = 2
	firstTries = 20
	deathTries = 6
	rankTicks  = 2
	voteTicks  = 5
)

func (g *Group) peerChanged(m *message.PeerChanged) {
	if !g.concerns(m.Replica) {
		return
	}
	if g.Leading() || g.role.Leader == 0 || m.Replica == g.role.Leader.Registration() {
		g.Wake()
	}
	if g.Leading() {
		for _, p := range g.rn.Peers() {
			if p.ID.Registration() == m.Replica && p.Snapshotting { // a snapshot under way is lost with the link
				g.rn.ReportSnapshot(p.ID, false)
				g.kick()
			}
		}
	}
	if m.Up {
		return
	}
	g.unreachable(m.Replica)
	if m.Replica == g.role.Leader.Registration() && !g.Leading() {
		g.rn.ForgetLeader()
		g.tries, g.pause = deathTries, g.rank(m.Replica)
		if g.campaignIn = g.pause; g.campaignIn == 0 {
			g.stand()
		}
	}
	g.kick()
}

// stand makes this replica campaign, and plans the next attempt.
func (g *Group) stand() {
	g.campaignIn = -1
	g.rn.Campaign()
	if g.tries--; g.tries > 0 {
		g.campaignIn = g.pause
	}
}

// unreachable tells Raft that messages do not reach a node for now.
func (g *Group) unreachable(node wal.ReplicaID) {
	for _, p := range g.rn.Peers() {
		if p.ID.Registration() == node {
			g.rn.ReportUnreachable(p.ID)
		}
	}
}

// rank returns how many ticks this replica waits after a leader's death before it campaigns.
func (g *Group) rank(dead wal.ReplicaID) int {
	for i, id := range successors(g.c.Group, g.rn.Conf().GetVoters(), dead) {
		if id == g.c.Self {
			return i * rankTicks
		}
	}
	return 0
}

// successors returns the voters that are left after a node's death, in the order in which they campaign. It
// begins with another voter in each group, so that what the node led is spread over all others.
func successors(group wal.GroupID, voters []uint64, dead wal.ReplicaID) (order []wal.ReplicaID) {
	for _, v := range voters {
		if id := wal.ReplicaID(v); id.Registration() != dead {
			order = append(order, id)
		}
	}
	if len(order) == 0 {
		return nil
	}
	slices.Sort(order) // the voters are in the same order on all nodes only after a change of membership
	// The groups that a node led are evenly spaced (metadata/place.go). Multiplying by the golden ratio
	// spreads such a series evenly over any number of voters.
	first, _ := bits.Mul64(uint64(group)*0x9e3779b97f4a7c15, uint64(len(order)))
	return append(order[first:], order[:first]...)
}
