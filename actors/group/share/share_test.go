package share

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group/consumer"
	"chronik/actors/group/grouptest"
	"chronik/protocol/kafka"
)

// kafkaRecords were written by the classes of Apache Kafka 4.3.1's group coordinator: key and value, as base64.
var kafkaRecords = []grouptest.Record{
	{"group", "AAsAAWc=", "AAAAAAAH//////////sA"},
	{"group tombstone", "AAsAAWc=", ""},
	{"member", "AAoAAWcAAW0=", "AAACcgJjAy9oAwJ0AnUA"},
	{"member with little", "AAoAAWcAAW0=", "AAABAmMDL2gBAA=="},
	{"target", "AAwAAWc=", "AAAAAAAJAQAIAAABi8/laAA="},
	{"target without time", "AAwAAWc=", "AAAAAAAJAA=="},
	{"target of a member", "AA0AAWcAAW0=", "AAADAQIDBAUGBwgJCgsMDQ4PEAMAAAAAAAAAAgAREhMUFRYXGBkaGxwdHh8gAgAAAAUAAA=="},
	{"current", "AA4AAWcAAW0=", "AAAAAAAJAAAACAACAQIDBAUGBwgJCgsMDQ4PEAMAAAAAAAAAAgAA"},
	{"state", "AA8AAWc=", "AAACAQIDBAUGBwgJCgsMDQ4PEAJ0AwAAAAEAAAACAAIREhMUFRYXGBkaGxwdHh8gAnUCAAAAAAACAQIDBAUGBwgJCgsMDQ4PEAJ0AAA="},
}

func ourFacts() []*Fact {
	var a, b kafka.TopicID
	for i := range a {
		a[i], b[i] = byte(i+1), byte(i+17)
	}
	r, none := "r", ""
	return []*Fact{
		{Kind: KindGroup, Epoch: 7, Hash: -5},
		{Kind: KindGroup, Gone: true},
		{Kind: KindMember, Key: "m", Profile: &Profile{Rack: &r, ClientID: "c", ClientHost: "/h", Topics: []string{"t", "u"}}},
		{Kind: KindMember, Key: "m", Profile: &Profile{Rack: &none, ClientID: "c", ClientHost: "/h", Topics: []string{}}},
		{Kind: KindTarget, Epoch: 9, At: 1_700_000_000_000},
		{Kind: KindTarget, Epoch: 9},
		{Kind: KindTargetMember, Key: "m", Target: consumer.Set{a: {0, 2}, b: {5}}},
		{Kind: KindCurrent, Key: "m", Current: &Current{Epoch: 9, Previous: 8, Assigned: consumer.Set{a: {0, 2}}}},
		{Kind: KindState, State: &State{Initializing: map[kafka.TopicID]Topic{a: {Name: "t", Partitions: []int32{1, 2}}}, Initialized: map[kafka.TopicID]Topic{b: {Name: "u", Partitions: []int32{0}}},
			Deleting: map[kafka.TopicID]string{a: "t"}}},
	}
}

func TestRecordsAreKafkas(t *testing.T) {
	grouptest.Kafkas(t, kafkaRecords, ourFacts(), (*Fact).Encode, Decode)
}

// FuzzDecode: decoding ends for any input, and what was decoded can be encoded and decoded again.
func FuzzDecode(f *testing.F) {
	grouptest.Fuzz(f, kafkaRecords, Known, (*Fact).Encode, Decode, func(was, again *Fact) bool {
		NewGroup().Apply(was)
		return again.Kind == was.Kind && again.Key == was.Key
	})
}

// world is a group, its log, and what its members were told.
type world struct {
	t      *testing.T
	r      *rand.Rand
	g      *Group
	memory Memory
	topics *grouptest.Topics
	log    []*Fact
	now    time.Time
	epochs map[string]int32
	names  map[string][]string
	top    int32
}

func (w *world) store(d *Draft) bool {
	if len(d.Facts) > 0 && w.r.IntN(12) == 0 {
		return false
	}
	for _, f := range d.Facts {
		key, value := f.Encode("g")
		_, again, err := Decode(key, value)
		if err != nil {
			w.t.Fatalf("%+v: %v", f, err)
		}
		w.g.Apply(again)
		if again.Unsettles() {
			w.memory = Memory{}
		}
		w.log = append(w.log, again)
	}
	return true
}

func (w *world) draft() *Draft {
	return NewDraft(w.g, &w.memory, w.topics, Limits{MaxSize: 8, AssignmentInterval: 200 * time.Millisecond}, w.now)
}

