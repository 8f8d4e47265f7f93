package group

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group/consumer"
	"chronik/protocol/kerror"
)

// TestMemberChangesItsProtocol: a member that joined with the classic protocol continues with the consumer
// protocol under the same id. It need no longer fetch its assignment with SyncGroup.
func TestMemberChangesItsProtocol(t *testing.T) {
	r := newRig(t)
	other := consumers(r, "a")[0]
	settleConsumers(t, other)
	join := joinRequest(9, "b")
	r.joined(r.ask("b", join))
	changed := &client{r: r, id: "b", topics: []string{"t"}}
	for range 20 {
		settleConsumers(t, other, changed)
		r.wait(10 * time.Second)
	}
	if changed.count() != 2 {
		t.Fatal(changed.owned)
	}
}

// TestStaticMemberGoesAwayWhileItRevokes: a static member that is away is kept for its session timeout,
// even if it had to give partitions back when it left.
func TestStaticMemberGoesAwayWhileItRevokes(t *testing.T) {
	r := newRig(t)
	a := &client{r: r, id: "a", instance: str("i"), topics: []string{"t"}}
	b := &client{r: r, id: "b", topics: []string{"t"}}
	settleConsumers(t, a)
	a.stubborn = true
	b.beat()
	a.beat()
	if r.m.consumer.Members["a"].State != consumer.Unrevoked {
		t.Fatal("nothing is to be given back")
	}
	away := a.request()
	away.MemberEpoch, away.Topics = consumer.Away, nil
	r.ask("a", away)
	for range 8 {
		r.wait(5 * time.Second)
		b.beat()
	}
	if r.m.consumer.Members["a"] == nil {
		t.Fatal("its place is gone")
	}
}

// TestRemovalThatCannotBeStored: a member that does not give its partitions back is removed soon after the
// log can be written again. Until then, the removal is not tried all the time.
func TestRemovalThatCannotBeStored(t *testing.T) {
	r := newRig(t)
	cs := consumers(r, "a", "b")
	settleConsumers(t, cs[0])
	cs[0].stubborn = true
	cs[1].beat()
	cs[0].beat()
	for r.m.consumer.deadlines.at("a", revokeTimer).Sub(r.now) > time.Second {
		r.wait(time.Second)
		cs[0].beat()
		cs[1].beat()
	}
	r.holdAppends = true
	r.wait(2 * time.Second)
	r.decide(kerror.NotEnoughReplicas)
	if r.held != nil {
		t.Fatal("the log was asked again at once")
	}
	r.holdAppends = false
	r.wait(2 * answerWithin)
	if r.m.consumer.Members["a"] != nil {
		t.Fatal("the member was not removed")
	}
}

// TestTimersAfterAConversionThatFails: the timers of a classic group stand still while it is being
// upgraded, and continue if that fails.
func TestTimersAfterAConversionThatFails(t *testing.T) {
	r := newRig(t)
	_, join := r.newcomer()
	r.holdAppends = true
	n := &client{r: r, id: "new", topics: []string{"t"}}
	r.ask("new", n.request())
	r.wait(2 * answerWithin)
	r.waiting(join)
	r.holdAppends = false
	r.decide(kerror.NotEnoughReplicas)
	r.wait(r.limits.initialDelay)
	r.joined(join)
}

// TestJoinBeforeTheNextTarget: a member of the classic protocol that was told to join again has done so
// even if that changes nothing yet, because the next target is delayed.
func TestJoinBeforeTheNextTarget(t *testing.T) {
	r := newRig(t)
	r.limits.consumer.AssignmentInterval = 30 * time.Second
	other := consumers(r, "a")[0]
	settleConsumers(t, other)
	join := joinRequest(9, "b")
	join.RebalanceTimeoutMillis = 10_000
	generation := r.joined(r.ask("b", join)).Generation
	for range 25 {
		r.wait(time.Second)
		other.beat()
		if code := r.heartbeatCode("b", generation); code == kerror.RebalanceInProgress {
			generation = r.joined(r.ask("b", join)).Generation
		} else if code != kerror.None {
			t.Fatal(code)
		}
		if s := at[*kmsg.SyncGroupResponse](r, r.ask("b", syncRequest("b", generation))); s.ErrorCode != 0 && kerror.Code(s.ErrorCode) != kerror.RebalanceInProgress {
			t.Fatal(kerror.Code(s.ErrorCode))
		}
	}
}

// TestDowngradeThatCannotBeStored: like TestRemovalThatCannotBeStored, but the removal would make the group
// a classic one.
func TestDowngradeThatCannotBeStored(t *testing.T) {
	r := newRig(t)
	a := consumers(r, "a")[0]
	settleConsumers(t, a)
	generation := r.joined(r.ask("b", joinRequest(9, "b"))).Generation
	r.ask("b", syncRequest("b", generation))
	a.stubborn = true
	for _ = a.beat(); r.m.consumer.deadlines.at("a", revokeTimer).Sub(r.now) > time.Second; _ = a.beat() {
		r.wait(time.Second)
		r.heartbeatCode("b", generation)
	}
	r.holdAppends = true
	r.wait(2 * time.Second)
	r.decide(kerror.NotEnoughReplicas)
	if r.held != nil {
		t.Fatal("the log was asked again at once")
	}
	r.holdAppends = false
	r.wait(answerWithin)
	if r.m.consumer.Group != nil {
		t.Fatal("the member was not removed")
	}
}

// TestSecondRevocation: a member that has to give more partitions back, in the same epoch, again has its
// whole rebalance timeout (30 s) for that.
func TestSecondRevocation(t *testing.T) {
	r := newRig(t)
	r.grow("t", 12)
	cs := consumers(r, "a", "b", "c")
	a, b, c := cs[0], cs[1], cs[2]
	settleConsumers(t, a)
	b.beat()
	a.stubborn = true
	a.beat()
	if r.m.consumer.Members["a"].State != consumer.Unrevoked {
		t.Fatal("nothing is to be given back")
	}
	r.wait(20 * time.Second)
	c.beat() // joins before a gives the first partitions back
	b.beat()
	a.owned = r.m.consumer.Members["a"].Assigned.Set()
	if code := a.beat(); code != kerror.None || r.m.consumer.Members["a"].State != consumer.Unrevoked {
		t.Fatalf("%v, and nothing more is to be given back", code)
	}
	r.wait(15 * time.Second)
	if code := a.beat(); code != kerror.None {
		t.Errorf("removed 15 s after it was told to give more back: %v", code)
	}
}

// TestHeartbeatsWhileTheLogStalls: members that send heartbeats stay, however long the group's log does not
// respond.
func TestHeartbeatsWhileTheLogStalls(t *testing.T) {
	r := newRig(t)
	cs := consumers(r, "a", "b")
	a, b := cs[0], cs[1]
	settleConsumers(t, a)
	r.holdAppends = true
	r.ask("b", b.request())
	for range 17 {
		r.wait(3 * time.Second)
		r.ask("a", a.request())
	}
	r.holdAppends = false
	r.decide(kerror.None)
	if r.m.consumer.Members["a"] == nil {
		t.Error("the member was removed")
	}
}
