package coordinator

import (
	"errors"
	"iter"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/actortest/stage"
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal/segment"
)

// theatre is a stage for shards that spawns, and knows who was told to resign.
type theatre struct {
	*stage.Stage
	spawned int
	told    []*actor.PID // to resign
}

func (s *theatre) Send(to *actor.PID, m any) {
	s.Stage.Send(to, m)
	if _, ok := m.(*Resign); ok {
		s.told = append(s.told, to)
	}
}

func (s *theatre) Spawn(*actor.Props) *actor.PID {
	s.spawned++
	return actor.NewPID("here", strconv.Itoa(s.spawned))
}

func (s *theatre) last(t *testing.T) any {
	t.Helper()
	if len(s.Mail) == 0 {
		t.Fatal("nothing was sent")
	}
	return s.Mail[len(s.Mail)-1]
}

// keys is a shard that remembers the keys that were replayed.
type keys struct {
	got     []string
	resets  int
	loaded  int
	refuses string // a key that is taken for damage
}

func (k *keys) Reset() { k.got, k.resets = nil, k.resets+1 }

func (k *keys) Replay(_ *batch.Header, _ []byte, records iter.Seq2[batch.Record, error]) error {
	for r, err := range records {
		if err != nil {
			return err
		}
		if string(r.Key) == k.refuses {
			return errors.New("damaged")
		}
		k.got = append(k.got, string(r.Key))
	}
	return nil
}

func (k *keys) Loaded(actor.Context, time.Duration) { k.loaded++ }

const epoch = 7

func rig(t *testing.T) (*theatre, *Log, *keys, *Loader) {
	t.Helper()
	s := &theatre{Stage: stage.New(t, 5)}
	log := NewLog(s.Node, "topic", &message.CoordinatorElected{Partition: 3, Group: 5, Epoch: epoch, Leading: true})
	k := &keys{}
	l := NewLoader(log, "keys", k)
	s.receive(&l, &actor.Started{})
	return s, log, k, &l
}

func (s *theatre) receive(l *Loader, m any) bool {
	s.With(m)
	return l.Receive(s)
}

// receiver lets a Loader play the actor.
type receiver struct{ l *Loader }

func (r receiver) Receive(ctx actor.Context) { r.l.Receive(ctx) }

func (s *theatre) describe(t *testing.T, l *Loader, r message.DescribeReplicaReply) {
	t.Helper()
	r.Token = s.last(t).(*message.DescribeReplica).Token
	s.receive(l, &r)
}

func (s *theatre) fetch(t *testing.T, l *Loader, r message.FetchReply) *message.Fetch {
	t.Helper()
	q := s.last(t).(*message.Fetch)
	r.Token = q.Token
	s.receive(l, &r)
	return q
}

func batchAt(base int64, names ...string) []byte {
	b := batch.NewBuilder(batch.Params{})
	for _, n := range names {
		b.Add(0, []byte(n), nil)
	}
	raw := b.Build()
	batch.Stamp(raw, kafka.Offset(base), epoch)
	return raw
}

func leading(start, end kafka.Offset) message.DescribeReplicaReply {
	return message.DescribeReplicaReply{Leader: true, LeaderEpoch: epoch, LogStart: start, LogEnd: end}
}

// TestLoad: a log is read in several fetches. The first batch begins before the log start offset.
func TestLoad(t *testing.T) {
	s, _, k, l := rig(t)
	l.Load()
	s.describe(t, l, leading(2, 6))
	if q := s.fetch(t, l, message.FetchReply{Batches: [][]byte{batchAt(1, "b", "c")}}); q.Offset != 2 || q.LeaderEpoch != epoch {
		t.Fatalf("the first question is %+v", q)
	}
	if l.Loaded() || k.loaded != 0 {
		t.Fatal("loaded before its end")
	}
	q := s.fetch(t, l, message.FetchReply{Batches: [][]byte{slices.Concat(batchAt(1, "b", "c"), batchAt(3, "d", "e")), batchAt(5, "f")}})
	if q.Offset != 3 {
		t.Fatalf("the second question is %+v", q)
	}
	if want := []string{"c", "d", "e", "f"}; !slices.Equal(k.got, want) || k.loaded != 1 || !l.Loaded() {
		t.Fatalf("replayed %v, loaded %d times, want %v", k.got, k.loaded, want)
	}
	l.Stop()
	if l.Loaded() {
		t.Fatal("still loaded")
	}
}

