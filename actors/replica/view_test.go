package replica

import (
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/actors/actortest/stage"
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/raftnode"
	"chronik/wal"
)

// scene is what a part needs: the view of a leader of three voters, and a Raft log that the test moves by hand.
type scene struct {
	*stage.Stage
	v        *view
	appends  appender
	entries  []wal.Entry
	proposed [][]byte
	peers    []raftnode.Peer
	hard     wal.HardState
	tokens   uint64
}

func newScene(t *testing.T) *scene {
	s := &scene{Stage: stage.New(t, 2), peers: []raftnode.Peer{{ID: 1}, {ID: 2}, {ID: 3}}}
	log := &partitionLog{flushed: blank, raft: s, name: new("t-0")}
	log.restart(&pb.ConfState{Voters: []uint64{1, 2, 3}})
	s.v = &view{o: &kept{Node: s.Node, Group: 2, Self: 1, FlushBytes: 1000}, log: log, now: s.Now(),
		term: 3, leader: 1, leading: true, confirmed: true,
		cfg: &config.Topic{MaxMessageBytes: 1 << 20, SegmentBytes: 1 << 20, MinInsyncReplicas: 1, Delete: true,
			RetentionMs: -1, RetentionBytes: -1}}
	s.appends.raft = s
	return s
}

func (s *scene) Propose(_ actor.Context, data []byte) { s.proposed = append(s.proposed, data) }
func (s *scene) Entry(i wal.Index) (wal.Entry, bool)  { return s.entries[i-1], true }
func (s *scene) Peers() []raftnode.Peer               { return s.peers }
func (s *scene) HardState() wal.HardState             { return s.hard }

// replyTo returns an address whose tokens count from 1.
func (s *scene) replyTo() message.ReplyTo {
	s.tokens++
	return message.ReplyTo{PID: s.Self(), Token: s.tokens}
}

// request returns an append of one record with the present time.
func (s *scene) request(acks int16, p *batch.Producer) *message.AppendBatch {
	raw := batch.Build(batch.Params{Producer: p}, []batch.Record{{Timestamp: kafka.Timestamp(s.Now().UnixMilli())}})
	h, _ := batch.ParseHeader(raw)
	return &message.AppendBatch{ReplyTo: s.replyTo(), Raw: raw, Header: h, Acks: acks, LeaderEpoch: kafka.NoLeaderEpoch}
}

// log turns the proposals into entries.
func (s *scene) log() {
	for _, data := range s.proposed {
		e := wal.Entry{Index: s.v.log.last() + 1, Term: s.v.term, Data: data}
		s.entries = append(s.entries, e)
		s.v.log.push(&e)
		s.appends.pair(s.v.o, &e)
	}
	s.proposed = nil
}

// commit applies all proposals.
func (s *scene) commit() {
	s.log()
	l := s.v.log
	l.pos = wal.Position{Index: l.last(), Term: s.v.term}
	l.high, l.start, l.waiting = l.end.NextOffset, l.end.LogStart, l.amountTo(l.last())
	s.appends.countAhead(s.v)
}

// write proposes batches that nobody waits for.
func (s *scene) write(n int) {
	for range n {
		s.appends.appendOwn(s, s.v, s.request(0, nil).Raw)
	}
}

func (s *scene) pass(d time.Duration) {
	s.Passed += d
	s.v.now = s.Now()
}

// sent takes the mail, and returns the messages of one type.
func sent[T any](s *scene) (found []*T) {
	for _, m := range s.Mail {
		if x, ok := m.(*T); ok {
			found = append(found, x)
		}
	}
	s.Mail = nil
	return found
}

// one is sent for exactly one message.
func one[T any](t *testing.T, s *scene) *T {
	t.Helper()
	found := sent[T](s)
	if len(found) != 1 {
		t.Fatalf("%d messages of type %T", len(found), found)
	}
	return found[0]
}
