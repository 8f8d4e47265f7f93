package remoteio

import (
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/ask"
	"chronik/actors/node/background"
)

// While the scheduler of background work delays responses, readers take turns. They wait in AwaitRemote, where a
// fetch holds no memory yet. A turn answers all requests of one connection, so that a fetch gets all its partitions.

// turnLength is how long a reader has for its reads before the pause that they cause is looked up.
const turnLength = time.Millisecond

// nextTurn is what a request waits on if only the pace delays it. Like a download, it needs no retry at each tick.
var nextTurn = &entry{state: loading}

type turns struct {
	holder *actor.PID // whose requests are being answered
	timer  ask.Handle
}

// awaitsTurn reports whether a reader has to wait although the cache has its data, and then makes sure that a turn comes.
func (r *Reader) awaitsTurn(ctx actor.Context, reader *actor.PID) bool {
	if r.turns.holder != nil && r.turns.holder.Equal(reader) {
		return false
	}
	pause := r.node.Pace(background.RemoteSend, 0)
	if pause > 0 && !r.turns.timer.Pending() {
		r.turns.timer = r.box.After(pause, func() { r.giveTurn(ctx) })
	}
	return pause > 0
}

// giveTurn answers the reader that has waited longest, and plans the next turn.
func (r *Reader) giveTurn(ctx actor.Context) {
	i := slices.IndexFunc(r.waiters, func(w *waiter) bool { return w.on == nextTurn })
	if i < 0 {
		return
	}
	r.turns.holder = r.waiters[i].from
	r.retry(ctx, func(w *waiter) bool { return w.on == nextTurn && w.from.Equal(r.turns.holder) })
	r.turns.holder = nil
	r.turns.timer = r.box.After(turnLength, func() {
		r.turns.timer = r.box.After(r.node.Pace(background.RemoteSend, 0), func() { r.giveTurn(ctx) })
	})
}
