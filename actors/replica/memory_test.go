package replica

import (
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/kerror"
	"chronik/wal"
)

func TestStuckPartitionsLeaveMemory(t *testing.T) {
	s := newScene(t)
	s.Node.Budget.Bytes = 1 << 30
	m := s.request(1, nil)
	m.Header.Size = 1e6
	var stuck [50]proposals
	for i := range 1000 {
		if q := &stuck[i%len(stuck)]; !q.lacksMemory(s.v, m, 0) {
			q.ahead += 1e6
			s.Node.Backlog.Proposed.Add(1e6)
		}
	}
	same(t, "a healthy partition lacks memory", s.appends.lacksMemory(s.v, m, 0), false)
	s.v.noQuorum = true
	same(t, "one without a quorum lacks memory", s.appends.lacksMemory(s.v, m, 0), true)
}

func TestAcksAllPassesManyStuckPartitions(t *testing.T) {
	s := newScene(t)
	s.Node.Backlog.Proposed.Store(s.Node.Budget.Proposed())
	same(t, "acks=all lacks memory", s.appends.lacksMemory(s.v, s.request(-1, nil), 0), false)
	same(t, "acks=1 lacks memory", s.appends.lacksMemory(s.v, s.request(1, nil), 0), true)
}

func TestBatchesWaitForMemory(t *testing.T) {
	s := newScene(t)
	proposed, limit := &s.Node.Backlog.Proposed, s.Node.Budget.Proposed()
	proposed.Store(limit)
	first := s.request(1, nil)
	s.appends.append(s, s.v, first)
	proposed.Store(limit/8*7 - int64(len(first.Raw)))
	s.appends.append(s, s.v, s.request(-1, nil))
	same(t, "proposals and refusals", len(s.proposed)+len(s.Mail), 0)
	s.appends.letIn(s, s.v)
	if len(s.proposed) != 1 || &s.proposed[0][0] != &first.Raw[0] {
		t.Fatalf("%d proposals, want the first batch alone", len(s.proposed))
	}
	proposed.Add(s.appends.ahead)
	s.v.noQuorum = true
	s.appends.letIn(s, s.v)
	same(t, "the error without a quorum", one[appendReply](t, s).Reason, kerror.NotEnoughReplicas)
}

func TestNoBatchOvertakesOneThatTimedOut(t *testing.T) {
	s := newScene(t)
	s.Node.Backlog.Proposed.Store(s.Node.Budget.Proposed() / 8 * 9) // with the overdraft for acks=all
	first, second := s.request(-1, &batch.Producer{ID: 7}), s.request(-1, &batch.Producer{ID: 7})
	second.Header.BaseSequence, second.Deadline = 1, s.Now().Add(time.Minute)
	s.appends.append(s, s.v, first)
	s.appends.append(s, s.v, second)
	s.appends.expire(s, s.v)
	same(t, "the first error", one[appendReply](t, s).Reason, kerror.RequestTimedOut)
	s.Node.Backlog.Proposed.Store(0)
	s.appends.letIn(s, s.v)
	same(t, "the second error", one[appendReply](t, s).Reason, kerror.OutOfOrderSequenceNumber)
}

func TestRecoveredCommit(t *testing.T) {
	for name, c := range map[string]struct {
		voters, outgoing []uint64
		kind             pb.EntryType
		laterTerms       wal.Term
		want             wal.Index
	}{
		"sole voter": {voters: []uint64{1}, want: 2},
		"learner":    {voters: []uint64{2}},
		"two voters": {voters: []uint64{1, 2}},
		"joint":      {voters: []uint64{1}, outgoing: []uint64{1, 2}},
		"changing":   {voters: []uint64{1}, kind: pb.EntryConfChangeV2},
		"older term": {voters: []uint64{1}, laterTerms: 1},
	} {
		l := &partitionLog{flushed: blank}
		l.restart(&pb.ConfState{Voters: c.voters, VotersOutgoing: c.outgoing})
		g := &wal.GroupState{HardState: wal.HardState{Term: 1 + c.laterTerms},
			Entries: []wal.Entry{{Index: 1, Term: 1, Type: wal.EntryType(c.kind)}, {Index: 2, Term: 1}}}
		same(t, name, l.recoveredCommit(g, 1), c.want)
	}
}

// raftArrival is the context of a Raft message.
type raftArrival struct {
	*scene
	m *message.RaftMessage
}

func (a raftArrival) Message() any { return a.m }

func TestClosingReplicaFreesFrames(t *testing.T) {
	freed := false
	lease := &message.FrameLease{Free: func() { freed = true }}
	m := &message.RaftMessage{Msg: &pb.Message{Entries: []*pb.Entry{{}}}}
	lease.Lend(m)
	lease.Release()
	new(Replica).refuse(raftArrival{newScene(t), m})
	same(t, "the frame is free", freed, true)
}
