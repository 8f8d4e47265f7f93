package raftnode

import (
	"fmt"
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/wal"
)

// Release frees the Raft instance if it can be rebuilt from the storage alone: the whole log is applied and, on a leader,
// all replicas have it. No append may be in flight. The next input builds a new instance in the same role and term.
func (n *Node) Release() {
	if n.rn == nil || n.HasReady() {
		return
	}
	s := n.rn.BasicStatus()
	if wal.Index(s.Applied) == n.st.last() &&
		(s.RaftState == raft.StateFollower || (s.RaftState == raft.StateLeader && n.resumable())) {
		n.rn, n.leader = nil, wal.ReplicaID(s.Lead)
		n.commitOnly = false
	}
}

// resumable reports whether resume can restore this leadership. A new instance numbers its reads from 1 again, so a
// late response to an earlier read of the term would confirm the wrong one.
func (n *Node) resumable() bool {
	peers := n.Peers()
	if n.Transferring() || len(n.st.conf.GetVotersOutgoing()) > 0 || len(n.st.conf.GetLearners()) > 0 {
		return false
	}
	return n.readTerm != n.st.hard.Term && !slices.ContainsFunc(peers, func(p Peer) bool { return p.Match != n.st.last() })
}

// raw returns the Raft instance for an input. It rebuilds the instance after Release.
func (n *Node) raw() *raft.RawNode {
	switch {
	case n.rn != nil:
	case n.leader == n.id:
		n.resume()
	default:
		n.restart()
		if n.leader != 0 { // without a leader it would vote for any candidate
			n.replay(pb.MsgHeartbeat, uint64(n.leader), n.st.hard.Term, 0)
		}
	}
	n.commitOnly = false
	return n.rn
}

func (n *Node) restart() {
	if err := n.start(n.st.last()); err != nil {
		panic("BUG: " + err.Error())
	}
}

// resume rebuilds a leader. Raft has no call for that, so resume replays what really happened: this replica won the term,
// and all voters stored the last entry. That runs on a scratch log that ends one entry earlier, so that the new leader's
// empty entry stands for the last one. Nothing of it is written or sent.
func (n *Node) resume() {
	kept := *n.st
	term, last := n.st.hard.Term, n.st.last()
	*n.st = storage{conf: kept.conf, hard: wal.HardState{Term: term - 1, Commit: last - 1},
		base: wal.Position{Index: last - 1, Term: term - 1}}
	n.restart()
	n.Campaign()
	n.discardReady()
	for _, kind := range [...]pb.MessageType{pb.MsgPreVoteResp, pb.MsgVoteResp, pb.MsgAppResp} {
		for _, id := range kept.conf.GetVoters() {
			if id != uint64(n.id) {
				n.replay(kind, id, term, last)
			}
		}
	}
	if n.Role().State != raft.StateLeader || n.st.hard != kept.hard || n.st.last() != last {
		panic(fmt.Sprintf("BUG: %s resumed with %+v instead of %+v", n.config.Name, n.st.hard, kept.hard))
	}
	*n.st = kept
	for _, id := range n.silent {
		n.rn.ReportUnreachable(id)
	}
}

func (n *Node) replay(kind pb.MessageType, from uint64, term wal.Term, index wal.Index) {
	_ = n.rn.Step(&pb.Message{Type: &kind, From: &from, To: new(uint64(n.id)), Term: new(uint64(term)),
		Index: new(uint64(index))})
	n.discardReady()
}

func (n *Node) discardReady() {
	for n.HasReady() {
		rd := n.Ready()
		for _, a := range rd.Appends {
			n.AppendDone(a.Responses)
		}
		n.Applied(&rd)
	}
}

// releasedRole is Role without a Raft instance.
func (n *Node) releasedRole() Role {
	role := Role{Leader: n.leader, Term: n.st.hard.Term, State: raft.StateFollower}
	if n.leader == n.id {
		role.State = raft.StateLeader
	}
	return role
}

// members is Peers without a Raft instance.
func (n *Node) members() []Peer {
	c := n.st.conf
	ids := slices.Concat(c.GetVoters(), c.GetVotersOutgoing(), c.GetLearners())
	slices.Sort(ids)
	peers := make([]Peer, 0, len(ids))
	for _, id := range slices.Compact(ids) {
		peers = append(peers, Peer{ID: wal.ReplicaID(id), Match: n.st.last(), Active: !slices.Contains(n.silent, id),
			Learner: slices.Contains(c.GetLearners(), id), Streaming: !slices.Contains(n.silent, id)})
	}
	return peers
}
