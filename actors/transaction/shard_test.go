package transaction

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/pace"
	"chronik/actors/actortest/stage"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// TestUnknownPartition: if a transaction has a partition that this node does not know, its end waits
// until the node has applied all metadata of the cluster. If the node knows the partition then, it
// requests the marker. If not, the partition was deleted and needs none.
func TestUnknownPartition(t *testing.T) {
	for _, deleted := range []bool{false, true} {
		st := stage.New(t, 5)
		cfg := &config.Broker{}
		cfg.Transactions.AbortCheck = time.Hour
		st.Node.Config = func() *config.Broker { return cfg }
		s := newShard(st.Node, &message.CoordinatorElected{Group: 5, Epoch: 7, Leading: true})().(*shard)
		st.Load(s, 7)
		if !s.loader.Loaded() {
			t.Fatal("an empty log is not loaded")
		}
		m := newMachine("t", s.limits)
		m.apply(&facts{producer: 9, previous: -1, next: -1, epoch: 3, state: prepareCommit, parts: map[part]bool{{"new", 0}: true}, timeout: 1000, version: 2})
		m.restore(st.Now())
		s.machines["t"] = m
		s.carryOut(st, m)
		if len(m.missing) != 1 || stage.Sent[message.AppendBatch](st) != nil {
			t.Fatal("the marker of a partition that is not known is taken for written")
		}

		st.Pass(s, markerRetry)
		asked := stage.Sent[message.MetaCommand](st)
		if asked == nil || asked.Kind != message.CmdBarrier {
			t.Fatalf("the cluster is not asked: %+v", asked)
		}
		st.Hand(s, &message.MetaCommandReply{Answered: message.Answered{Token: asked.Token}, Reason: kerror.RequestTimedOut})
		if len(m.missing) != 1 {
			t.Fatal("no answer is taken for one")
		}
		st.Pass(s, markerRetry)
		st.Pass(s, markerRetry)
		asked = stage.Sent[message.MetaCommand](st)
		if !deleted {
			topic := &cluster.Topic{Name: "new", Partitions: []*cluster.Partition{{Group: 8}}}
			st.Node.View.Publish(&cluster.Image{Topics: map[string]*cluster.Topic{"new": topic}, ByGroup: map[wal.GroupID]cluster.PartitionRef{8: {Topic: topic, Partition: topic.Partitions[0]}}})
		}
		st.Hand(s, &message.MetaCommandReply{Answered: message.Answered{Token: asked.Token}})
		if deleted {
			if len(m.missing) != 0 || stage.Sent[message.AppendBatch](st) == nil {
				t.Error("the transaction does not end although what it wrote was deleted")
			}
			continue
		}
		w := stage.Sent[message.WriteMarker](st)
		if len(m.missing) != 1 || w == nil || w.Group != 8 || !w.Commit || w.Producer != kafka.ProducerID(9) {
			t.Errorf("the marker that is asked for: %+v", w)
		}
	}
}

// committing is a coordinator that has just asked for the marker of a transaction, whose only partition is t-0.
func committing(st *stage.Stage) (*shard, *machine) {
	topic := &cluster.Topic{Name: "t", Partitions: []*cluster.Partition{{Group: 8}}}
	st.Node.View.Publish(&cluster.Image{Topics: map[string]*cluster.Topic{"t": topic}, ByGroup: map[wal.GroupID]cluster.PartitionRef{8: {Topic: topic, Partition: topic.Partitions[0]}}})
	s := newShard(st.Node, &message.CoordinatorElected{Group: 5, Epoch: 7, Leading: true})().(*shard)
	st.Load(s, 7)
	m := newMachine("t", s.limits)
	m.apply(&facts{producer: 9, previous: -1, next: -1, epoch: 3, state: prepareCommit, parts: map[part]bool{{"t", 0}: true}, timeout: 60_000, version: 2})
	m.restore(st.Now())
	s.machines["t"] = m
	s.carryOut(st, m)
	return s, m
}

// TestLostMarker: if the replica that should write a marker is removed before it replies, the marker is
// requested again. The reply counts once, and not for the next transaction.
func TestLostMarker(t *testing.T) {
	st := stage.New(t, 5)
	s, m := committing(st)
	lost := stage.Sent[message.WriteMarker](st)
	s.tick(st)
	if lost == nil || stage.Sent[message.WriteMarker](st) != nil {
		t.Fatal("a marker that is on its way is asked for twice")
	}
	st.Passed = markerPatience
	s.tick(st)
	w := stage.Sent[message.WriteMarker](st)
	if w == nil {
		t.Fatal("the marker is not asked for again: the transaction never ends")
	}
	st.Hand(s, &message.WriteMarkerReply{Answered: message.Answered{Token: w.Token}})
	if len(m.missing) != 0 || w.Token != lost.Token || len(s.sent) != 0 {
		t.Errorf("missing %v, and still on their way %v", m.missing, s.sent)
	}
}

// TestPartitionsThatHoldUp: while a transaction ends, its description has the partitions that still miss their
// markers. Operators look there for what it waits for.
func TestPartitionsThatHoldUp(t *testing.T) {
	st := stage.New(t, 5)
	s, m := committing(st)
	down := part{"down", 3}
	m.cur.parts[down], m.missing[down] = true, true
	st.Hand(s, &message.WriteMarkerReply{Answered: message.Answered{Token: stage.Sent[message.WriteMarker](st).Token}})
	got := s.describe(&kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{"t"}}).(*kmsg.DescribeTransactionsResponse).TransactionStates[0]
	if len(got.Topics) != 1 || got.Topics[0].Topic != "down" {
		t.Errorf("%s: %+v", got.State, got.Topics)
	}
}

