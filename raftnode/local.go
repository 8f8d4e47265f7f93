package raftnode

import (
	"sync"

	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/wal"
)

// localMessage is a reusable message from a replica to its own Raft instance, with the values that its fields point to.
// It is only for kinds that Raft does not retain: Raft copies proposed entries, and only measures applied ones.
type localMessage struct {
	message pb.Message
	kind    pb.MessageType
	from    uint64
	// A node with many busy partitions usually has one entry in a message.
	list  [1]*pb.Entry
	entry [1]raftEntry
}

var localMessages = sync.Pool{New: func() any { return new(localMessage) }}

// newLocalMessage returns a message with count empty entries, which the caller fills in.
func newLocalMessage(kind pb.MessageType, from uint64, count int) (*localMessage, []raftEntry) {
	m := localMessages.Get().(*localMessage)
	list, entries := m.list[:], m.entry[:]
	if count != 1 {
		list, entries = make([]*pb.Entry, count), make([]raftEntry, count)
	}
	for i := range entries {
		list[i] = &entries[i].Entry
	}
	m.kind, m.from = kind, from
	m.message.Type, m.message.From = &m.kind, &m.from
	m.message.Entries = list
	return m, entries
}

func (m *localMessage) free() {
	*m = localMessage{}
	localMessages.Put(m)
}

// set fills in an entry in Raft's form.
func (x *raftEntry) set(e *wal.Entry) {
	x.index, x.term = uint64(e.Index), uint64(e.Term)
	x.kind = pb.EntryType(e.Type)
	x.Index, x.Term = &x.index, &x.term
	x.Type, x.Data = &x.kind, e.Data
}
