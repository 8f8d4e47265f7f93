package remoteio

import (
	"maps"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/ask"
	"chronik/actors/node/background"
)

// While the scheduler of background work delays responses, readers take turns. They wait in AwaitRemote, where a
// fetch holds no memory yet. A turn answers all requests of one connection, so that a fetch gets all its partitions.
// A connection keeps its place between fetches, because some fetches wait only briefly, or not at all.
const (
	// turnLength is how long a reader has for its reads before the pause that they cause is looked up.
	turnLength = time.Millisecond
	// A reader without a waiting request may claim its turn within claimWithin. The turn then lasts for claimedFor,
	// since the requests of one fetch arrive one by one.
	claimWithin = 5 * time.Second
	claimedFor  = 10 * time.Millisecond
)

// nextTurn is a placeholder for waiter.on: the request waits for its turn, and needs no retry at each tick.
var nextTurn = &entry{state: loading}

// turns identifies readers by the ids of their actors.
type turns struct {
	queue   []string // at most maxWaiters
	queued  map[string]bool
	granted map[string]time.Duration // when each turn ends
	timer   ask.Handle
}

func newTurns() turns {
	return turns{queued: map[string]bool{}, granted: map[string]time.Duration{}}
}

// admit lets a reader have cached data if responses are not delayed, or if it has a turn. Otherwise it queues the
// reader and returns false.
func (r *Reader) admit(ctx actor.Context, reader string) bool {
	t := &r.turns
	if end := t.granted[reader]; r.now < end {
		t.granted[reader] = min(end, r.now+claimedFor)
		return true
	}
	pause := r.node.Pace(background.RemoteSend, 0)
	if pause <= 0 {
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
	maps.DeleteFunc(t.granted, func(_ string, end time.Duration) bool { return end <= r.now })
	if len(t.queue) == 0 {
		return
	}
	reader := t.queue[0]
	t.queue = t.queue[1:]
	delete(t.queued, reader)
	t.granted[reader] = r.now + claimWithin
	waiting := len(r.waiters)
	r.retry(ctx, func(w *waiter) bool { return w.on == nextTurn && w.from.GetId() == reader })
	if len(r.waiters) < waiting { // it has used its turn
		delete(t.granted, reader)
	}
	t.timer = r.box.After(turnLength, func() {
		t.timer = r.box.After(r.node.Pace(background.RemoteSend, 0), func() { r.giveTurn(ctx) })
	})
}