// TestMarkerWithoutReplicas: a partition with too few in-sync replicas is asked for its marker only now
// and then, and the log says once why transactions do not end.
func TestMarkerWithoutReplicas(t *testing.T) {
	st := stage.New(t, 5)
	said := &strings.Builder{}
	st.Node.Env.Log = slog.New(slog.NewTextHandler(said, nil))
	s, m := committing(st)
	for range 3 {
		w := stage.Sent[message.WriteMarker](st)
		if w == nil {
			t.Fatal("the marker is not asked for again")
		}
		st.Hand(s, &message.WriteMarkerReply{Answered: message.Answered{Token: w.Token}, Reason: kerror.NotEnoughReplicas})
		st.Passed += markerRetry
		s.sendAll(st)
		if stage.Sent[message.WriteMarker](st) != nil {
			t.Fatal("the marker is asked for again at once")
		}
		st.Passed += markerPause
		s.sendAll(st)
	}
	if n := strings.Count(said.String(), "not enough in-sync replicas"); n != 1 {
		t.Errorf("it was said %d times", n)
	}
	st.Hand(s, &message.WriteMarkerReply{Answered: message.Answered{Token: stage.Sent[message.WriteMarker](st).Token}})
	if len(m.missing) != 0 {
		t.Error("the transaction does not end when the replicas are back")
	}
}

// TestBatchAtFormerCoordinator: a node that no longer coordinates, but does not know it yet, lacks the
// newest transactional ids. It must not cause their first batches to be refused for good.
func TestBatchAtFormerCoordinator(t *testing.T) {
	st := stage.New(t, 5)
	s := newShard(st.Node, &message.CoordinatorElected{Group: 5, Epoch: 7, Leading: true})().(*shard)
	st.Load(s, 7)
	st.Hand(s, &message.VerifyTransaction{ReplyTo: message.ReplyTo{PID: st.Self(), Token: 3}, ID: "new", Producer: 9, Topic: "t", Add: true})
	var asked *message.ReadBarrier
	for _, m := range st.Mail {
		switch x := m.(type) {
		case *message.VerifyTransactionReply:
			t.Fatalf("answered before it is sure that this node leads: %v", x.Reason)
		case *message.ReadBarrier:
			asked = x
		}
	}
	st.Hand(s, &message.ReadBarrierReply{Answered: message.Answered{Token: asked.Token}, Reason: kerror.NotLeaderOrFollower})
	if r := stage.Sent[message.VerifyTransactionReply](st); r == nil || r.Reason != kerror.CoordinatorLoadInProgress {
		t.Errorf("%+v", r)
	}
}

// TestMarkerInLog: an administrator may have a marker written into any partition, even one of
// __transaction_state. It does not prevent loading.
func TestMarkerInLog(t *testing.T) {
	st := stage.New(t, 5)
	s := newShard(st.Node, &message.CoordinatorElected{Group: 5, Epoch: 7, Leading: true})().(*shard)
	raw := batch.BuildMarker(batch.Producer{ID: 9}, batch.Marker{Commit: true}, 0)
	h, _ := batch.ParseHeader(raw)
	if err := s.Replay(&h, raw, batch.Records(raw)); err != nil {
		t.Error(err)
	}
}

// TestManyIDs: some clients use a new transactional id every few seconds, and each is kept for a week.
// Such ids must cost next to nothing when ticks pass, and while a marker is requested again and again.
func TestManyIDs(t *testing.T) {
	st := stage.New(t, 5)
	st.Node.Config = func() *config.Broker { b := &config.Broker{}; b.Transactions.Expiration = time.Hour; return b }
	s, _ := committing(st)
	for i := range 100_000 {
		id := fmt.Sprint("sink-of-a-job-with-a-long-name-", i)
		m := newMachine(id, s.limits)
		m.now = st.Now()
		m.apply(&facts{producer: 9, previous: -1, next: -1, state: completeCommit, parts: map[part]bool{}})
		s.pack(m)
	}
	asked := stage.Sent[message.WriteMarker](st)
	pace.Check(t, "sending a hundred markers again", 10_000, func() {
		for range 100 {
			st.Hand(s, &message.WriteMarkerReply{Answered: message.Answered{Token: asked.Token}, Reason: kerror.NotLeaderOrFollower})
			s.sendAll(st)
			if asked = stage.Sent[message.WriteMarker](st); asked == nil {
				t.Fatal("the marker is not asked for again")
			}
		}
	})
	pace.Check(t, "ten looks at the time", 3_000_000, func() {
		for range 10 {
			s.tick(st)
		}
	})
}

// TestManyPartitionsAtOnce: the first batches of a transaction arrive at fifty partitions at the same
// time. They share a write, and do not wait for one write after the other.
func TestManyPartitionsAtOnce(t *testing.T) {
	b := newBench(t)
	b.version = 2
	b.init()
	before, answers := len(b.log), 0
	for i := range 50 {
		b.m.addLate(&message.VerifyTransaction{Producer: 100, Topic: "x", Index: kafka.PartitionIndex(i)})
	}
	for {
		out := b.m.drain()
		for _, r := range out.replies {
			is(t, "an answer", r.m.(*message.VerifyTransactionReply).Reason, kerror.None)
			answers++
		}
		if out.append == nil {
			break
		}
		b.log = append(b.log, *out.append)
		b.m.appended(b.now, kerror.None)
	}
	is(t, "answers", answers, 50)
	is(t, "partitions", len(b.m.cur.parts), 50)
	is(t, "writes", len(b.log)-before, 2)
}
