package group

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/message"
	"chronik/protocol/kerror"
)

func (r *rig) askCopy(pass message.OffsetCopy, offset int64, metadata *string) uint64 {
	req := commitRequest("", -1, "t", 0, offset)
	req.Topics[0].Partitions[0].Metadata = metadata
	r.tokens++
	r.m.handle(r.now, &call{GroupCall: message.GroupCall{ReplyTo: message.ReplyTo{Token: r.tokens}, Request: req, Copy: &pass}})
	r.collect()
	return r.tokens
}

func (r *rig) expectCopy(token uint64, code kerror.Code, offset int64) {
	r.t.Helper()
	got := kerror.Code(at[*kmsg.OffsetCommitResponse](r, token).Topics[0].Partitions[0].ErrorCode)
	if got != code || r.offset("t", 0) != offset {
		r.t.Errorf("%v at offset %d, want %v at %d", got, r.offset("t", 0), code, offset)
	}
}

func TestCopiedOffsetsFollowTheSource(t *testing.T) {
	r, pass, exact := newRig(t), message.OffsetCopy{Term: 2, Began: 5}, new("")
	r.expectCopy(r.askCopy(pass, 10, exact), kerror.None, 10)
	r.restart()
	r.expectCopy(r.askCopy(pass, 7, exact), kerror.None, 7)
	r.expectCopy(r.askCopy(pass, 7, exact), kerror.None, 7)
	r.expectCopy(r.askCopy(pass, 3, nil), kerror.None, 7)
	r.expectCopy(r.askCopy(message.OffsetCopy{Term: 2, Began: 4}, 1, exact), kerror.StaleControllerEpoch, 7)
	r.expectCopy(r.askCopy(message.OffsetCopy{Term: 1, Began: 9}, 1, exact), kerror.StaleControllerEpoch, 7)
	if len(r.log) != 2 {
		t.Errorf("%d records for two changes", len(r.log))
	}
}

func TestCopiesStopAfterACommit(t *testing.T) {
	r := newRig(t)
	pass := message.OffsetCopy{}
	exact := new("")
	r.holdAppends = true
	r.askCopy(pass, 10, exact)
	r.ask("c", commitRequest("", -1, "t", 0, 20))
	queued := r.askCopy(pass, 11, exact)
	r.holdAppends = false
	r.collect()
	r.expectCopy(queued, kerror.NonEmptyGroup, 20)
	r.restart()
	r.expectCopy(r.askCopy(pass, 30, exact), message.GroupBehind, 20)

	pass.Reversed = true
	r.expectCopy(r.askCopy(pass, 15, exact), kerror.None, 20)
	r.expectCopy(r.askCopy(pass, 30, exact), kerror.None, 30)
}

func TestCopiesPauseForAMember(t *testing.T) {
	r, reversed, exact := newRig(t), message.OffsetCopy{Reversed: true}, new("")
	r.askCopy(message.OffsetCopy{}, 10, exact)
	ids, _ := r.stableGroup(1)
	r.expectCopy(r.askCopy(reversed, 10, exact), kerror.NonEmptyGroup, 10)
	r.expectCopy(r.askCopy(reversed, 11, exact), message.GroupBehind, 10)
	r.ask("c", leaveRequest(ids...))
	r.restart()
	r.expectCopy(r.askCopy(message.OffsetCopy{}, 11, exact), kerror.None, 11)
	for range 4 { // refreshed copies outlast the retention of the empty group
		r.askCopy(reversed, 12, exact)
		r.wait(r.limits.retention / 2)
		if got := r.offset("t", 0); got != 12 {
			t.Fatal("offset", got)
		}
	}
}
