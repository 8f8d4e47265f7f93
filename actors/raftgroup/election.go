package raftgroup

import (
	"math/bits"
	"slices"

	"github.com/asynkron/protoactor-go/actor"
	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/actors/message"
	"chronik/raftnode"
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

// Begin makes a replica campaign at once if it is the only voter, or should lead. So after a restart of all
// nodes nobody waits for an election timeout, and leaders are spread as they were placed. If the group has a
// leader, the others ignore the pre-vote.
func (g *Group) Begin(ctx actor.Context) {
	g.ctx = ctx
	g.settle()
	switch voters := g.rn.Conf().GetVoters(); {
	case len(voters) == 1 && voters[0] == uint64(g.c.Self):
		g.rn.Campaign()
	case g.born.Deferred:
		g.rest.deferred, g.first = true, g.born.First
	case g.born.First:
		g.campaignFirst()
	}
	g.born = nil
	g.kick()
}

func (g *Group) campaignFirst() {
	g.rn.Campaign()
	g.first, g.campaignIn, g.tries, g.pause = false, retryTicks, firstTries, retryTicks
}

// RaiseTerm has a leader step down, and campaign in a term above the given one. Queued proposals are dropped.
func (g *Group) RaiseTerm(term wal.Term) {
	g.Wake()
	g.rn.CampaignAbove(term)
	g.kick()
}

// followElection adapts the planned campaigns to a new role.
func (g *Group) followElection(was, now raftnode.Role) {
	g.first = false
	switch {
	case now.Leader != 0:
		g.campaignIn, g.clock = -1, electionClock{}
	case now.Term > was.Term:
		g.clock.terms = min(g.clock.terms+1, failedTerms)
		if g.campaignIn >= 0 {
			g.campaignIn += voteTicks
		}
	}
}

// checkLeader lets a follower answer a pre-vote if its leader is gone, or is the candidate. The report of a lost
// link may still be waiting for this replica's turn.
func (g *Group) checkLeader(m *pb.Message) {
	leader := g.role.Leader
	if m.GetType() != pb.MsgPreVote || wal.Term(m.GetTerm()) <= g.role.Term || leader == 0 || g.Leading() {
		return
	}
	if leader == wal.ReplicaID(m.GetFrom()) {
		g.rn.ForgetLeader()
	} else if g.c.Node.Link(leader) == nil {
		g.rn.ForgetLeader()
		g.tries, g.pause = deathTries, g.rank(leader.Registration())
		g.campaignIn = g.pause
	}
}

// stranded reports whether the group has no leader, and this replica needs others to elect one but can reach none.
func (g *Group) stranded() bool {
	if g.role.Leader != 0 || len(g.rn.Conf().GetVoters()) < 2 || g.Reviving() {
		return false
	}
	return !slices.ContainsFunc(g.rn.Peers(), func(p raftnode.Peer) bool {
		return p.ID != g.c.Self && g.c.Node.Link(p.ID) != nil
	})
}

func (g *Group) peerChanged(m *message.PeerChanged) {
	if !g.concerns(m.Replica) {
		return
	}
	// A new link to the leader does not wake a follower. The report may come after the leader's last heartbeat, and the
	// follower would then tick for a whole idle election timeout.
	lostLeader := !m.Up && m.Replica == g.role.Leader.Registration()
	if g.Leading() || g.role.Leader == 0 || lostLeader {
		g.Wake()
	}
	if g.Leading() {
		for _, p := range g.rn.Peers() {
			if p.ID.Registration() == m.Replica && !m.Up {
				g.rn.ReportLost(p.ID)
			}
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
	g.diverged.leaderLeft(m.Replica)
	if lostLeader && !g.Leading() && !m.Restored {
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
	for i, id := range g.candidates(dead) {
		if id == g.c.Self {
			return i * rankTicks
		}
	}
	return 0
}

// candidates is successors, with those that should not lead last.
func (g *Group) candidates(dead wal.ReplicaID) []wal.ReplicaID {
	order := successors(g.c.Group, g.rn.Conf().GetVoters(), dead)
	slices.SortStableFunc(order, func(a, b wal.ReplicaID) int { return g.reluctance(a) - g.reluctance(b) })
	return order
}

// reluctance is 1 for a replica on a node that should not lead, and 0 for others.
func (g *Group) reluctance(id wal.ReplicaID) int {
	if g.c.Node.View.Image().NodeByReplica(id).AvoidsLeading() {
		return 1
	}
	return 0
}

// furthest returns the active voter with the longest log, other than this one, or 0. Among equals it takes the one
// that would campaign first. Raft forgets at every election timeout who is active, so a connected voter with the
// whole log counts, too.
func (g *Group) furthest() (to wal.ReplicaID) {
	best, peers := wal.Index(0), g.rn.Peers()
	for _, id := range g.candidates(g.c.Self.Registration()) {
		p := peers[slices.IndexFunc(peers, func(p raftnode.Peer) bool { return p.ID == id })]
		if g.c.Node.Link(id) != nil && (p.Active || p.Match == g.rn.Last()) && (to == 0 || p.Match > best) {
			best, to = p.Match, id
		}
	}
	return to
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
	return Rotate(group, order)
}

// Rotate returns a copy of order that begins at a place that depends on the group.
func Rotate[T ~int32 | ~uint64](group wal.GroupID, order []T) []T {
	// The groups that a node led are evenly spaced (metadata/place.go). Multiplying by the golden ratio
	// spreads such a series evenly over any number of voters.
	first, _ := bits.Mul64(uint64(group)*0x9e3779b97f4a7c15, uint64(len(order)))
	return slices.Concat(order[first:], order[:first])
}
