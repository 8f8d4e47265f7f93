package ask

import (
	"fmt"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/env"
	"chronik/actors/message"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
)

// NoDeadline disables the timeout. Use it only for a local actor that always replies, or whose termination also stops the
// caller.
const NoDeadline time.Duration = -1

// The errors of a request that got no reply.
var (
	ErrTimeout = extension.Errorf(kerror.RequestTimedOut, "the request timed out")
	ErrNoActor = extension.Errorf(kerror.BrokerNotAvailable, "the replica or service is not running on this node; try again")
)

// firstToken separates a Box's tokens from the lower ones that its actor allocates itself on the produce and fetch paths.
const firstToken = 1 << 62

// Box tracks the pending requests and timers of an actor, or of one Scope of it. Only that actor may use it, except for
// Post.
type Box struct {
	*table
	closed bool
}

// table is the state that a Box shares with its scopes.
type table struct {
	clock    env.Clock
	metadata func() *actor.PID
	ctx      actor.Context
	root     *actor.RootContext // root and self are set once, so other goroutines may read them
	self     *actor.PID
	token    uint64
	open     map[uint64]entry
}

type entry struct {
	owner *Box
	stop  func() // nil without a deadline
	timer bool
	done  func(message.Reply, error)
}

// expired and posted are what a Box sends to its own actor.
type (
	expired struct {
		token uint64
		err   error
	}
	posted struct {
		owner *Box
		run   func()
	}
)

// New returns a Box, which can be used from its first Receive on. Actors get theirs from Node.NewBox.
func New(clock env.Clock, metadata func() *actor.PID) *Box {
	return &Box{table: &table{clock: clock, metadata: metadata, token: firstToken}}
}

// Scope returns a Box for a part of the actor that may end early. Close and Abort apply to one scope alone.
func (b *Box) Scope() *Box { return &Box{table: b.table} }

// Receive handles the current message if it is for the Box or one of its scopes, and reports whether it was.
func (b *Box) Receive(ctx actor.Context) bool {
	b.ctx = ctx
	if b.self == nil {
		b.root, b.self = ctx.ActorSystem().Root, ctx.Self()
	}
	switch m := ctx.Message().(type) {
	case *expired:
		b.finish(m.token, nil, m.err)
	case *posted:
		if !m.owner.closed {
			m.run()
		}
	case message.Reply:
		if m.ReplyToken() <= firstToken {
			return false
		}
		b.finish(m.ReplyToken(), m, nil)
	default:
		return false
	}
	return true
}

// Context returns the actor's context, for callbacks that send or spawn.
func (b *Box) Context() actor.Context { return b.ctx }

// For sends the request that build returns, and calls done with the reply, ErrTimeout, or ErrNoActor if to is nil.
func For[Q any, R message.Reply](b *Box, to *actor.PID, timeout time.Duration, build func(message.ReplyTo) Q,
	done func(R, error)) Handle {
	typed := func(reply message.Reply, err error) {
		r, ok := reply.(R)
		if err == nil && !ok {
			panic(fmt.Sprintf("BUG: got %T as the reply, want %T", reply, r))
		}
		done(r, err)
	}
	if to == nil {
		return b.add(entry{done: typed}, 0, ErrNoActor)
	}
	h := b.add(entry{done: typed}, timeout, ErrTimeout)
	if h.Pending() {
		b.ctx.Send(to, build(message.ReplyTo{PID: b.self, Token: h.token}))
	}
	return h
}

// After calls f once d has passed.
func (b *Box) After(d time.Duration, f func()) Handle {
	return b.add(entry{timer: true, done: func(message.Reply, error) { f() }}, max(d, 0), nil)
}

// Every calls f after each interval, until Close.
func (b *Box) Every(interval time.Duration, f func()) {
	b.After(interval, func() {
		b.Every(interval, f)
		f()
	})
}

// Post schedules f to run inside the actor. Any goroutine may call Post.
func (b *Box) Post(f func()) { b.root.Send(b.self, &posted{b, f}) }

// Abort fails the pending requests with err, oldest first. It does not affect timers, or requests that the callbacks make.
func (b *Box) Abort(err error) {
	for _, token := range b.owned() {
		if !b.open[token].timer {
			b.finish(token, nil, err)
		}
	}
}

// Close cancels all requests and timers. Later ones are ignored: nothing is sent, and no callback runs.
func (b *Box) Close() {
	b.closed = true
	for _, token := range b.owned() {
		b.take(token)
	}
}

// Closed reports whether Close was called.
func (b *Box) Closed() bool { return b.closed }

// Len returns the number of open requests and timers of the whole actor.
func (b *Box) Len() int { return len(b.open) }

func (b *Box) owned() []uint64 {
	var tokens []uint64
	for token, e := range b.open {
		if e.owner == b {
			tokens = append(tokens, token)
		}
	}
	slices.Sort(tokens)
	return tokens
}

// add registers an entry, which gets err after the timeout.
func (b *Box) add(e entry, timeout time.Duration, err error) Handle {
	if b.self == nil {
		panic("BUG: a Box is used before its first Receive")
	}
	if b.closed {
		return Handle{}
	}
	b.token++
	e.owner = b
	if timeout != NoDeadline {
		m := &expired{b.token, err}
		e.stop = b.clock.After(max(timeout, 0), func() { b.root.Send(b.self, m) })
	}
	if b.open == nil {
		b.open = map[uint64]entry{}
	}
	b.open[b.token] = e
	return Handle{b.table, b.token}
}

func (t *table) take(token uint64) (entry, bool) {
	e, ok := t.open[token]
	delete(t.open, token)
	if e.stop != nil {
		e.stop()
	}
	return e, ok
}

func (t *table) finish(token uint64, reply message.Reply, err error) {
	if e, ok := t.take(token); ok {
		e.done(reply, err)
	}
}

// Handle refers to a request or a timer. The zero value is not pending.
type Handle struct {
	table *table
	token uint64
}

// Pending reports whether the callback is still to run. It is false inside the callback.
func (h Handle) Pending() bool {
	if h.table == nil {
		return false
	}
	_, ok := h.table.open[h.token]
	return ok
}

// Cancel keeps the callback from running. A request that was sent may still take effect.
func (h Handle) Cancel() {
	if h.table != nil {
		h.table.take(h.token)
	}
}
