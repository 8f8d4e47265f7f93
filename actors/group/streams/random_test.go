package streams

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/actors/group/grouptest"
)

// client is a member as it sees itself.
type client struct {
	epoch   int32
	owns    Target
	process string
}

// world is a group, its log, its topics, and what its members were told.
type world struct {
	t       *testing.T
	r       *rand.Rand
	g       *Group
	m       Memory
	topics  *grouptest.Topics
	log     []*Fact
	now     time.Time
	clients map[string]*client
	top     int32
	limits  Limits
	calm    bool // the noise has ended
}

func wireTopology() *kmsg.StreamsGroupHeartbeatRequestTopology {
	t := &kmsg.StreamsGroupHeartbeatRequestTopology{}
	r, c := kmsg.NewTopicInfo(), kmsg.NewTopicInfo()
	r.Topic, c.Topic = "r", "c"
	t.Subtopologies = []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
		{SubtopologyID: "0", SourceTopics: []string{"t"}, RepartitionSinkTopics: []string{"r"}},
		{SubtopologyID: "1", RepartitionSourceTopics: []kmsg.TopicInfo{r}, StateChangelogTopics: []kmsg.TopicInfo{c}},
	}
	return t
}

// store appends what was decided; now and then it cannot be.
func (w *world) store(d *Draft) bool {
	if len(d.Facts) > 0 && !w.calm && w.r.IntN(12) == 0 {
		return false
	}
	for _, f := range d.Facts {
		key, value := f.Encode("g")
		_, again, err := Decode(key, value)
		if err != nil {
			w.t.Fatalf("%+v: %v", f, err)
		}
		w.g.Apply(again)
		w.log = append(w.log, again)
	}
	d.Stored()
	return true
}

func (w *world) draft() *Draft { return NewDraft(w.g, &w.m, w.topics, w.limits, w.now) }

// beat sends a heartbeat; the answer may be lost, and what has to be given back may take a while.
func (w *world) beat(id string) {
	c := w.clients[id]
	if c == nil {
		c = &client{process: fmt.Sprint("p", w.r.IntN(4))}
		w.clients[id] = c
	}
	req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	req.Group, req.MemberID, req.MemberEpoch = "g", id, c.epoch
	if c.epoch == 0 {
		c.owns = *newTarget()
		req.RebalanceTimeoutMillis, req.Topology, req.ProcessID = 1000, wireTopology(), &c.process
	}
	req.ActiveTasks, req.StandbyTasks, req.WarmupTasks = TaskIDs(c.owns.Active), TaskIDs(c.owns.Standby), TaskIDs(c.owns.Warmup)
	if id < "m3" { // static members, which restart now and then
		req.InstanceID = &id
		if m := w.g.Members[id]; m != nil && m.Epoch != away && (c.epoch == 0 || !w.calm && w.r.IntN(8) == 0) {
			req.MemberEpoch, c.epoch = away, 0
			d := w.draft()
			if _, err := d.Leave(req); err != nil {
				w.t.Fatal(err)
			}
			w.store(d)
			return
		}
	}
	d := w.draft()
	a, err := d.Heartbeat(req, Client{ID: "c", Host: "/h"})
	if err != nil {
		c.epoch = 0
		return
	}
	for _, x := range d.Missing() {
		if w.calm || w.r.IntN(2) == 0 {
			w.topics.Sizes[x.Name] = int(x.Partitions)
			w.topics.Changes++
		}
	}
	if !w.store(d) || !w.calm && w.r.IntN(8) == 0 {
		return
	}
	if c.epoch = a.MemberEpoch; a.ActiveTasks != nil {
		c.owns = Target{tasksOf(a.ActiveTasks), tasksOf(a.StandbyTasks), tasksOf(a.WarmupTasks)}
	}
}

