package segmentio

import (
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/message"
	"chronik/wal/segment"
)

const (
	// freeAfter is how long a removed segment stays whole, so that reads under way can finish.
	freeAfter = 5 * time.Second
	// freeEvery is the pause between the pieces of segment.Leaving: that makes 200 MB per second.
	freeEvery = 10 * time.Millisecond
	// hurryAfter is how long the freer keeps to that rate. Then it goes as fast as the device frees space.
	hurryAfter = 10 * time.Second
	// scarce is the free space on the disk, in bytes, below which whole files are deleted without a pause.
	// The fastest disks tested do not fill that much within freeAfter.
	scarce = 2 << 30
)

// freer is the actor that deletes the files of removed segments. It does so slowly, because commits of the
// log wait while a device frees much space at once. The next start finds what is left.
type freer struct {
	node    *actors.Node
	leaving *segment.Leaving
	busy    bool
	whole   bool          // delete the next file at once, not in pieces
	ripe    time.Duration // when the files found last may be deleted in pieces
	warned  bool
	closed  bool
}

type (
	// segmentsLeft reports that segments were removed.
	segmentsLeft struct{}
	// freeOn makes the freer continue.
	freeOn struct{}
)

func newFreer(node *actors.Node, l *segment.Leaving) func() actor.Actor {
	return func() actor.Actor { return &freer{node: node, leaving: l} }
}

// Receive dispatches messages to their methods.
func (f *freer) Receive(ctx actor.Context) {
	if f.closed {
		return
	}
	switch m := ctx.Message().(type) {
	case *actor.Started, *segmentsLeft:
		if !f.busy {
			f.look(ctx)
		}
	case *freeOn:
		f.free(ctx)
	case *message.Shutdown:
		f.closed = true
		m.Send(ctx, &message.ShutdownReply{Answered: message.Answered{Token: m.Token}})
	}
}

// look begins with what has been removed so far. What is removed later waits for its own freeAfter.
func (f *freer) look(ctx actor.Context) {
	if f.busy = f.leaving.Look(); f.busy {
		f.ripe = f.node.Env.Clock.Monotonic() + freeAfter
		f.next(ctx, 0)
	}
}

// next continues after a piece that took some time.
func (f *freer) next(ctx actor.Context, took time.Duration) {
	room, err := f.node.Env.FS.Free(f.node.DataDir)
	f.whole = err == nil && room < scarce
	rest := freeEvery
	if now := f.node.Env.Clock.Monotonic(); now-f.ripe >= hurryAfter {
		rest = min(rest, f.node.Background.Rest(now, took))
	}
	if f.leaving.Behind() {
		rest = 0
	} else if !f.whole {
		rest = max(rest, f.ripe-f.node.Env.Clock.Monotonic())
	}
	answerLater(ctx, f.node, rest, ctx.Self(), &freeOn{})
}

func (f *freer) free(ctx actor.Context) {
	began := f.node.Env.Clock.Monotonic()
	more, err := f.leaving.Free(f.whole)
	if err != nil && !f.warned {
		f.warned = true
		f.node.Env.Log.Warn("cannot delete segment file; will retry at the next start", "error", err)
	}
	if more {
		f.next(ctx, f.node.Env.Clock.Monotonic()-began)
	} else {
		f.look(ctx)
	}
}

// free tells the freer if segments were removed.
func (w *Writer) free(ctx actor.Context) {
	if w.segments.TakeLeft() {
		ctx.Send(w.freer, &segmentsLeft{})
	}
}
