package group

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/actors/group/consumer"
	"chronik/actors/group/grouptest"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// migrations is a group in which clients of both protocols come and go at random, with appends that fail or take their time,
// and coordinators that change.
type migrations struct {
	*rig
	rnd     *rand.Rand
	news    []*client
	olds    []string // classic member ids
	kinds   map[string]int
	serials int
}

func (w *migrations) step() {
	r := w.rig
	if r.held != nil && w.rnd.IntN(2) == 0 {
		r.decide([]kerror.Code{kerror.None, kerror.None, kerror.NotEnoughReplicas}[w.rnd.IntN(3)])
	}
	if r.m.classic.state == dead {
		r.m = r.replayed()
		r.m.restore(r.now)
	}
	r.holdAppends = r.held != nil || w.rnd.IntN(5) == 0
	switch n := w.rnd.IntN(20); {
	case n < 2:
		w.serials++
		w.news = append(w.news, &client{r: r, id: fmt.Sprint("new", w.serials), topics: []string{"t", "u"}[:1+w.rnd.IntN(2)]})
	case n < 8 && len(w.news) > 0:
		c := w.news[w.rnd.IntN(len(w.news))]
		token := r.ask(c.id, c.request())
		if a, ok := r.replies[token].(*kmsg.ConsumerGroupHeartbeatResponse); ok {
			c.take(a)
		}
	case n < 10 && len(w.news) > 0:
		i := w.rnd.IntN(len(w.news))
		req := w.news[i].request()
		req.MemberEpoch = consumer.Gone
		r.ask(w.news[i].id, req)
		w.news = append(w.news[:i:i], w.news[i+1:]...)
	case n < 12:
		if a, ok := r.replies[r.ask("c", joinRequest(int16(3+6*w.rnd.IntN(2)), ""))].(*kmsg.JoinGroupResponse); ok && a.MemberID != "" {
			w.olds = append(w.olds, a.MemberID)
		}
	case n < 14 && len(w.olds) > 0:
		r.ask("c", joinRequest(9, w.old()))
	case n == 14 && len(w.olds) > 0:
		id := w.old()
		r.ask("c", syncRequest(id, w.generation(id), id, string(assigned("t", 0, 1, 2, 3))))
	case n == 15 && len(w.olds) > 0:
		id := w.old()
		r.ask("c", heartbeatRequest(id, w.generation(id)))
	case n == 16 && len(w.olds) > 0:
		r.ask("c", leaveRequest(w.old()))
	case n == 17:
		r.ask("c", []kmsg.Request{deleteGroupRequest(), commitRequest("", -1, "t", 0, 5), fetchRequest("t"), staticJoin(9, "i", "")}[w.rnd.IntN(4)])
	case n == 18 && w.rnd.IntN(6) == 0 && r.held == nil:
		r.restart()
	default:
		r.wait([]time.Duration{time.Millisecond, time.Second, 5 * time.Second, 20 * time.Second}[w.rnd.IntN(4)])
	}
	w.kinds[r.m.kind().name()+" "+r.m.kind().status().state]++
}

func (w *migrations) old() string { return w.olds[len(w.olds)-1-w.rnd.IntN(min(3, len(w.olds)))] }

// generation is what the member would know.
func (w *migrations) generation(id string) int32 {
	if w.m.consumer.Group != nil {
		if m := w.m.consumer.Members[id]; m != nil {
			return m.Epoch
		}
	}
	return w.m.classic.generation
}

func (w *migrations) check() {
	m := w.m
	if m.consumer.Group != nil && (len(m.classic.members) > 0 || m.classic.stored != nil || m.classic.state != empty) {
		w.t.Fatalf("the group is of both kinds: %d classic members, %v", len(m.classic.members), m.classic.state)
	}
	if m.consumer.Group == nil {
		return
	}
	held := map[kafka.TopicID]map[int32]string{}
	for id, x := range m.consumer.Members {
		for t, ps := range x.Has() {
			if held[t] == nil {
				held[t] = map[int32]string{}
			}
			for _, p := range ps {
				if other := held[t][p]; other != "" {
					w.t.Fatalf("partition %d is %s's and %s's", p, other, id)
				}
				held[t][p] = id
			}
		}
	}
}

func TestRandomMigrations(t *testing.T) {
	suite.Require(t, suite.Integration)
	kinds := map[string]int{}
	for seed := range uint64(200) {
		r := newRig(t)
		w := &migrations{rig: r, rnd: rand.New(rand.NewPCG(seed, 3)), kinds: kinds}
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r.t = t
			for range 250 {
				w.step()
				w.check()
			}
			r.holdAppends = false
			if r.held != nil {
				r.decide(kerror.None)
			}
			if r.m.classic.state != dead {
				same(t, r.m, r.replayed())
			}
			// Nobody waits for ever.
			r.m.resign(kerror.NotCoordinator)
			r.collect()
			for token := uint64(1); token <= r.tokens; token++ {
				if r.replies[token] == nil {
					t.Fatalf("call %d was never answered", token)
				}
			}
		})
	}
	t.Log(kinds)
	for _, want := range []string{"classic Empty", "classic Stable", "classic PreparingRebalance", "consumer Stable", "consumer Reconciling", "consumer Assigning", "consumer Empty"} {
		if kinds[want] == 0 {
			t.Errorf("no history led to %s: %v", want, kinds)
		}
	}
}