func (w *world) beat(id string) {
	req := kmsg.NewPtrShareGroupHeartbeatRequest()
	req.Version, req.GroupID, req.MemberID, req.MemberEpoch = 1, "g", id, w.epochs[id]
	if req.MemberEpoch == 0 || w.r.IntN(15) == 0 {
		w.names[id] = [][]string{{"t"}, {"t", "u"}, {"u"}, {"none"}}[w.r.IntN(4)]
		req.SubscribedTopicNames = w.names[id]
	}
	d := w.draft()
	a, err := d.Heartbeat(req, consumer.Client{ID: "c", Host: "/h"})
	if err != nil {
		w.epochs[id] = 0
		return
	}
	m := d.Group().Members[id]
	for t := range m.Assigned {
		if name, _, _ := w.topics.Name(t); !slices.Contains(m.Topics, name) {
			w.t.Fatalf("%s reads %v, and gets partitions of %q", id, m.Topics, name)
		}
	}
	todo := d.Group().Missing(w.topics)
	if d.Rests() && len(todo) > 0 {
		w.t.Fatalf("there is nothing to be done, and no state of %v", todo)
	}
	if w.r.IntN(3) == 0 {
		d.Initializing(todo)
	} else {
		d.Initialized(todo)
	}
	if w.store(d) && w.r.IntN(8) > 0 {
		w.epochs[id] = a.MemberEpoch
	}
}

func (w *world) check() {
	for id, m := range w.g.Members {
		if m.Epoch > w.g.TargetEpoch || w.g.TargetEpoch > w.g.Epoch {
			w.t.Fatalf("epochs: member %s %d, target %d, group %d", id, m.Epoch, w.g.TargetEpoch, w.g.Epoch)
		}
	}
	for id, s := range w.g.Target {
		for t, ps := range s {
			for _, p := range ps {
				if !slices.Contains(w.g.State.Initialized[t].Partitions, p) {
					w.t.Fatalf("%s has partition %d of %s, of which there is no state", id, p, t)
				}
			}
		}
	}
	if w.g.Epoch < w.top {
		w.t.Fatalf("the group's epoch went from %d to %d", w.top, w.g.Epoch)
	}
	w.top = w.g.Epoch
}

// TestRandomHistories: whatever members do and whatever is lost, epochs rise, and replaying the log gives
// the same group. When the faults end, every partition is assigned, and every member has a partition of
// each topic that it reads.
func TestRandomHistories(t *testing.T) {
	for seed := range uint64(150) {
		w := &world{t: t, r: rand.New(rand.NewPCG(seed, 3)), g: NewGroup(), topics: &grouptest.Topics{Sizes: map[string]int{"t": 4, "u": 2}, Changes: 1}, now: time.UnixMilli(1_700_000_000_000),
			epochs: map[string]int32{}, names: map[string][]string{}}
		for range 200 {
			w.now = w.now.Add(time.Duration(w.r.IntN(150)) * time.Millisecond)
			id := fmt.Sprint("m", w.r.IntN(7))
			switch n := w.r.IntN(20); {
			case n == 0 && w.g.Members[id] != nil:
				d := w.draft()
				d.Expel("it is gone", id)
				if w.store(d) {
					w.epochs[id] = 0
				}
			case n == 1 && w.topics.Sizes["u"] < 5:
				w.topics = w.topics.With("u", w.topics.Sizes["u"]+1)
			default:
				w.beat(id)
			}
			w.check()
		}
		again := NewGroup()
		for _, f := range w.log {
			again.Apply(f)
		}
		if !reflect.DeepEqual(again, w.g) {
			t.Fatalf("seed %d: replay\n%+v\n%+v", seed, again, w.g)
		}
		for range 40 {
			w.now = w.now.Add(time.Second)
			for id, m := range w.g.Members {
				req := kmsg.NewPtrShareGroupHeartbeatRequest()
				req.Version, req.GroupID, req.MemberID, req.MemberEpoch = 1, "g", id, m.Epoch
				d := w.draft()
				if _, err := d.Heartbeat(req, consumer.Client{ID: "c", Host: "/h"}); err != nil {
					t.Fatal(err)
				}
				d.Initialized(d.Group().Missing(w.topics))
				w.store(d)
			}
		}
		readers := map[string]int{}
		has := map[string]map[int32]int{"t": {}, "u": {}}
		for id, m := range w.g.Members {
			for _, name := range m.Topics {
				if _, n, ok := w.topics.Topic(name); ok && n > 0 {
					readers[name]++
					if len(m.Assigned[grouptest.IDOf(name)]) == 0 {
						t.Fatalf("seed %d: %s reads %s and has nothing of it: %+v", seed, id, name, m)
					}
					for _, p := range m.Assigned[grouptest.IDOf(name)] {
						has[name][p]++
					}
				}
			}
		}
		for name, n := range readers {
			size := w.topics.Sizes[name]
			if len(has[name]) != size {
				t.Fatalf("seed %d: %d of %d partitions of %s are read", seed, len(has[name]), size, name)
			}
			for p, k := range has[name] {
				if most := max(1, (n+size-1)/size); k > most {
					t.Fatalf("seed %d: partition %d of %s is read by %d of %d members", seed, p, name, k, n)
				}
			}
		}
	}
}

