package raftnode

import (
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/wal"
)

// When an append of a leader without peers becomes durable, Raft's only output is a higher commit index. Its Ready would
// wrap that in three messages and some 25 allocations, so Node reads the index from Raft's status instead. Raft still
// decides what is committed, and is told what was applied. Any other input but a tick ends this state (Node.raw).

// maxCommitted limits the size of Ready.Committed in bytes, unless it has only one entry.
const maxCommitted = 16 << 20

// onlyCommitsFollow reports whether durable appends can change nothing but the commit index. Call it right after Raft's
// Ready.
func (n *Node) onlyCommitsFollow() bool {
	conf := n.st.conf
	if len(conf.GetVoters()) != 1 || len(conf.GetVotersOutgoing())+len(conf.GetLearners()) > 0 {
		return false
	}
	// Reads may be waiting for the first commit of the term.
	if term, _ := n.TermAt(n.st.hard.Commit); term != n.st.hard.Term {
		return false
	}
	// Former members may have committed entries that are not on this disk yet, and those must not be applied.
	status := n.rn.BasicStatus()
	return status.RaftState == raft.StateLeader && wal.Index(status.Applied) == n.st.hard.Commit
}

// takeCommitted returns the entries committed since the last Ready, or nil if Raft's own Ready is needed.
func (n *Node) takeCommitted() []wal.Entry {
	if !n.commitOnly {
		return nil
	}
	st, commit := n.st, n.commit
	stored := st.entries[st.hard.Commit-st.base.Index : commit-st.base.Index]
	if len(stored) == 0 || wal.BytesOf(stored) > maxCommitted {
		return nil
	}
	entries := make([]wal.Entry, len(stored))
	for i, e := range stored {
		if e.Type != wal.EntryNormal { // Raft may react to an applied change of members
			return nil
		}
		e.At = wal.Location{}
		entries[i] = e
	}
	st.hard.Commit = commit
	n.reportApplied(entries)
	return entries
}

// reportApplied keeps Raft from handing out entries again, and frees their part of MaxUncommitted.
func (n *Node) reportApplied(entries []wal.Entry) {
	m, applied := newLocalMessage(pb.MsgStorageApplyResp, raft.LocalApplyThread, len(entries))
	for i := range entries {
		applied[i].set(&entries[i])
	}
	_ = n.rn.Step(&m.message)
	m.free()
}
