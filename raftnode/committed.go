package raftnode

import (
	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/wal"
)

// Contradicts reports whether a current leader's append or snapshot disagrees with entries that this replica knows to
// be committed. Raft rules that out unless a voter has lost acknowledged writes, so it would accept the message unchecked.
func (n *Node) Contradicts(m *pb.Message) bool {
	if m.GetTo() != uint64(n.id) || wal.Term(m.GetTerm()) < n.st.hard.Term {
		return false
	}
	switch m.GetType() {
	case pb.MsgSnap:
		return n.committedOther(m.Snapshot.GetMetadata().GetIndex(), m.Snapshot.GetMetadata().GetTerm())
	case pb.MsgApp:
		for _, e := range m.Entries {
			if n.committedOther(e.GetIndex(), e.GetTerm()) {
				return true
			}
		}
		return n.committedOther(m.GetIndex(), m.GetLogTerm())
	}
	return false
}

// committedOther reports whether an entry of another term is committed at an index, as of the last Ready.
func (n *Node) committedOther(index, term uint64) bool {
	if wal.Index(index) < n.st.base.Index { // terms never decrease
		return wal.Term(term) > n.st.base.Term
	}
	if wal.Index(index) > n.st.hard.Commit {
		return false
	}
	own, ok := n.TermAt(wal.Index(index))
	return ok && own != wal.Term(term)
}

// Committed returns the commit index as of the last Ready.
func (n *Node) Committed() wal.Index { return n.st.hard.Commit }