// TestCheck: an invalid heartbeat is refused, whatever the group is.
func TestCheck(t *testing.T) {
	empty := ""
	for i, change := range []func(*kmsg.ShareGroupHeartbeatRequest){
		func(r *kmsg.ShareGroupHeartbeatRequest) { r.GroupID = "" },
		func(r *kmsg.ShareGroupHeartbeatRequest) { r.MemberID = "" },
		func(r *kmsg.ShareGroupHeartbeatRequest) { r.MemberEpoch = -2 },
		func(r *kmsg.ShareGroupHeartbeatRequest) { r.RackID = &empty },
		func(r *kmsg.ShareGroupHeartbeatRequest) { r.SubscribedTopicNames = nil },
	} {
		req := kmsg.NewPtrShareGroupHeartbeatRequest()
		req.GroupID, req.MemberID, req.SubscribedTopicNames = "g", "m", []string{"t"}
		if err := Check(req); err != nil {
			t.Fatal(err)
		}
		if change(req); Check(req) == nil {
			t.Errorf("request %d is taken", i)
		}
	}
}

// TestForgetKeepsSuccessor: with a topic its own state is deleted, but not that of a new topic with the
// same name.
func TestForgetKeepsSuccessor(t *testing.T) {
	old, successor := kafka.TopicID{1}, kafka.TopicID{2}
	one := Topic{Name: "t", Partitions: []int32{0}}
	g := NewGroup()
	g.State = &State{Initializing: map[kafka.TopicID]Topic{old: one, successor: one}, Initialized: map[kafka.TopicID]Topic{old: one, successor: one},
		Deleting: map[kafka.TopicID]string{old: "t", successor: "t"}}
	d := NewDraft(g, &Memory{}, &grouptest.Topics{}, Limits{}, time.Time{})
	d.Forget(map[string]kafka.TopicID{"t": old})
	want := &State{Initializing: map[kafka.TopicID]Topic{successor: one}, Initialized: map[kafka.TopicID]Topic{successor: one},
		Deleting: map[kafka.TopicID]string{successor: "t"}}
	if !reflect.DeepEqual(d.Group().State, want) {
		t.Errorf("%+v", d.Group().State)
	}
}

// TestRestingGroup: heartbeats of a group that needs no action do not go through its topics and partitions
// again.
func TestRestingGroup(t *testing.T) {
	w := &world{t: t, r: rand.New(rand.NewPCG(1, 1)), g: NewGroup(), topics: &grouptest.Topics{Sizes: map[string]int{}}, now: time.UnixMilli(1_700_000_000_000)}
	var names []string
	for i := range 1000 {
		names = append(names, fmt.Sprintf("t%03d", i))
		w.topics.Sizes[names[i]] = 1
	}
	beat := func(epoch int32) int32 {
		req := kmsg.NewPtrShareGroupHeartbeatRequest()
		req.Version, req.GroupID, req.MemberID, req.MemberEpoch = 1, "g", "m", epoch
		if epoch == 0 {
			req.SubscribedTopicNames = names
		}
		w.now = w.now.Add(time.Second)
		d := w.draft()
		r, err := d.Heartbeat(req, consumer.Client{})
		if err != nil {
			t.Fatal(err)
		}
		if !d.Rests() {
			d.Initialized(d.Group().Missing(w.topics))
		}
		for !w.store(d) {
		}
		return r.MemberEpoch
	}
	epoch := int32(0)
	for range 5 {
		epoch = beat(epoch)
	}
	if n := len(w.g.Members["m"].Assigned); n != len(names) {
		t.Fatalf("it has partitions of %d topics", n)
	}
	if n := testing.AllocsPerRun(3, func() { epoch = beat(epoch) }); n > 100 {
		t.Errorf("a heartbeat takes %v allocations", n)
	}
}