func (w *world) check() {
	active, process := map[Task]string{}, map[Task]map[string]string{}
	for _, id := range w.g.IDs() {
		m := w.g.Members[id]
		if m.Epoch > w.g.TargetEpoch || w.g.TargetEpoch > w.g.Epoch {
			w.t.Fatalf("epochs: member %s %d, target %d, group %d", id, m.Epoch, w.g.TargetEpoch, w.g.Epoch)
		}
		for _, h := range []*Holding{&m.Assigned, &m.Revoking} {
			for _, x := range h.Active.Tasks().all() {
				if active[x] != "" {
					w.t.Fatalf("%s and %s both have %v", active[x], id, x)
				}
				active[x] = id
			}
			for _, x := range slices.Concat(h.Active.Tasks().all(), h.Standby.all()) {
				if process[x] == nil {
					process[x] = map[string]string{}
				}
				if other, ok := process[x][m.Process]; ok && (other != id || h == &m.Assigned) {
					w.t.Fatalf("%s and %s of process %s both have something of %v", other, id, m.Process, x)
				}
				process[x][m.Process] = id
			}
		}
	}
	if w.g.Epoch < w.top {
		w.t.Fatalf("the group's epoch went from %d to %d", w.top, w.g.Epoch)
	}
	w.top = w.g.Epoch
	if w.g.Topology != nil && len(w.g.Target) > 0 && w.g.Validated == w.g.Topology.Epoch && w.g.TargetEpoch == w.g.Epoch {
		checkTarget(w.t, w.g, &Configured{Tasks: map[string]int32{"0": 4, "1": 4}}, w.limits.Standbys)
	}
}

// TestRandomHistories: whatever members do and whatever is lost, no task is active twice, epochs rise, and
// replaying the log gives the same group. When the faults end, the target is complete, and every member has
// what it says.
func TestRandomHistories(t *testing.T) {
	suite.Require(t, suite.Integration)
	for seed := range uint64(40) {
		w := &world{t: t, r: rand.New(rand.NewPCG(seed, 3)), g: NewGroup(), topics: &grouptest.Topics{Sizes: map[string]int{"t": 4}}, now: time.UnixMilli(1_700_000_000_000),
			clients: map[string]*client{}, limits: Limits{MaxSize: 8, AssignmentInterval: 200 * time.Millisecond, Standbys: int(seed % 3)}}
		if seed%2 == 0 {
			w.limits.InitialDelay = time.Second
		}
		for range 250 {
			w.now = w.now.Add(time.Duration(w.r.IntN(150)) * time.Millisecond)
			id := fmt.Sprint("m", w.r.IntN(7))
			switch n := w.r.IntN(25); {
			case n == 0 && w.g.Members[id] != nil:
				d := w.draft()
				d.Expel("gone", id)
				if w.store(d) {
					delete(w.clients, id)
				}
			case n == 1: // a new coordinator
				w.m = Memory{}
			case n == 2:
				d := w.draft()
				d.Begin()
				w.store(d)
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
		w.calm = true
		for range 30 {
			for _, id := range slices.Sorted(maps.Keys(w.clients)) {
				w.now = w.now.Add(300 * time.Millisecond)
				w.beat(id)
				w.check()
			}
			for id := range w.g.Members {
				if w.clients[id] == nil {
					t.Fatalf("seed %d: %s is in the group and nobody", seed, id)
				}
			}
		}
		if len(w.g.Members) > 0 && w.g.StateName() != StateStable {
			for id, m := range w.g.Members {
				t.Logf("%s: %+v, target %+v, it has %+v", id, m.Current, w.g.Target[id], w.clients[id])
			}
			t.Fatalf("seed %d: the group is %s: %+v", seed, w.g.StateName(), w.g)
		}
		for id, m := range w.g.Members {
			target := w.g.Target[id]
			if !m.Assigned.Active.Tasks().equal(target.Active) || !m.Assigned.Standby.equal(target.Standby) {
				t.Fatalf("seed %d: %s has %+v and should have %+v", seed, id, m.Assigned, target)
			}
			if owns := w.clients[id].owns; !owns.equal(target) {
				t.Fatalf("seed %d: %s thinks it has %+v and should have %+v", seed, id, owns, target)
			}
		}
		checkTarget(t, w.g, w.m.configured, w.limits.Standbys)
	}
}