// TestUpgradeOfAnOddAssignment: the leader of a classic group has assigned a partition that does not exist.
// When the group is upgraded to a consumer group, nobody gets that partition.
func TestUpgradeOfAnOddAssignment(t *testing.T) {
	r := newRig(t)
	id, join := r.newcomer()
	r.wait(2 * r.limits.initialDelay)
	generation := r.joined(join).Generation
	r.ask("c", syncRequest(id, generation, id, string(assigned("t", -1, 0, 1, 2, 3))))
	c := &client{r: r, id: "new", topics: []string{"t"}}
	if code := c.beat(); code != kerror.None {
		t.Fatal(code)
	}
	for _, m := range r.m.consumer.Members {
		if ps := r.m.consumer.Target[m.ID][grouptest.IDOf("t")]; len(ps) != 2 || ps[0] < 0 {
			t.Errorf("%s is to have %v", m.ID, ps)
		}
	}
}

// TestSuccessorOfAMemberThatLeaves: a static member leaves while its successor, which uses the classic
// protocol, is about to take its place.
func TestSuccessorOfAMemberThatLeaves(t *testing.T) {
	r := newRig(t)
	s := &client{r: r, id: "s", instance: str("i"), topics: []string{"t"}}
	settleConsumers(t, s)
	r.holdAppends = true
	leave := s.request()
	leave.MemberEpoch = consumer.Gone
	r.ask("s", leave)
	join := r.ask("c", staticJoin(9, "i", ""))
	r.holdAppends = false
	r.decide(kerror.None)
	r.wait(r.limits.initialDelay)
	r.joined(join)
	same(t, r.m, r.replayed())
}

// emptyConsumerGroup leaves a consumer group that nobody is in any more.
func (r *rig) emptyConsumerGroup(t *testing.T) {
	t.Helper()
	s := &client{r: r, id: "s", topics: []string{"t"}}
	settleConsumers(t, s)
	leave := s.request()
	leave.MemberEpoch = consumer.Gone
	r.ask("s", leave)
}

// TestBothProtocolsJoinAnEmptyGroup: a consumer has joined an empty consumer group, but this is not stored
// yet, when a member of the classic protocol joins. It joins as well, and does not have the group deleted.
func TestBothProtocolsJoinAnEmptyGroup(t *testing.T) {
	r := newRig(t)
	r.emptyConsumerGroup(t)
	r.holdAppends = true
	next := &client{r: r, id: "next", topics: []string{"t"}}
	first := r.ask("next", next.request())
	join := r.ask("c", joinRequest(3, ""))
	r.holdAppends = false
	r.decide(kerror.None)
	next.take(at[*kmsg.ConsumerGroupHeartbeatResponse](r, first))
	r.joined(join)
	if code := next.beat(); code != kerror.None || len(r.m.consumer.Members) != 2 {
		t.Fatal(code)
	}
	same(t, r.m, r.replayed())
}

// TestLateJoinOfAnEmptyConsumerGroup: a client whose JoinGroup has timed out does not become a member of
// the classic group that follows, which would wait for it.
func TestLateJoinOfAnEmptyConsumerGroup(t *testing.T) {
	r := newRig(t)
	r.emptyConsumerGroup(t)
	r.holdAppends = true
	join := r.ask("c", joinRequest(3, ""))
	r.wait(answerWithin)
	at[*kmsg.JoinGroupResponse](r, join)
	r.holdAppends = false
	r.decide(kerror.None)
	if len(r.m.classic.members) != 0 {
		t.Fatal("a member that nobody speaks for")
	}
}

// TestClassicMembersWaitForTheTarget: while the next target assignment is delayed, members of the classic
// protocol are not told to join again and again.
func TestClassicMembersWaitForTheTarget(t *testing.T) {
	r := newRig(t)
	r.limits.consumer.AssignmentInterval = 3 * time.Second
	n := &client{r: r, id: "new", topics: []string{"t"}}
	n.beat()
	old := at[*kmsg.JoinGroupResponse](r, r.ask("c", joinRequest(9, ""))).MemberID
	for i := range 2 {
		generation := r.joined(r.ask("c", joinRequest(9, old))).Generation
		s := at[*kmsg.SyncGroupResponse](r, r.ask("c", syncRequest(old, generation)))
		if code := r.heartbeatCode(old, generation); s.ErrorCode != 0 || code != kerror.None {
			t.Fatalf("join %d: %+v %v", i, s, code)
		}
		r.wait(3 * time.Second)
		if code, again := r.heartbeatCode(old, generation), i == 0; again != (code == kerror.RebalanceInProgress) {
			t.Fatalf("after join %d: %v", i, code)
		}
	}
}