// TestLoadEmpty: an empty log is loaded without a fetch.
func TestLoadEmpty(t *testing.T) {
	s, _, k, l := rig(t)
	l.Load()
	s.describe(t, l, leading(4, 4))
	if !l.Loaded() || k.loaded != 1 || len(s.Mail) != 1 {
		t.Fatalf("loaded %d times after %d questions", k.loaded, len(s.Mail))
	}
}

// TestOldAnswers: replies to requests from before a restart of loading, or from before Stop, are ignored.
func TestOldAnswers(t *testing.T) {
	s, _, k, l := rig(t)
	l.Load()
	old := s.last(t).(*message.DescribeReplica).Token
	l.Load()
	r := leading(0, 0)
	r.Token = old
	if !s.receive(l, &r) || l.Loaded() {
		t.Fatal("an old answer counts")
	}
	s.Pass(receiver{l}, retry)
	s.describe(t, l, leading(0, 1))
	token := s.last(t).(*message.Fetch).Token
	l.Stop()
	s.receive(l, &message.FetchReply{Answered: message.Answered{Token: token}, Batches: [][]byte{batchAt(0, "a")}})
	if l.Loaded() || len(k.got) > 0 {
		t.Fatal("an answer counts after the end")
	}
	if s.receive(l, &message.ReadBarrierReply{}) {
		t.Fatal("took what is not for it")
	}
}

// TestLoadAgain: after a failure, loading starts again, after a pause.
func TestLoadAgain(t *testing.T) {
	for name, c := range map[string]struct {
		begin func(t *testing.T, s *theatre, log *Log, l *Loader)
		wait  time.Duration
	}{
		"no replica": {func(t *testing.T, s *theatre, log *Log, l *Loader) {
			log.Node.View.SetReplica(5, nil)
			l.Load()
			log.Node.View.SetReplica(5, actor.NewPID("here", "replica"))
		}, retry},
		"no leader": {func(t *testing.T, s *theatre, _ *Log, l *Loader) {
			l.Load()
			s.describe(t, l, message.DescribeReplicaReply{LeaderEpoch: epoch})
		}, retry},
		"another epoch": {func(t *testing.T, s *theatre, _ *Log, l *Loader) {
			l.Load()
			s.describe(t, l, message.DescribeReplicaReply{Leader: true, LeaderEpoch: epoch + 1})
		}, retry},
		"refused": {func(t *testing.T, s *theatre, _ *Log, l *Loader) {
			l.Load()
			s.describe(t, l, leading(0, 2))
			s.fetch(t, l, message.FetchReply{Reason: kerror.NotLeaderOrFollower})
		}, retry},
		"the shard gave up its state": {func(t *testing.T, s *theatre, _ *Log, l *Loader) {
			l.Load()
			s.describe(t, l, leading(0, 0))
			l.Load()
		}, retry},
		"damaged": {func(t *testing.T, s *theatre, _ *Log, l *Loader) {
			l.Load()
			s.describe(t, l, leading(0, 2))
			s.fetch(t, l, message.FetchReply{Batches: [][]byte{batchAt(0, "a", "bad")}})
		}, retryLong},
	} {
		t.Run(name, func(t *testing.T) {
			s, log, k, l := rig(t)
			k.refuses = "bad"
			c.begin(t, s, log, l)
			if !slices.Equal(s.Pauses, []time.Duration{c.wait}) || l.Loaded() {
				t.Fatalf("waits %v, want %v", s.Pauses, c.wait)
			}
			n := k.resets
			s.Pass(receiver{l}, c.wait-1)
			if k.resets != n {
				t.Fatal("the pause is cut short")
			}
			s.Pass(receiver{l}, 1)
			if k.resets != n+1 || len(k.got) > 0 || len(s.Pauses) > 0 {
				t.Fatalf("reset %d times, holds %v, waits %v", k.resets-n, k.got, s.Pauses)
			}
			s.describe(t, l, leading(0, 1))
			s.fetch(t, l, message.FetchReply{Batches: [][]byte{batchAt(0, "a")}})
			if !l.Loaded() || !slices.Equal(k.got, []string{"a"}) {
				t.Fatalf("holds %v", k.got)
			}
		})
	}
}

