package raftgroup

import (
	"bytes"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/wal"
)

// Raft announces each new commit index with an empty append, which the follower answers: that is up to half of all
// messages. A follower that nobody reads from says in its responses that it can wait, and then learns the index from the
// next append or heartbeat. To Raft, the omitted append is a lost message.

// patientContext marks such a response. Raft and earlier releases ignore it.
var patientContext = []byte("p")

// readTicks is how long after a read a follower wants each commit index at once.
const readTicks = 50

// lazyCommit is a replica's part in this.
type lazyCommit struct {
	patient []wal.ReplicaID // of a leader: the followers whose last response was marked
	readFor int32           // of a follower: ticks until it counts as unread
	allowed bool
	// probing is set until the next flush has ended: its empty appends may be meant to restart a stalled follower.
	probing bool
}

// ExpectReads makes a follower apply entries as soon as they are committed, for the next seconds.
func (g *Group) ExpectReads() { g.lazy.readFor = readTicks }

func (l *lazyCommit) pass(ticks int) { l.readFor = max(0, l.readFor-int32(ticks)) }

func accepts(m *pb.Message) bool { return m.GetType() == pb.MsgAppResp && !m.GetReject() }

// mark is called with each outgoing message.
func (l *lazyCommit) mark(m *pb.Message) {
	if l.allowed && l.readFor == 0 && accepts(m) {
		m.Context = patientContext
	}
}

// observe is called with each incoming message.
func (l *lazyCommit) observe(m *pb.Message) {
	if !accepts(m) {
		l.probing = true
		return
	}
	from, patient := wal.ReplicaID(m.GetFrom()), bytes.Equal(m.Context, patientContext)
	switch i := slices.Index(l.patient, from); {
	case patient && i < 0:
		l.patient = append(l.patient, from)
	case !patient && i >= 0:
		l.patient = slices.Delete(l.patient, i, i+1)
	}
}

// canOmit reports whether a message only announces a commit index that its receiver can wait for. The first commit
// of a term and those of a change of members never wait.
func (g *Group) canOmit(m *pb.Message) bool {
	if m.GetType() != pb.MsgApp || len(m.Entries) > 0 || g.lazy.probing {
		return false
	}
	changing := g.applied <= g.members.until || len(g.rn.Conf().GetVotersOutgoing()) > 0
	return !changing && slices.Contains(g.lazy.patient, wal.ReplicaID(m.GetTo()))
}
