package group

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group/consumer"
	"chronik/protocol/kerror"
)

// staticGroup makes a stable group of static members "a", which leads, and "b".
func (r *rig) staticGroup() (a, b string) {
	r.t.Helper()
	joinA, joinB := r.ask("c", staticJoin(9, "a", "")), r.ask("c", staticJoin(9, "b", ""))
	r.wait(2 * r.limits.initialDelay)
	a, b = r.joined(joinA).MemberID, r.joined(joinB).MemberID
	r.ask("c", syncRequest(b, 1))
	r.ask("c", syncRequest(a, 1, a, "0", b, "1"))
	r.inState(stable)
	return a, b
}

func TestStaticMemberReturnsWithoutRebalance(t *testing.T) {
	r := newRig(t)
	a, b := r.staticGroup()
	// A follower returns: same generation, same assignment, the old incarnation is fenced.
	j := r.joined(r.ask("c", staticJoin(9, "b", "")))
	if j.Generation != 1 || j.MemberID == b || j.LeaderID != a || j.SkipAssignment || len(j.Members) != 0 {
		t.Fatalf("%+v", j)
	}
	r.inState(stable)
	if s := at[*kmsg.SyncGroupResponse](r, r.ask("c", syncRequest(j.MemberID, 1))); string(s.MemberAssignment) != "1" {
		t.Fatalf("%+v", s)
	}
	hb := heartbeatRequest(b, 1)
	hb.InstanceID = str("b")
	if h := at[*kmsg.HeartbeatResponse](r, r.ask("c", hb)); kerror.Code(h.ErrorCode) != kerror.FencedInstanceID {
		t.Fatalf("%+v", h)
	}
	if code := r.heartbeatCode(b, 1); code != kerror.UnknownMemberID {
		t.Fatal(code)
	}
	// The leader returns: from version 9 on it learns the members and is told to skip the assignment.
	j = r.joined(r.ask("c", staticJoin(9, "a", "")))
	if j.LeaderID != j.MemberID || !j.SkipAssignment || len(j.Members) != 2 {
		t.Fatalf("%+v", j)
	}
	// Before, it must not find its own id as the leader's.
	before := j.MemberID
	j = r.joined(r.ask("c", staticJoin(8, "a", "")))
	if j.LeaderID != before || j.MemberID == before || len(j.Members) != 0 {
		t.Fatalf("%+v", j)
	}
	r.inState(stable)
	r.restart()
	r.inState(stable)
	if m := r.m.classic.byID[j.MemberID]; m == nil || r.m.classic.leader != j.MemberID {
		t.Fatal("the new member id was not stored")
	}
}

func TestStaticMemberReturnsWithAnotherProtocol(t *testing.T) {
	r := newRig(t)
	r.limits.initialDelay = 0
	join := r.ask("c", staticJoin(9, "a", "", "range", "sticky"))
	a := r.joined(join).MemberID
	r.ask("c", syncRequest(a, 1, a, "x"))
	r.inState(stable)
	join = r.ask("c", staticJoin(9, "a", "", "sticky"))
	if j := r.joined(join); j.Generation != 2 || *j.Protocol != "sticky" {
		t.Fatalf("%+v", j)
	}
}

func TestStaticMemberReturnsWithOtherTopics(t *testing.T) {
	owning := kmsg.ConsumerMemberMetadata{Version: 1, Topics: []string{"t", "t"}, UserData: []byte("x"),
		OwnedPartitions: []kmsg.ConsumerMemberMetadataOwnedPartition{{Topic: "t", Partitions: []int32{1}}}}
	for name, c := range map[string]struct {
		metadata []byte
		want     state
	}{
		"one more":        {subscription("u", "t"), preparing},
		"another":         {subscription("u"), preparing},
		"only other data": {owning.AppendTo(nil), stable},
		"unparsable":      {[]byte("?"), stable},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			a, _ := r.staticGroup()
			req := staticJoin(9, "b", "")
			req.Protocols[0].Metadata = c.metadata
			join := r.ask("c", req)
			r.inState(c.want)
			if c.want == preparing {
				r.ask("c", staticJoin(9, "a", a))
				if j := r.joined(join); j.Generation != 2 {
					t.Errorf("%+v", j)
				}
			}
		})
	}
}

func TestStaticMemberReturnsDuringRebalance(t *testing.T) {
	r := newRig(t)
	a, b := r.staticGroup()
	joinA := r.ask("c", staticJoin(9, "a", a))
	parked := r.ask("c", staticJoin(9, "b", b))
	r.joined(joinA)
	r.inState(completing)
	sync := r.ask("c", func() *kmsg.SyncGroupRequest { s := syncRequest(b, 2); s.InstanceID = str("b"); return s }())
	// In CompletingRebalance the leader may be assigning to the old id: everybody starts again.
	again := r.ask("c", staticJoin(9, "b", ""))
	r.joined(parked)
	if s := at[*kmsg.SyncGroupResponse](r, sync); kerror.Code(s.ErrorCode) != kerror.FencedInstanceID {
		t.Fatalf("%+v", s)
	}
	r.waiting(again)
	r.inState(preparing)
	// In PreparingRebalance the newest incarnation takes the place; the one before is fenced.
	newest := r.ask("c", staticJoin(9, "b", ""))
	if j := at[*kmsg.JoinGroupResponse](r, again); kerror.Code(j.ErrorCode) != kerror.FencedInstanceID {
		t.Fatalf("%+v", j)
	}
	joinA = r.ask("c", staticJoin(9, "a", a))
	if r.joined(newest).Generation != 3 || r.joined(joinA).Generation != 3 || len(r.m.classic.members) != 2 {
		t.Fatalf("%+v", r.joined(newest))
	}
}

