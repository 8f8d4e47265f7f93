package consumer

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/actors/group/grouptest"
	"chronik/protocol/kafka"
)

// member is a client: what it believes that it owns is what the world sees.
type member struct {
	id    string
	inst  *string
	epoch int32
	owns  Held
	names []string
	lost  bool // the last answer: it tells all again, and is told all
}

// world is a group, its clients and its log. Answers and facts may be lost.
type world struct {
	t       *testing.T
	r       *rand.Rand
	g       *Group
	memory  Memory
	topics  *grouptest.Topics
	log     []*Fact
	now     time.Time
	members []*member
	next    int
	epoch   int32
	limits  Limits
	calm    bool // nothing is lost any more, and nobody changes its mind
}

// odds says yes once in n times, while there is noise.
func (w *world) odds(n int) bool { return !w.calm && w.r.IntN(n) == 0 }

func (w *world) fail(format string, args ...any) { w.t.Fatalf(format, args...) }

func (w *world) draft() *Draft {
	return NewDraft(w.g, &w.memory, w.topics, w.limits, w.now, func() string { w.next++; return fmt.Sprint("m", w.next) })
}

// store appends a decision's facts, unless the append fails; through the bytes that are stored.
func (w *world) store(d *Draft) bool {
	if len(d.Facts) > 0 && w.odds(12) {
		return false
	}
	for _, f := range d.Facts {
		key, value := f.Encode("g")
		_, again, err := Decode(key, value)
		if err != nil {
			w.fail("%+v: %v", f, err)
		}
		w.g.Apply(again)
		w.log = append(w.log, again)
	}
	d.Stored()
	return true
}

func (w *world) join() {
	w.next++
	m := &member{id: fmt.Sprint("c", w.next), owns: Held{}}
	if w.r.IntN(4) == 0 {
		inst := []string{"i", "j"}[w.r.IntN(2)]
		m.inst = &inst
	}
	w.members = append(w.members, m)
	w.beat(m)
}

func (w *world) beat(m *member) {
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Version, req.Group, req.MemberID, req.MemberEpoch, req.InstanceID = 1, "g", m.id, m.epoch, m.inst
	req.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	if m.epoch == 0 {
		m.owns = Held{}
		req.RebalanceTimeoutMillis = 1000
		m.names = [][]string{{"t"}, {"t", "u"}, {"u"}, {"none"}}[w.r.IntN(4)]
		if req.SubscribedTopicNames = m.names; w.odds(6) {
			pattern := []string{".", "[tu]"}[w.r.IntN(2)]
			req.SubscribedTopicRegex = &pattern
		}
		if w.r.IntN(4) == 0 {
			req.ServerAssignor = &Assignors[w.r.IntN(2)]
		}
	} else if m.lost {
		req.RebalanceTimeoutMillis, req.SubscribedTopicNames = 1000, m.names
	} else if w.odds(20) {
		m.names = [][]string{{"t"}, {"u"}, {"t", "u"}}[w.r.IntN(3)]
		req.SubscribedTopicNames = m.names
	}
	for t, ps := range m.owns.Set() {
		x := kmsg.NewConsumerGroupHeartbeatRequestTopic()
		x.TopicID, x.Partitions = t, ps
		req.Topics = append(req.Topics, x)
	}
	if !m.lost && m.epoch != 0 && w.odds(5) {
		req.Topics = nil
	}
	d := w.draft()
	a, err := d.Heartbeat(req, Client{"c", "/h"})
	if err != nil { // fenced, or its place is taken
		m.epoch, m.owns = 0, Held{}
		if m.inst != nil {
			w.forget(m)
		}
		return
	}
	if m.lost = !w.store(d) || w.odds(8); m.lost {
		return
	}
	if a.MemberEpoch < m.epoch {
		w.fail("the epoch of %s went from %d to %d", m.id, m.epoch, a.MemberEpoch)
	}
	m.epoch = a.MemberEpoch
	if a.Assignment != nil {
		m.owns = Held{}
		for _, t := range a.Assignment.Topics {
			for _, p := range t.Partitions {
				m.owns.put(t.TopicID, p, 0)
			}
		}
	}
}

func (w *world) forget(m *member) {
	w.members = slices.DeleteFunc(w.members, func(x *member) bool { return x == m })
}

func (w *world) leave(m *member) {
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Version, req.Group, req.MemberID, req.MemberEpoch, req.InstanceID = 1, "g", m.id, Gone, m.inst
	if m.inst != nil && w.r.IntN(2) == 0 {
		req.MemberEpoch = Away
	}
	m.owns = Held{} // before it says so
	w.forget(m)
	if d := w.draft(); m.epoch != 0 {
		if _, err := d.Leave(req); err == nil {
			w.store(d)
		}
	}
}

// expire removes a member that the coordinator has not heard of; the client learns of it, and stops, before that.
func (w *world) expire() {
	ids := w.g.IDs()
	if len(ids) == 0 {
		return
	}
	id := ids[w.r.IntN(len(ids))]
	for _, m := range w.members {
		if m.id == id {
			m.owns, m.epoch = Held{}, 0
		}
	}
	d := w.draft()
	d.Expel("it is gone", id)
	w.store(d)
}

