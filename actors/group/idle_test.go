package group

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"runtime"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/stage"
	"chronik/actors/actortest/suite"
	"chronik/actors/cluster"
	"chronik/actors/group/share"
	"chronik/actors/message"
	"chronik/actors/node/budget"
	"chronik/protocol/batch"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
)

func TestPackedOffsetsAreEqual(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	number := func() int64 { return int64(r.Uint64()) >> r.IntN(64) }
	for range 300 {
		table, got := offsetTable{}, offsetTable{}
		for range r.IntN(30) {
			table.set(pick(r, "t", "u"), int32(number()), committed{number(), int32(number()), pick[int32](r, 0, 2), pick(r, true, false),
				pick(r, "", "m"), number(), pick[int64](r, noExpiry, 0), [16]byte{pick[byte](r, 0, 1)}, 0})
		}
		for topic, partitions := range table.pack().topics() {
			for partition, c := range partitions.all() {
				got.set(topic, partition, c)
			}
		}
		if !reflect.DeepEqual(got, table) {
			t.Fatalf("%v became %v", table, got)
		}
	}
}

func TestPackingChangesNoReply(t *testing.T) {
	suite.Require(t, suite.Integration)
	packed := map[string]int{}
	run := func(seed uint64, packs bool) *rig {
		r := streamsRig(t)
		r.limits.share = share.Limits{MaxSize: 10, Session: 45 * time.Second, InitializeRetry: 30 * time.Second}
		r.limits.retention = 30 * time.Minute
		a := &anything{rig: r, rnd: rand.New(rand.NewPCG(seed, 1)), ids: []string{"", "a", "b"}, generations: []int32{-2, -1, 0, 1}}
		r.ask("c", commitRequest("", -1, "t", 0, 1))
		for range 100 {
			a.step()
			if old := r.m; packs && old.packable() {
				packed[old.kind().name()]++
				r.m = r.machine()
				r.m.unpack(old.pack(start), start)
				r.m.restore(r.now)
				r.m.expiryAt, r.m.soonest = old.expiryAt, old.soonest
				if got, want := r.m.flight.report("g", r.m.kind()), old.flight.report("g", old.kind()); string(got) != string(want) {
					t.Fatalf("seed %d: %s became %s", seed, want, got)
				}
			}
		}
		return r
	}
	for seed := range uint64(150) {
		want, got := run(seed, false), run(seed, true)
		for token := range want.tokens {
			if !reflect.DeepEqual(got.replies[token], want.replies[token]) {
				t.Fatalf("seed %d: reply %d is %+v, want %+v", seed, token, got.replies[token], want.replies[token])
			}
		}
	}
	if packed[typeClassic] == 0 || packed[typeConsumer] == 0 {
		t.Errorf("packed: %v", packed)
	}
}

func TestOfferedGroupDoesNotChange(t *testing.T) {
	st, r := stage.New(t, 5), newRig(t)
	r.ask("c", commitRequest("", -1, "t", 0, 1))
	a := newGroupActor(st.Node, actor.NewPID("here", "shard"), 5, 7, r.m)
	st.Hand(a, &actor.Started{})
	offer := stage.Sent[groupIdle](st)
	r.now = r.now.Add(2 * r.limits.retention)
	st.Passed = r.now.Sub(st.Now())
	st.Hand(a, &wake{At: a.armed})
	if offer == nil || len(st.Mail) > 0 {
		t.Fatalf("offer %v, then %v", offer, st.Mail)
	}

	s := newShard(st.Node, &message.CoordinatorElected{Group: 5, Epoch: 7, Leading: true}, nil)().(*shard)
	st.Load(s, 7)
	s.groups["g"] = &entry{pid: st.Self()}
	st.Hand(s, &message.GroupCall{Group: "g", Request: fetchRequest("t")})
	st.Hand(s, offer)
	if s.idle.Len() > 0 {
		t.Error("an offer that a call has overtaken is accepted")
	}
	st.Hand(a, st.Last())
	if stage.Sent[message.AppendBatch](st) == nil {
		t.Error("the group does not resume its expiry")
	}
}

func TestDeletionChecksTheIdleTime(t *testing.T) {
	r := newRig(t)
	req := &kmsg.DeleteGroupsRequest{Groups: []string{"g"}}
	extension.SetIdle(&req.UnknownTags, time.Hour)
	r.ask("c", commitRequest("", -1, "t", 0, 1))
	for _, want := range []kerror.Code{kerror.NonEmptyGroup, kerror.None} {
		r.wait(40 * time.Minute)
		if got := kerror.Code(at[*kmsg.DeleteGroupsResponse](r, r.ask("c", req)).Groups[0].ErrorCode); got != want {
			t.Errorf("%v, want %v", got, want)
		}
	}
}

