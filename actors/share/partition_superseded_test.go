package share

import (
	"testing"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/actortest/stage"
	"chronik/actors/message"
	"chronik/actors/share/window"
)

// A fetch of an old session that went on watching the log would be woken, and get nothing, until its deadline.
func TestOldSessionIsToldThatItIsSuperseded(t *testing.T) {
	for session, want := range map[uint64]bool{1: true, 2: false} {
		s := stage.New(t, 1)
		p := newPartition(s.Node, actor.NewPID("here", "manager"), message.SharePart{Log: 1}, 1)
		p.w, p.members["m"] = window.New(0, nil, 5), 2
		p.reading = &reading{ask: &message.ShareAcquire{ReplyTo: message.ReplyTo{PID: s.Self()}, Member: "m", Session: session}}
		p.give(s, nil)
		if r := stage.Sent[message.ShareAcquireReply](s); r == nil || r.Superseded != want {
			t.Errorf("session %d: %+v", session, r)
		}
	}
}
