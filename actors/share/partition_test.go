package share

import (
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/actortest/stage"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/share/window"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal/segment"
)

// TestNobodyIsTurnedAway: a share-partition that has ended for lack of readers returns the messages that
// were still on their way to it, after it has reported its end. The manager then passes them to a new one,
// so that members are not told that this node does not lead the partition. A member's release is returned,
// too, since it must follow the member's earlier requests: otherwise the new share-partition would lock
// records for a member that has left.
func TestNobodyIsTurnedAway(t *testing.T) {
	sys := actor.NewActorSystem()
	defer sys.Shutdown()
	told := make(chan any, 8)
	manager := sys.Root.Spawn(actor.PropsFromFunc(func(c actor.Context) {
		switch m := c.Message().(type) {
		case *partGone, *message.ShareAcquire, *message.ShareWatch, *message.ShareAcknowledge, *message.ShareRelease, *message.ShareAcquireReply, *message.ShareWatchReply, *message.ShareAcknowledgeReply:
			told <- m
		}
	}))
	p := newPartition(stage.New(t, 1).Node, manager, message.SharePart{}, 1)
	p.w = window.New(0, nil, 5)
	pid := sys.Root.Spawn(actor.PropsFromFunc(func(c actor.Context) {
		if _, ok := c.Message().(actor.SystemMessage); !ok {
			p.Receive(c)
		}
	}))
	to := message.ReplyTo{PID: manager, Token: 1}
	sent := []any{&message.ShareAcquire{ReplyTo: to, Member: "m"}, &message.ShareWatch{ReplyTo: to}, &message.ShareAcknowledge{ReplyTo: to}, &message.ShareRelease{ReplyTo: to, Member: "m"}}
	sys.Root.Send(pid, &message.ShareRelease{ReplyTo: to, Member: "the last"})
	for _, m := range sent {
		sys.Root.Send(pid, m)
	}
	if m, ok := (<-told).(*message.ShareAcknowledgeReply); !ok || m.Reason != 0 {
		t.Fatalf("the release was answered with %#v", m)
	}
	if m, ok := (<-told).(*partGone); !ok {
		t.Fatalf("instead of partGone: %#v", m)
	}
	for _, m := range sent {
		if got := <-told; got != m {
			t.Errorf("%T came back as %#v", m, got)
		}
	}
}

// TestNoStateForNobody: if a share-partition has no state, because its topic was deleted or its group does
// not exist, it asks for the state as long as it has a member. It ends when the last one leaves, or is
// connected but no longer reads.
func TestNoStateForNobody(t *testing.T) {
	for name, leaves := range map[string]bool{"leaves": true, "is silent": false} {
		t.Run(name, func(t *testing.T) {
			s := stage.New(t, 1)
			s.Node.Config = func() *config.Broker {
				b := &config.Broker{}
				b.Groups.Defaults.Share.SessionTimeout = time.Minute
				return b
			}
			p := newPartition(s.Node, actor.NewPID("here", "manager"), message.SharePart{}, 1)
			s.Hand(p, &actor.Started{})
			read := stage.Sent[message.ShareCall](s)
			s.Hand(p, &message.ShareAcquire{ReplyTo: message.ReplyTo{PID: s.Self(), Token: 7}, Member: "m"})
			p.early = nil // it was answered when its patience ended
			refuse := func() {
				s.Hand(p, &message.ShareReply{Answered: message.Answered{Token: read.Token}, Response: Refuse(read.Request, read.Key, kerror.InvalidRequest)})
				s.Pass(p, retryWait)
			}
			refuse()
			if read = stage.Sent[message.ShareCall](s); read == nil {
				t.Fatal("a member is there, and the state is not asked for again")
			}
			if leaves {
				s.Hand(p, &message.ShareRelease{ReplyTo: message.ReplyTo{PID: s.Self(), Token: 8}, Member: "m"})
			} else {
				s.Passed = time.Minute
			}
			refuse()
			if stage.Sent[partGone](s) == nil || !p.idle {
				t.Error("nobody is there, and the share-partition goes on")
			}
		})
	}
}

