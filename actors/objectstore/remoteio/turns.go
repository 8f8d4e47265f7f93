package remoteio

import (
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/ask"
	"chronik/actors/node/background"
)

// While the scheduler of background work delays responses, readers take turns. They wait in AwaitRemote, where a
// fetch holds no memory yet. A turn answers each AwaitRemote of one connection, and ReadRemote needs no turn, so a
// fetch gets all its partitions. A connection keeps its place in the queue, and then its turn, until it reads. Some
// fetches wait only briefly, or not at all, and the next one may come much later.
const (
	// turnGap is the time that a reader gets for its reads, before the delay until the next turn is computed.
	turnGap = time.Millisecond
	// maxUnusedTurns bounds the turns of readers that have gone away. At that number, all unused turns are dropped.
	maxUnusedTurns = 10_000
)

// nextTurn is a placeholder for waiter.on: the request waits for its turn, and needs no retry at each tick.
var nextTurn = &entry{state: loading}

// turns is the queue of readers, which are identified by their actor ids.
type turns struct {
	queue   []string // beyond maxWaiters, readers are not queued
	queued  map[string]bool
	granted map[string]bool // readers whose turn is unused
	timer   ask.Handle
}

func newTurns() turns {
	return turns{queued: map[string]bool{}, granted: map[string]bool{}}
}

// end is called when a reader has received records.
func (t *turns) end(reader string) { delete(t.granted, reader) }

// admit lets a reader have cached data if responses are not delayed, or if it has a turn. Otherwise it queues the
// reader and returns false.
func (r *Reader) admit(ctx actor.Context, reader string) bool {
	t := &r.turns
	pause := r.node.Pace(background.RemoteSend, 0)
	if pause <= 0 || t.granted[reader] {
		return true
	}
	if !t.queued[reader] && len(t.queue) < maxWaiters {
		t.queued[reader] = true
		t.queue = append(t.queue, reader)
	}
	if !t.timer.Pending() {
		t.timer = r.box.After(pause, func() { r.giveTurn(ctx) })
	}
	return false
}

// giveTurn grants a turn to the reader that has waited longest, and plans the next turn.
func (r *Reader) giveTurn(ctx actor.Context) {
	t := &r.turns
	if len(t.queue) == 0 {
		return
	}
	if len(t.granted) >= maxUnusedTurns {
		clear(t.granted)
	}
	reader := t.queue[0]
	t.queue = t.queue[1:]
	delete(t.queued, reader)
	t.granted[reader] = true
	r.retry(ctx, func(w *waiter) bool { return w.on == nextTurn && w.from.GetId() == reader })
	t.timer = r.box.After(turnGap, func() {
		t.timer = r.box.After(r.node.Pace(background.RemoteSend, 0), func() { r.giveTurn(ctx) })
	})
}