// TestStaticMemberThatIsAwayIsKept: a static member that does not join a rebalance stays until its session
// ends, but another member becomes the leader at once.
func TestStaticMemberThatIsAwayIsKept(t *testing.T) {
	r := newRig(t)
	_, b := r.staticGroup()
	late := staticJoin(9, "b", b)
	late.Protocols[0].Metadata = subscription("t", "u")
	late.SessionTimeoutMillis = 300_000
	join := r.ask("c", late)
	for range 6 {
		r.wait(9 * time.Second)
		hb := heartbeatRequest(r.m.classic.static["a"], 1)
		hb.InstanceID = str("a")
		r.ask("c", hb)
	}
	r.wait(6 * time.Second)
	if j := r.joined(join); j.LeaderID != b || len(j.Members) != 2 {
		t.Fatalf("%+v", j)
	}
}

func TestReplacementThatCannotBeStoredIsTakenBack(t *testing.T) {
	r := newRig(t)
	_, b := r.staticGroup()
	r.fails = kerror.NotEnoughReplicas
	j := at[*kmsg.JoinGroupResponse](r, r.ask("c", staticJoin(9, "b", "")))
	if kerror.Code(j.ErrorCode) != kerror.CoordinatorNotAvailable {
		t.Fatalf("%+v", j)
	}
	hb := heartbeatRequest(b, 1)
	hb.InstanceID = str("b")
	if h := at[*kmsg.HeartbeatResponse](r, r.ask("c", hb)); h.ErrorCode != 0 {
		t.Fatalf("%+v", h)
	}
}

func TestAdminRemovesStaticMember(t *testing.T) {
	r := newRig(t)
	_, b := r.staticGroup()
	req := leaveRequest()
	for _, instance := range []string{"a", "nobody"} {
		m := kmsg.NewLeaveGroupRequestMember()
		m.InstanceID = str(instance)
		req.Members = append(req.Members, m)
	}
	wrong := kmsg.NewLeaveGroupRequestMember()
	wrong.MemberID, wrong.InstanceID = "old-b", str("b")
	req.Members = append(req.Members, wrong)
	l := at[*kmsg.LeaveGroupResponse](r, r.ask("admin", req))
	want := []kerror.Code{kerror.None, kerror.UnknownMemberID, kerror.FencedInstanceID}
	for i, m := range l.Members {
		if kerror.Code(m.ErrorCode) != want[i] {
			t.Errorf("member %d: %v, want %v", i, kerror.Code(m.ErrorCode), want[i])
		}
	}
	r.inState(preparing)
	if len(r.m.classic.members) != 1 || r.m.classic.members[0].id != b {
		t.Fatal("the wrong member was removed")
	}
}

func TestUnknownAndFencedStaticJoin(t *testing.T) {
	r := newRig(t)
	r.staticGroup()
	if j := at[*kmsg.JoinGroupResponse](r, r.ask("c", staticJoin(9, "c", "stranger"))); kerror.Code(j.ErrorCode) != kerror.UnknownMemberID {
		t.Errorf("%+v", j)
	}
	if j := at[*kmsg.JoinGroupResponse](r, r.ask("c", staticJoin(9, "a", "stranger"))); kerror.Code(j.ErrorCode) != kerror.FencedInstanceID {
		t.Errorf("%+v", j)
	}
}

// TestStaticMemberLeavesALargeGroup: a static member returns to the classic protocol, which all others use.
// There are more than a classic group may have, so that the group stays as it is, and so do they.
func TestStaticMemberLeavesALargeGroup(t *testing.T) {
	r := newRig(t)
	r.limits.consumer.ClassicMaxSize = 1
	settleConsumers(t, &client{r: r, id: "a", instance: str("i"), topics: []string{"t"}})
	others := map[string]int32{}
	for _, id := range []string{"b", "c"} {
		others[id] = r.joined(r.ask(id, joinRequest(9, id))).Generation
	}
	r.ask("a", staticJoin(9, "i", ""))
	for id, g := range others {
		if code := r.heartbeatCode(id, g); code != kerror.None && code != kerror.RebalanceInProgress {
			t.Errorf("%s lost its place: %v", id, code)
		}
	}
}

// TestStaticMemberReturnsToAFullGroup: it takes its own place (KAFKA-20601).
func TestStaticMemberReturnsToAFullGroup(t *testing.T) {
	r := newRig(t)
	r.limits.consumer.MaxSize, r.limits.consumer.Downgrade = 1, false
	member := func(id, instance string) *client {
		return &client{r: r, id: id, instance: &instance, topics: []string{"t"}}
	}
	old := member("a", "i")
	settleConsumers(t, old)
	old.epoch = consumer.Away
	old.beat()
	if code := member("b", "other").beat(); code != kerror.GroupMaxSizeReached {
		t.Errorf("another instance: %v", code)
	}
	settleConsumers(t, member("c", "i"))
	r.joined(r.ask("d", staticJoin(9, "i", "")))

	r = newRig(t)
	r.limits.maxSize = 1
	first := r.ask("a", staticJoin(9, "i", ""))
	r.wait(2 * r.limits.initialDelay)
	joined := r.joined(first)
	r.ask("a", syncRequest(joined.MemberID, joined.Generation))
	r.inState(stable)
	r.joined(r.ask("b", staticJoin(9, "i", "")))
}
