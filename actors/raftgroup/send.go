package raftgroup

import (
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/actors"
	"chronik/actors/message"
	"chronik/wal"
)

// send hands a message of the group to the link of the node that it is for.
func (g *Group) send(m *pb.Message) {
	to := wal.ReplicaID(m.GetTo())
	if m.GetType() == pb.MsgSnap && !names(m.Snapshot.GetMetadata().GetConfState(), m.GetTo()) {
		// The snapshot was made before the receiver was added, which could not use it. Raft will send a newer
		// one.
		g.rn.ReportSnapshot(to, false)
		return
	}
	link := g.c.Node.Link(to)
	if link == nil {
		if m.GetType() == pb.MsgSnap {
			g.rn.ReportSnapshot(to, false)
		}
		if m.GetType() == pb.MsgApp {
			g.rn.ReportUnreachable(to)
		}
		return
	}
	if p := g.c.Node.Probe; p != nil && m.GetType() == pb.MsgVoteResp && !m.GetReject() {
		p(&actors.Voted{Group: g.c.Group, Term: wal.Term(m.GetTerm()), Replica: g.c.Self, For: to})
	}
	if m.GetType() == pb.MsgSnap {
		g.watch(to, onTheWay{index: wal.Index(m.Snapshot.GetMetadata().GetIndex())})
	}
	if m.GetType() == pb.MsgApp {
		g.addFingerprints(m)
	}
	g.markLazy(m)
	g.ctx.Send(link, &message.RaftMessage{Group: g.c.Group, Msg: m, Route: g.routes.to(to)})
}

// names reports whether a configuration contains a replica, in any role.
func names(c *pb.ConfState, id uint64) bool {
	return slices.Contains(c.GetVoters(), id) || slices.Contains(c.GetLearners(), id) || slices.Contains(c.GetVotersOutgoing(), id) || slices.Contains(c.GetLearnersNext(), id)
}
