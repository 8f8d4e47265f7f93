package rig

import (
	"time"

	"github.com/asynkron/protoactor-go/actor"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"chronik/actors/message"
	"chronik/actors/peerlink"
	"chronik/wal"
)

// stand stands in for the broker actor and the mirror manager.
type stand struct{ m *Machine }

// Receive records what the broker would act upon.
func (s *stand) Receive(ctx actor.Context) {
	switch x := ctx.Message().(type) {
	case *message.LeadershipChanged:
		s.m.Leaders[x.Group] = x
		l := x.Leadership
		s.m.Actors.View.SetLeader(x.Group, &l)
	case *message.DiskState:
		s.m.Full = x.Full
		for _, pid := range s.m.pids {
			ctx.Send(pid, x)
		}
	case *message.MirrorLeads:
		s.m.MirrorLeads = x
	case *message.ForwardBatch:
		s.m.Forwarded = append(s.m.Forwarded, x)
	case *message.FindSourceEpochEnd:
		x.Local.EndOffset = max(x.Local.EndOffset, s.m.SourceEnd)
		x.Send(ctx, &x.Local)
	case *message.ImagePublished:
		s.m.Published++
	case *message.ReplicaRests:
		s.m.rests[x.Group] = s.m.Actors.Env.Clock.Monotonic() + x.For
	case *message.ReplicaWakes:
		delete(s.m.rests, x.Group)
	}
}

// link carries messages to one other node.
type link struct {
	from, to *Machine
	last     time.Duration // when the newest message arrives; later ones must not overtake it
	calls    *peerlink.Exchange
}

// callFrame is a frame of a call, and linkDown the end of a connection.
type (
	callFrame []byte
	linkDown  struct{}
)

func newLink(from, to *Machine) *link {
	l := &link{from: from, to: to}
	l.calls = peerlink.NewExchange(from.Actors, uint64(from.Life())<<40, func(frame []byte) {
		l.carry(frame, callFrame(frame), func(m *Machine) *actor.PID { return m.links[from.Replica] })
	})
	return l
}

// Receive sends a copy of the message.
func (l *link) Receive(ctx actor.Context) {
	switch x := ctx.Message().(type) {
	case *message.RaftMessage:
		to := func(m *Machine) *actor.PID { return m.group(x.Group) }
		l.carry(x, &message.RaftMessage{Group: x.Group, Msg: proto.Clone(x.Msg).(*pb.Message)}, to)
	case *message.SegmentRequest:
		y := *x
		y.From = l.from.Replica
		l.carry(x, &y, func(m *Machine) *actor.PID { return m.group(x.Group) })
	case *message.SegmentChunk:
		y := *x
		l.carry(x, &y, func(m *Machine) *actor.PID { return m.group(x.Group) })
	case *message.ForwardMetaReply:
		y := *x
		l.carry(x, &y, func(m *Machine) *actor.PID { return m.Actors.Metadata() })
	case callFrame:
		if err := l.calls.Deliver(ctx, l.to.Replica, x[1], x[2:]); err != nil {
			panic("BUG: " + err.Error())
		}
	case linkDown:
		l.calls.Disconnect(ctx)
	default:
		l.calls.Receive(ctx, &peerlink.Hello{})
	}
}

func (m *Machine) group(g wal.GroupID) *actor.PID {
	if g == wal.MetaGroup {
		return m.Actors.Metadata()
	}
	return m.Actors.View.Replica(g)
}

func (l *link) carry(original, sent any, to func(*Machine) *actor.PID) {
	r := l.from.rig
	if !l.to.Alive() || r.Drop != nil && r.Drop(l.from.ID, l.to.ID, original) {
		return
	}
	life := l.to.Life()
	at := r.Now + r.MinDelay
	if spread := r.MaxDelay - r.MinDelay; spread > 0 {
		at += time.Duration(r.Rand.Int64N(int64(spread)))
	}
	l.last = max(l.last, at)
	r.After(l.last-r.Now, func() {
		if l.to.Alive() && l.to.Life() == life && !r.cut[[2]int{l.from.ID, l.to.ID}] {
			l.to.Send(to(l.to), sent)
		}
	})
}

// asker receives the replies to requests of Ask, and keeps them by token.
type asker struct {
	pid     *actor.PID
	answers map[uint64]any
	next    uint64
	seen    func(any)
}

// Receive records a reply.
func (a *asker) Receive(ctx actor.Context) {
	if x, ok := ctx.Message().(message.Reply); ok {
		a.answers[x.ReplyToken()] = x
		if a.seen != nil {
			a.seen(x)
		}
	}
}

// Asked is a request that was sent by Ask.
type Asked[T any] struct {
	m     *Machine
	life  uint64
	token uint64
	asker *asker
}

// Ask sends a request to an actor of a node. question builds it, given the address for the reply.
func Ask[T any](m *Machine, pid *actor.PID, question func(message.ReplyTo) any) *Asked[T] {
	m.asker.next++
	a := &Asked[T]{m, m.Life(), m.asker.next, m.asker}
	m.Send(pid, question(message.ReplyTo{PID: m.asker.pid, Token: a.token}))
	return a
}

// Answer returns the reply, or nil while there is none.
func (a *Asked[T]) Answer() *T {
	x, _ := a.asker.answers[a.token].(*T)
	return x
}

// Lost reports whether no reply can come any more, because the life in which it was requested has ended.
func (a *Asked[T]) Lost() bool { return a.Answer() == nil && (a.m.Life() != a.life || !a.m.Alive()) }

// Wait runs the cluster until the reply is there. It returns nil if none comes within 30 seconds.
func (a *Asked[T]) Wait() *T { return a.Within(30 * time.Second) }

// Within is Wait with a time limit.
func (a *Asked[T]) Within(limit time.Duration) *T {
	a.m.rig.RunUntil(limit, func() bool { return a.Answer() != nil || a.Lost() })
	return a.Answer()
}

// OnAnswer sets a function to call with every reply that arrives at this node during its present life.
func (m *Machine) OnAnswer(f func(any)) { m.asker.seen = f }

// Token returns the token of the request, which its reply has too.
func (a *Asked[T]) Token() uint64 { return a.token }

// ReplyTo returns the address to which the reply is sent.
func (a *Asked[T]) ReplyTo() message.ReplyTo {
	return message.ReplyTo{PID: a.asker.pid, Token: a.token}
}
