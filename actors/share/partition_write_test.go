package share

import (
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/stage"
	"chronik/actors/message"
	"chronik/actors/share/window"
	"chronik/protocol/kerror"
)

// TestLateAcknowledgement: a record is acknowledged after its lock has expired with the last allowed
// delivery, so that it is already archived. The member gets its response only once that is stored.
// Otherwise the next leader, which does not know of it, would deliver a record that was said to be
// accepted.
func TestLateAcknowledgement(t *testing.T) {
	s := stage.New(t, 1)
	p := newPartition(s.Node, actor.NewPID("here", "manager"), message.SharePart{}, 1)
	p.w = window.New(0, nil, 1)
	p.members["m"] = 1
	p.w.Acquire(0, []int64{0}, window.Take{Member: "m", Until: s.Now(), Records: 1, Locks: 1})
	s.Hand(p, &resume{})
	s.Pass(p, 0)
	write := stage.Sent[message.ShareCall](s)
	if write == nil || p.w.Start() != 1 {
		t.Fatalf("the lock ended, and the window begins at %d", p.w.Start())
	}
	s.Hand(p, &message.ShareAcknowledge{ReplyTo: message.ReplyTo{PID: s.Self(), Token: 7}, Member: "m", Batches: []message.ShareAck{{First: 0, Last: 0, Types: []int8{window.TypeAccept}}}})
	if r := stage.Sent[message.ShareAcknowledgeReply](s); r != nil {
		t.Fatalf("answered before it is stored: %+v", r)
	}
	fail := func(code kerror.Code) {
		s.Hand(p, &message.ShareReply{Answered: message.Answered{Token: write.Token}, Response: Refuse(write.Request, write.Key, code)})
	}
	fail(kerror.NotCoordinator)
	if write = stage.Sent[message.ShareCall](s); write == nil {
		t.Fatal("what was not stored is not written again for who waits")
	}
	fail(kerror.FencedLeaderEpoch)
	if r := stage.Sent[message.ShareAcknowledgeReply](s); r == nil || r.Token != 7 || r.Reason != kerror.NotLeaderOrFollower {
		t.Fatalf("another leader has taken over, and the answer is %+v", r)
	}
}

// TestStartIsWrittenAgain: the start offset of a group is stored before any record is acknowledged. If that
// fails, it is tried again: the next leader would otherwise begin at the end of the log and skip what
// arrived meanwhile.
func TestStartIsWrittenAgain(t *testing.T) {
	s := stage.New(t, 1)
	p := newPartition(s.Node, actor.NewPID("here", "manager"), message.SharePart{Log: 1}, 1)
	p.members["m"] = 1
	s.Hand(p, &actor.Started{})
	read := stage.Sent[message.ShareCall](s)
	s.Hand(p, &message.ShareReply{Answered: message.Answered{Token: read.Token}, Response: answer(read.Request, read.Key, &facts{start: uninitialized}, nil)})
	end := stage.Sent[message.ListOffsets](s)
	s.Hand(p, &message.ListOffsetsReply{Answered: message.Answered{Token: end.Token}, Offset: 100})
	write := stage.Sent[message.ShareCall](s)
	s.Hand(p, &message.ShareReply{Answered: message.Answered{Token: write.Token}, Response: Refuse(write.Request, write.Key, kerror.CoordinatorNotAvailable)})
	if p.armed.IsZero() || stage.Sent[message.ShareCall](s) != nil {
		t.Fatal("the start that was not stored is forgotten, or written again at once")
	}
	s.Pass(p, writeRetry)
	write = stage.Sent[message.ShareCall](s)
	if write == nil || write.Request.(*kmsg.WriteShareGroupStateRequest).Topics[0].Partitions[0].StartOffset != 100 {
		t.Fatalf("instead of the start: %+v", write)
	}
}

// TestAcknowledgeWhileCoordinatorMoves: while the share coordinator moves to another node, acknowledgements
// wait for it for a while. If they failed, accepted records would be delivered again.
func TestAcknowledgeWhileCoordinatorMoves(t *testing.T) {
	for name, comes := range map[string]bool{"comes back": true, "stays away": false} {
		t.Run(name, func(t *testing.T) {
			s := stage.New(t, 1)
			p := newPartition(s.Node, actor.NewPID("here", "manager"), message.SharePart{}, 1)
			p.w = window.New(0, nil, 5)
			p.members["m"] = 1
			p.w.Acquire(0, []int64{0}, window.Take{Member: "m", Until: s.Now().Add(time.Minute), Records: 1, Locks: 1})
			s.Hand(p, &message.ShareAcknowledge{ReplyTo: message.ReplyTo{PID: s.Self(), Token: 7}, Member: "m", Batches: []message.ShareAck{{First: 0, Last: 0, Types: []int8{window.TypeAccept}}}})
			answer := func(code kerror.Code) *message.ShareAcknowledgeReply {
				write := stage.Sent[message.ShareCall](s)
				if write == nil {
					t.Fatal("it is not written")
				}
				s.Hand(p, &message.ShareReply{Answered: message.Answered{Token: write.Token}, Response: Refuse(write.Request, write.Key, code)})
				return stage.Sent[message.ShareAcknowledgeReply](s)
			}
			for _, code := range []kerror.Code{kerror.NotCoordinator, kerror.CoordinatorNotAvailable, kerror.CoordinatorLoadInProgress} {
				if r := answer(code); r != nil {
					t.Fatalf("answered at once: %+v", r)
				}
				s.Pass(p, retryWait)
			}
			want := kerror.None
			if !comes {
				s.Passed, want = message.SharePatience, kerror.CoordinatorNotAvailable
			}
			if r := answer(want); r == nil || r.Token != 7 || r.Reason != want || p.w.Idle() != comes {
				t.Errorf("answered %+v", r)
			}
		})
	}
}