// TestCold: data that is not in memory is read from segments.
func TestCold(t *testing.T) {
	s, _, k, l := rig(t)
	read := func(token uint64, err error) {
		s.receive(l, &message.ColdRead{Answered: message.Answered{Token: token}, Batches: [][]byte{batchAt(0, "a")}, Err: err})
	}
	ask := func() uint64 {
		s.describe(t, l, leading(0, 1))
		s.fetch(t, l, message.FetchReply{Cold: &segment.ColdRange{}})
		return s.last(t).(*message.ReadCold).Token
	}
	l.Load()
	token := ask()
	read(token-1, nil)
	if l.Loaded() || len(k.got) > 0 {
		t.Fatal("an old answer counts")
	}
	read(token, errors.New("damaged"))
	if !slices.Equal(s.Pauses, []time.Duration{retryLong}) {
		t.Fatalf("waits %v", s.Pauses)
	}
	s.Pass(receiver{l}, retryLong)
	read(ask(), nil)
	if !l.Loaded() || !slices.Equal(k.got, []string{"a"}) {
		t.Fatalf("holds %v", k.got)
	}
}

// TestStoppedPause: a shard that has stopped does not start loading again.
func TestStoppedPause(t *testing.T) {
	s, log, k, l := rig(t)
	log.Node.View.SetReplica(5, nil)
	l.Load()
	if s.receive(l, &actor.Stopped{}) {
		t.Fatal("kept from the shard that it ended")
	}
	if len(s.Pauses) > 0 {
		t.Fatal("still waits")
	}
	s.Pass(receiver{l}, retry)
	if k.resets != 1 {
		t.Fatal("loads again")
	}
}

// TestReads: requests that arrive while a barrier is under way wait for the next one.
func TestReads(t *testing.T) {
	s, log, _, l := rig(t)
	var r Reads
	r = NewReads(log, func() {
		l.Stop()
		r.Fail(kerror.NotCoordinator)
	})
	var got []string
	add := func(name string) {
		r.Add(func(code kerror.Code) { got = append(got, name+" "+code.String()) })
	}
	barrier := func() *message.ReadBarrierReply {
		return &message.ReadBarrierReply{Answered: message.Answered{Token: s.last(t).(*message.ReadBarrier).Token}}
	}
	add("a")
	first := barrier()
	add("b")
	if len(s.Mail) != 1 || r.Len() != 2 || len(got) > 0 {
		t.Fatalf("%d barriers, %d wait", len(s.Mail), r.Len())
	}
	s.receive(l, first)
	s.receive(l, first)
	if !slices.Equal(got, []string{"a NONE"}) || len(s.Mail) != 2 || barrier().Token == first.Token {
		t.Fatalf("answered %v behind %d barriers", got, len(s.Mail))
	}
	add("c")
	failed := barrier()
	failed.Reason = kerror.NotLeaderOrFollower
	s.receive(l, failed)
	if want := []string{"a NONE", "b NOT_COORDINATOR", "c NOT_COORDINATOR"}; !slices.Equal(got, want) || r.Len() != 0 || log.Box.Len() != 0 {
		t.Fatalf("answered %v, want %v", got, want)
	}
}

// TestShards: each partition has one shard, that of the newest epoch.
func TestShards(t *testing.T) {
	s, log, _, _ := rig(t)
	log.Node.Runtime = &actors.Runtime{Props: func(actors.Kind, func() actor.Actor) *actor.Props { return nil }}
	shards := NewShards(log.Node, actors.KindGroup, func(*actors.Node, *message.CoordinatorElected) func() actor.Actor { return nil })
	elect := func(p kafka.PartitionIndex, e kafka.LeaderEpoch, leading bool) *actor.PID {
		shards.Elected(s, &message.CoordinatorElected{Partition: p, Epoch: e, Leading: leading})
		return shards.Of(p)
	}
	first := elect(2, 5, true)
	if first == nil || elect(2, 5, true) != first || elect(2, 4, true) != first || elect(2, 4, false) != first || len(s.told) != 0 {
		t.Fatalf("the shard of epoch 5 is told %v", s.told)
	}
	other := elect(1, 1, true)
	second := elect(2, 6, true)
	if second == first || !slices.Equal(s.told, []*actor.PID{first}) || !slices.Equal(shards.All(), []*actor.PID{other, second}) {
		t.Fatalf("shards %v, told %v", shards.All(), s.told)
	}
	if elect(2, 6, false) != nil || !slices.Equal(s.told, []*actor.PID{first, second}) || !slices.Equal(shards.All(), []*actor.PID{other}) {
		t.Fatalf("shards %v, told %v", shards.All(), s.told)
	}
	if elect(2, 6, false) != nil || len(s.told) != 2 {
		t.Fatalf("told %v", s.told)
	}
	anew := &message.CoordinatorElected{Partition: 1, Group: 9, Epoch: 1, Leading: true} // of a topic that was deleted and is there again
	if shards.Elected(s, anew); shards.Of(1) == other || elect(1, 2, false) == nil {
		t.Fatalf("the deleted topic's shard counts: %v", shards.All())
	}
}
