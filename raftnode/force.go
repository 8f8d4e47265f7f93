package raftnode

import (
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"chronik/wal"
)

// phantom is the Raft id of the leader from which forced entries seem to come. No directory has its registration
// number, so responses to it go nowhere.
const phantom = 1<<32 - 1

// Force commits the whole log without a majority, followed by membership changes or, if there are none, an empty entry. It
// gives up Raft's safety: other replicas may have committed other entries, and their messages must be ignored from now on.
// The entries take the usual path of a follower, so they are applied only once they are durable. term must be above the
// current one, and there must be no Ready.
func (n *Node) Force(term wal.Term, changes []*pb.ConfChangeV2) {
	last := n.st.last()
	lastTerm, _ := n.TermAt(last)
	entries := make([]wal.Entry, max(1, len(changes)))
	for i := range entries {
		entries[i] = wal.Entry{Index: last + 1 + wal.Index(i), Term: term}
	}
	for i, change := range changes {
		data, err := proto.Marshal(change)
		if err != nil {
			panic("BUG: a membership change does not encode: " + err.Error())
		}
		entries[i].Type, entries[i].Data = wal.EntryConfChangeV2, data
	}
	_ = n.raw().Step(&pb.Message{Type: pb.MsgApp.Enum(), From: ptr(uint64(phantom)), To: ptr(uint64(n.id)),
		Term: ptr(uint64(term)), Index: ptr(uint64(last)), LogTerm: ptr(uint64(lastTerm)), Entries: toRaft(entries),
		Commit: ptr(uint64(last) + uint64(len(entries)))})
	n.ForgetLeader()
}

// CampaignAbove starts an election for term+1, if term is above the current term. Skipping terms is safe. As in a transfer
// of leadership, the voters do not wait for their leader to time out.
func (n *Node) CampaignAbove(term wal.Term) {
	if term > n.Role().Term {
		_ = n.raw().Step(&pb.Message{Type: pb.MsgTimeoutNow.Enum(), From: ptr(uint64(phantom)), To: ptr(uint64(n.id)),
			Term: ptr(uint64(term))})
	}
}