func (w *world) check() {
	held := map[kafka.TopicID]map[int32]string{}
	claim := func(who string, s Set) {
		for t, ps := range s {
			if held[t] == nil {
				held[t] = map[int32]string{}
			}
			for _, p := range ps {
				if other := held[t][p]; other != "" {
					w.fail("partition %d is %s's and %s's", p, other, who)
				}
				held[t][p] = who
			}
		}
	}
	for _, m := range w.members {
		claim(m.id, m.owns.Set())
	}
	clear(held)
	for _, id := range w.g.IDs() {
		m := w.g.Members[id]
		claim(id, m.Has())
		if m.Epoch > w.g.TargetEpoch || w.g.TargetEpoch > w.g.Epoch {
			w.fail("epochs: member %d, target %d, group %d", m.Epoch, w.g.TargetEpoch, w.g.Epoch)
		}
	}
	clear(held)
	for id, s := range w.g.Target {
		claim(id, s)
	}
	if w.g.Epoch < w.epoch {
		w.fail("the group's epoch went from %d to %d", w.epoch, w.g.Epoch)
	}
	w.epoch = w.g.Epoch
}

func text(g *Group) (s string) {
	for _, f := range g.All() {
		k, v := f.Encode("g")
		s += fmt.Sprintf("%x %x\n", k, v)
	}
	return s
}

// replay is what somebody who reads the log knows; compacted: when only the last record of a key is left.
func (w *world) replay(compacted bool) *Group {
	last := map[string]int{}
	for i, f := range w.log {
		k, _ := f.Encode("g")
		last[string(k)] = i
	}
	g := NewGroup()
	for i, f := range w.log {
		if k, _ := f.Encode("g"); !compacted || last[string(k)] == i {
			g.Apply(f)
		}
	}
	return g
}

// TestRandomHistories: whatever members do and whatever is lost, a partition belongs to one member, epochs
// rise, and replaying the log gives the same group. When the faults end, all partitions are evenly
// assigned.
func TestRandomHistories(t *testing.T) {
	suite.Require(t, suite.Integration)
	for seed := range uint64(150) {
		w := &world{t: t, r: rand.New(rand.NewPCG(seed, 2)), g: NewGroup(), topics: &grouptest.Topics{Sizes: map[string]int{"t": 5, "u": 3}, Changes: 1},
			now: time.UnixMilli(1_700_000_000_000), limits: Limits{MaxSize: 8, Assignor: Uniform, AssignmentInterval: time.Second}}
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w.t = t
			for range 250 {
				w.now = w.now.Add(time.Duration(w.r.IntN(700)) * time.Millisecond)
				switch n := w.r.IntN(40); {
				case n < 3 || len(w.members) == 0:
					w.join()
				case n == 3:
					w.leave(w.members[w.r.IntN(len(w.members))])
				case n == 4:
					w.expire()
				case n == 5:
					name := []string{"t", "u", "v"}[w.r.IntN(3)]
					w.topics = w.topics.With(name, w.topics.Sizes[name]+1)
				default:
					w.beat(w.members[w.r.IntN(len(w.members))])
				}
				w.check()
			}
			for _, compacted := range []bool{false, true} {
				if a, b := text(w.g), text(w.replay(compacted)); a != b {
					t.Fatalf("replay (compacted: %v):\n%s\n%s", compacted, a, b)
				}
			}
			w.settle()
		})
	}
}

// settle lets the group come to rest.
func (w *world) settle() {
	w.calm = true
	for range 60 {
		w.now = w.now.Add(2 * time.Second)
		for _, id := range w.g.IDs() { // those who are away, or whom nobody plays any more
			if !slices.ContainsFunc(w.members, func(m *member) bool { return m.id == id }) {
				d := w.draft()
				d.Expel("it is gone", id)
				w.store(d)
			}
		}
		for _, m := range slices.Clone(w.members) {
			w.beat(m)
			w.check()
		}
	}
	want := 0
	for _, name := range w.g.Subscribed() {
		want += w.topics.Sizes[name]
	}
	got := 0
	for _, id := range w.g.IDs() {
		m := w.g.Members[id]
		if i := slices.IndexFunc(w.members, func(x *member) bool { return x.id == id }); i < 0 || w.members[i].epoch != m.Epoch {
			w.fail("nobody plays %s: %+v", id, m)
		}
		for _, ps := range m.Assigned {
			got += len(ps)
		}
	}
	if got != want {
		for _, id := range w.g.IDs() {
			w.t.Logf("%s %+v target %v client %+v", id, w.g.Members[id].Current, w.g.Target[id], w.members[slices.IndexFunc(w.members, func(x *member) bool { return x.id == id })])
		}
		w.fail("%d of %d partitions are assigned; %s", got, want, w.g.State())
	}
}
