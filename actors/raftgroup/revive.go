package raftgroup

import (
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/actors/cluster"
	"chronik/wal"
)

// SetRevival tells the group of its latest unclean election. From now on it ignores the excluded replicas.
func (g *Group) SetRevival(r *cluster.Revival) {
	g.revival = r
	g.Wake()
}

// Reviving reports whether this replica is the survivor of an unclean election, and its configuration still has
// excluded members. Nothing but the log records the progress, so a restart continues where it was.
func (g *Group) Reviving() bool {
	return g.revival != nil && g.revival.Survivor == g.c.Self && slices.ContainsFunc(g.all(), g.revival.Excludes)
}

// all returns the members of the applied configuration.
func (g *Group) all() []wal.ReplicaID {
	c := g.rn.Conf()
	return idsOf(slices.Concat(c.GetVoters(), c.GetVotersOutgoing(), c.GetLearners(), c.GetLearnersNext()))
}

// Revive takes the next step towards making the survivor the only voter: it commits its whole log, leaves a joint
// configuration, and removes the excluded members. The steps are ordinary entries, so later replicas replay them
// like any others. It returns true for the last step. The owner calls it on ticks while Reviving.
func (g *Group) Revive() (last bool) {
	g.Wake()
	g.flush()
	state := g.rn.HardState()
	// After a restart, the applied configuration may be older than steps that are already committed.
	if g.holding || g.applied < state.Commit || !g.Reviving() {
		return false
	}
	var changes []*pb.ConfChangeV2
	step := func(kind pb.ConfChangeType, id wal.ReplicaID) {
		changes = append(changes, &pb.ConfChangeV2{Changes: []*pb.ConfChangeSingle{change(kind, id)}})
	}
	switch {
	case g.applied < g.rn.Last(): // the rest of the log may change the configuration
	case len(g.rn.Conf().GetVotersOutgoing()) > 0:
		changes = append(changes, &pb.ConfChangeV2{})
	default:
		step(pb.ConfChangeAddNode, g.c.Self)
		for _, id := range g.all() {
			if g.revival.Excludes(id) {
				step(pb.ConfChangeRemoveNode, id)
			}
		}
		last = true
		g.campaignIn = 0
		g.tries = firstTries
		g.pause = retryTicks
	}
	g.rn.Force(max(g.revival.Term, state.Term+1), changes)
	g.kick()
	return last
}
