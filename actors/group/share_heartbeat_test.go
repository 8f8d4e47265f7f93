package group

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group/share"
	"chronik/protocol/kerror"
)

// TestSharerThatIsNoMember: a client asks to join a share group, which cannot be stored, and is not heard
// of again. When a session timeout has passed, there is no member to remove, whether or not the group has
// others.
func TestSharerThatIsNoMember(t *testing.T) {
	r := newRig(t)
	r.limits.share = share.Limits{MaxSize: 10, Session: 45 * time.Second, InitializeRetry: time.Minute}
	join := func(id string) (*kmsg.ShareGroupHeartbeatResponse, kerror.Code) {
		req := kmsg.NewPtrShareGroupHeartbeatRequest()
		req.Version, req.GroupID, req.MemberID, req.SubscribedTopicNames = 1, "g", id, []string{"t"}
		a := at[*kmsg.ShareGroupHeartbeatResponse](r, r.ask(id, req))
		return a, kerror.Code(a.ErrorCode)
	}
	lost := func(id string) {
		t.Helper()
		r.fails = kerror.NotEnoughReplicas
		if _, code := join(id); code == kerror.None {
			t.Fatalf("%s joined", id)
		}
		r.fails = kerror.None
	}
	lost("first")
	r.wait(time.Minute)
	if a, code := join("a"); code != kerror.None {
		t.Fatalf("%+v", a)
	}
	r.wait(30 * time.Second)
	lost("second")
	r.wait(time.Minute)
	if r.m.share.Group != nil && len(r.m.share.Members) > 0 {
		t.Errorf("after more than a session's time there are %v", r.m.share.IDs())
	}
}

// TestSharersWhileTheLogStalls: see TestHeartbeatsWhileTheLogStalls.
func TestSharersWhileTheLogStalls(t *testing.T) {
	r := newRig(t)
	r.limits.share = share.Limits{MaxSize: 10, Session: 45 * time.Second, InitializeRetry: time.Minute}
	req := kmsg.NewPtrShareGroupHeartbeatRequest()
	req.Version, req.GroupID, req.MemberID, req.SubscribedTopicNames = 1, "g", "a", []string{"t"}
	req.MemberEpoch = at[*kmsg.ShareGroupHeartbeatResponse](r, r.ask("a", req)).MemberEpoch
	r.holdAppends = true
	other := *req
	other.MemberID, other.MemberEpoch = "b", 0
	r.ask("b", &other)
	for range 17 {
		r.wait(3 * time.Second)
		r.ask("a", req)
	}
	r.holdAppends = false
	r.decide(kerror.None)
	if r.m.share.Members["a"] == nil {
		t.Error("the member was removed")
	}
}