// TestNothingYoungEnough: a group reads only what is committed and is to begin at a point in time, but
// there is no record that young. It begins with the first record that is not committed yet, not after it.
func TestNothingYoungEnough(t *testing.T) {
	s := stage.New(t, 1)
	s.Node.View.Publish(&cluster.Image{GroupConfigs: map[string]map[string]string{"g": {"share.auto.offset.reset": "by_duration:PT1M", "share.isolation.level": "read_committed"}}})
	p := newPartition(s.Node, actor.NewPID("here", "manager"), message.SharePart{ShareKey: message.ShareKey{Group: "g"}, Log: 1}, 1)
	s.Hand(p, &actor.Started{})
	read := stage.Sent[message.ShareCall](s)
	s.Hand(p, &message.ShareReply{Answered: message.Answered{Token: read.Token}, Response: answer(read.Request, read.Key, &facts{start: uninitialized}, nil)})
	young := stage.Sent[message.ListOffsets](s)
	if young == nil || young.Timestamp < 0 || !young.ReadCommitted {
		t.Fatalf("looks for young records with %+v", young)
	}
	s.Hand(p, &message.ListOffsetsReply{Answered: message.Answered{Token: young.Token}, Offset: kafka.NoOffset})
	if end := stage.Sent[message.ListOffsets](s); end == nil || end.Timestamp != -1 || !end.ReadCommitted {
		t.Errorf("looks for the end with %+v", end)
	}
}

// TestHoleBeforeTransaction: compaction has left a gap between a group's position and an open transaction.
// Members that wait for records are not woken again and again, whether or not the group had these offsets
// before.
func TestHoleBeforeTransaction(t *testing.T) {
	for name, had := range map[string]bool{"new": false, "given back": true} {
		t.Run(name, func(t *testing.T) {
			s := stage.New(t, 1)
			s.Node.View.Publish(&cluster.Image{GroupConfigs: map[string]map[string]string{"g": {"share.isolation.level": "read_committed"}}})
			s.Node.Config = func() *config.Broker { b := &config.Broker{}; b.Groups.Defaults.Share.Locks = 10; return b }
			p := newPartition(s.Node, actor.NewPID("here", "manager"), message.SharePart{ShareKey: message.ShareKey{Group: "g"}, Log: 1}, 1)
			p.w = window.New(5, nil, 5)
			if had {
				p.w = window.New(5, []window.Batch{{First: 5, Last: 6, Deliveries: 1}}, 5)
			}
			to := message.ReplyTo{PID: s.Self(), Token: 7}
			s.Hand(p, &message.ShareAcquire{ReplyTo: to, Member: "m", MaxBytes: 1, MaxRecords: 1})
			s.Hand(p, &message.FetchReply{Answered: message.Answered{Token: stage.Sent[message.Fetch](s).Token}, Cold: &segment.ColdRange{}})
			s.Hand(p, &message.ColdRead{Answered: message.Answered{Token: stage.Sent[message.ReadCold](s).Token}})
			if r := stage.Sent[message.ShareAcquireReply](s); r == nil || len(r.Acquired) > 0 {
				t.Fatalf("acquired %+v", r)
			}
			told := func() bool {
				for _, m := range s.Mail {
					if f, ok := m.(*message.Fetch); ok {
						s.Hand(p, &message.FetchReply{Answered: message.Answered{Token: f.Token}, Cold: &segment.ColdRange{}})
					}
				}
				return stage.Sent[message.ShareWatchReply](s) != nil
			}
			s.Hand(p, &message.ShareWatch{ReplyTo: to, Wait: time.Minute})
			if told() {
				t.Fatal("told at once that there may be something, where nothing was just now")
			}
			s.Pass(p, holeWait)
			if !told() {
				t.Error("never told that there may be something by now")
			}
		})
	}
}

// TestOldSession: a member lost its connection, came back on another one and acquired records. It keeps
// them when the broker notices the end of the old connection only after that.
func TestOldSession(t *testing.T) {
	s := stage.New(t, 1)
	p := newPartition(s.Node, actor.NewPID("here", "manager"), message.SharePart{Log: 1}, 1)
	p.w = window.New(0, nil, 5)
	to := message.ReplyTo{PID: s.Self(), Token: 7}
	p.members["another"] = 1
	for session := range uint64(2) {
		s.Hand(p, &message.ShareAcquire{ReplyTo: to, Member: "m", Session: session + 1, MaxBytes: 1, MaxRecords: 1})
	}
	p.w.Acquire(0, []int64{0}, window.Take{Member: "m", Until: s.Now().Add(time.Minute), Records: 1, Locks: 1})
	s.Hand(p, &message.ShareRelease{Member: "m", Session: 1})
	if p.w.Idle() {
		t.Fatal("the end of the old session frees what was acquired in the next")
	}
	s.Hand(p, &message.ShareRelease{Member: "m", Session: 2})
	if !p.w.Idle() {
		t.Error("the end of the session frees nothing")
	}
}
