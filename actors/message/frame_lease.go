package message

import (
	"bytes"
	"sync/atomic"

	"chronik/wal"
)

// FrameLease is a reference count that keeps a received frame's buffer out of its pool while Raft messages point into it.
// This lets each Raft group copy its own entries; the copying would otherwise dominate the work of the single peer
// connection. If a message is dropped, the buffer is left to the garbage collector.
type FrameLease struct {
	// Free, if set, returns the buffer.
	Free      func()
	borrowers atomic.Int32 // not counting the creator, who must call Release, too
}

// Lend gives m a reference to the buffer until m.Detach is called. If l is nil, the entries are copied immediately.
func (l *FrameLease) Lend(m *RaftMessage) {
	if l == nil {
		for _, e := range m.Msg.Entries {
			e.Data = bytes.Clone(e.Data)
		}
	} else if len(m.Msg.Entries) > 0 {
		l.borrowers.Add(1)
		m.lease = l
	}
}

// Release drops one reference to the buffer, and frees the buffer after the last.
func (l *FrameLease) Release() {
	if l.borrowers.Add(-1) < 0 && l.Free != nil {
		l.Free()
	}
}

// Detach copies the entries out of their frame. A receiver calls it before it keeps any. Entries that its log
// already has share that data instead: while a follower's disk is slow, the leader repeats them with every probe.
func (m *RaftMessage) Detach(stored func(wal.Index) (wal.Entry, bool)) {
	for _, e := range m.Msg.GetEntries() {
		if have, ok := stored(wal.Index(e.GetIndex())); ok && bytes.Equal(have.Data, e.Data) {
			e.Data = have.Data
		} else if m.lease != nil {
			e.Data = bytes.Clone(e.Data)
		}
	}
	m.Discard()
}

// Discard releases the frame of a message that will not be used.
func (m *RaftMessage) Discard() {
	if m.lease != nil {
		m.lease.Release()
		m.lease = nil
	}
}