func TestCommitToAnEmptyGroupStartsItsRetention(t *testing.T) {
	r := newRig(t)
	ids, generation := r.stableGroup(1)
	r.ask("c", commitRequest(ids[0], generation, "t", 0, 1))
	r.ask("c", leaveRequest(ids...))
	r.wait(r.limits.retention - time.Hour)
	r.ask("c", commitRequest("", -1, "t", 0, 2))
	r.wait(2 * time.Hour)
	if got := r.offset("t", 0); got != 2 {
		t.Errorf("offset %d", got)
	}
}

// Three nodes of 1 GiB hold 100,000 abandoned groups with 50 offsets each, even while one of them is down.
func TestIdleGroupsAreSmall(t *testing.T) {
	const groups = 100_000 / 50
	r, l := newRig(t), newLagTest(t, 50)
	ids, _ := r.stableGroup(1)
	r.ask("c", leaveRequest(ids...))
	l.Node.Budget = budget.Budget{Bytes: 1 << 30}
	l.Node.Env.NewRand = func() *rand.Rand { return nil }
	s := newShard(l.Node, &message.CoordinatorElected{Group: 5, Epoch: 7, Leading: true}, l.Self())().(*shard)
	l.Load(s, 7)
	s.Reset()
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	for i := range groups {
		id, b := fmt.Sprintf("%036d", i), batch.NewBuilder(batch.Params{})
		for p := range int32(50) {
			x := offsetRecord(id, "t", p, committed{Offset: int64(p%2) << 30, CommittedAt: start.UnixMilli(), ExpireAt: noExpiry})
			b.Add(0, x.key, x.value)
		}
		x := groupRecord(id, r.m.classic.stored)
		b.Add(0, x.key, x.value, noteHeaders(r.note)...)
		raw := b.Build()
		h, _ := batch.ParseHeader(raw)
		if err := s.Replay(&h, raw, batch.Records(raw)); err != nil || len(s.replayed.machines) > 100 {
			t.Fatalf("%d machines while loading: %v", len(s.replayed.machines), err)
		}
	}
	s.Loaded(l, 0)
	deliver := func() {
		for _, m := range l.Mail {
			l.Hand(l.monitor, m)
		}
		l.Mail = nil
	}
	deliver()
	runtime.GC()
	runtime.ReadMemStats(&after)
	heap, counted := int64(after.HeapAlloc-before.HeapAlloc), l.Node.Usage.Groups.Used()
	t.Logf("a group takes %d bytes, and counts %d", heap/groups, counted/groups)
	if heap > counted/4*5 || 25*counted > NewGroupLimit(l.Node)/100*budget.WarnPercent {
		t.Error("too much")
	}
	l.measure()
	l.expectLines(fmt.Sprintf(`chronik_group_lag_records{group="%036d"} 250`, 7))
	s.dropIdle(l)
	deliver()
	if len(l.monitor.groups)+len(l.monitor.partitions) > 0 || l.Node.Usage.Groups.Used() != 0 {
		t.Error("the groups outlive their shard")
	}
}

func TestAbandonedGroupsLeaveLagSeries(t *testing.T) {
	l := newLagTest(t, 1)
	table, im := offsetTable{}, *l.Node.View.Image()
	im.Topics = map[string]*cluster.Topic{}
	live := &offsetsChanged{Key: lagKey{"a", "live"}}
	for i := range 20 {
		name := fmt.Sprint("t", i)
		im.Topics[name] = &cluster.Topic{Name: name, Partitions: []*cluster.Partition{{Group: 5}}}
		table.set(name, 0, committed{Offset: 1})
		live.Changes = append(live.Changes, offsetChange{topicPartition: topicPartition{name, 0}, offset: 9})
	}
	l.Node.View.Publish(&im)
	for i := range 520 {
		l.Hand(l.monitor, &offsetsPacked{Key: lagKey{"a", fmt.Sprint(i)}, IdleSince: 2, Offsets: table.pack()})
	}
	table.set("t7", 0, committed{})
	l.Hand(l.monitor, &offsetsPacked{Key: lagKey{"a", "crashed"}, IdleSince: 1, Offsets: table.pack()})
	l.Hand(l.monitor, live)
	l.measure()
	l.expectLines(`chronik_group_topic_lag_records{group="live",topic="t9"} 1`,
		`chronik_group_topic_lag_records{group="crashed",topic="t7"} 10`)
}
