package message

import (
	"bytes"
	"sync/atomic"
)

// FrameLease keeps a received frame's buffer out of its pool while Raft messages point into it. Each group then copies
// its own entries, which would otherwise be most of the work of the one link. If a message is dropped, the buffer is
// left to the garbage collector.
type FrameLease struct {
	// Free, if set, returns the buffer.
	Free      func()
	borrowers atomic.Int32 // not counting the creator, who must call Release, too
}

// Lend makes m hold the buffer until its Detach. Without a lease, m gets its copy at once.
func (l *FrameLease) Lend(m *RaftMessage) {
	if l == nil {
		m.copyEntries()
	} else if len(m.Msg.Entries) > 0 {
		l.borrowers.Add(1)
		m.lease = l
	}
}

// Release gives up one hold on the buffer.
func (l *FrameLease) Release() {
	if l.borrowers.Add(-1) < 0 && l.Free != nil {
		l.Free()
	}
}

// Detach copies the entries out of their frame. A receiver calls it before it keeps any.
func (m *RaftMessage) Detach() {
	if m.lease != nil {
		m.copyEntries()
		m.lease.Release()
		m.lease = nil
	}
}

func (m *RaftMessage) copyEntries() {
	for _, e := range m.Msg.Entries {
		e.Data = bytes.Clone(e.Data)
	}
}
