package raftgroup

import (
	"fmt"

	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/actors"
	"chronik/actors/health"
	"chronik/wal"
)

// divergence is the state of a replica that has committed entries which its leader lacks. That takes a rolled-back
// voter who forms a majority with one that was down. This replica may have the last copy, so it ignores that leader.
// If a majority does, it elects another one.
type divergence struct {
	term   wal.Term // of the leader
	commit wal.Index
}

// Diverge is for an owner whose committed state contradicts the leader's snapshot.
func (g *Group) Diverge() { g.diverge(g.role.Term) }

// fromDivergedLeader reports whether a message must be ignored.
func (g *Group) fromDivergedLeader(m *pb.Message) bool {
	if g.rn.Contradicts(m) {
		g.diverge(wal.Term(m.GetTerm()))
	}
	t := m.GetType()
	return g.diverged != nil && g.diverged.term == wal.Term(m.GetTerm()) &&
		(t == pb.MsgApp || t == pb.MsgHeartbeat || t == pb.MsgSnap)
}

func (g *Group) diverge(term wal.Term) {
	n := g.c.Node
	g.diverged = &divergence{term, g.rn.HardState().Commit}
	c := health.Condition{Subject: g.c.Name,
		Problem: fmt.Sprintf("%s has committed entries that its leader lacks, because another node was rolled back; "+
			"this replica keeps them and does not follow", g.c.Name),
		Advice: fmt.Sprintf("stop this node, move %s aside, and start the node with an empty directory; then export the "+
			"missing records from the old one (`chronik-server help recovery`)", n.DataDir)}
	if n.Health.Conditions.Raise(health.ReplicaDiverged, c) {
		n.Env.Log.Error("replica has diverged from its leader", "partition", g.c.Name, "advice", c.Advice)
	}
	if n.Probe != nil {
		n.Probe(&actors.Diverged{Group: g.c.Group})
	}
}

// EndDivergence is called when the replica commits further entries, or is removed.
func (g *Group) EndDivergence() {
	if g.diverged != nil {
		g.diverged = nil
		g.c.Node.Health.Conditions.Clear(health.ReplicaDiverged, g.c.Name)
	}
}

// noteIdle stores the commit index of a group that falls idle. After a crash its last entries would otherwise count
// as uncommitted, and yield to such a leader.
func (g *Group) noteIdle() {
	if g.applied > g.noted && len(g.rn.Conf().GetVoters()) > 1 {
		g.noted = g.applied
		g.Note(g.ctx)
	}
}
