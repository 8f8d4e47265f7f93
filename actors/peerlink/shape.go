package peerlink

import (
	"time"

	"github.com/asynkron/protoactor-go/actor"
)

// Shape is what an injected fault does to a link. The zero Shape does nothing.
type Shape struct{ To, From Way }

// Way is what it does in one direction.
type Way struct {
	Drop  bool
	Delay time.Duration
}

// cut reports whether no connection is possible, since that needs both directions.
func (s Shape) cut() bool { return s.To.Drop || s.From.Drop }

// late holds the delayed frames, in order.
type late struct {
	out []lateOut
	in  []lateIn
}

type lateOut struct {
	due   time.Duration
	parts [][]byte
	done  func()
}

type lateIn struct {
	due   time.Duration
	frame *Frame
}

// isCut reports whether a fault separates this node from its peer.
func (l *Link) isCut() bool { return l.o.Shape != nil && l.o.Shape(l.o.Peer).cut() }

// shapesIn reports whether a fault drops or delays frames from the peer. Then only frames that get through
// show that the peer is alive.
func (l *Link) shapesIn() bool { return l.o.Shape != nil && l.o.Shape(l.o.Peer).From != Way{} }

// shapeOut drops or delays a frame if a fault says so, and reports whether it did.
func (l *Link) shapeOut(parts [][]byte, done func()) bool {
	w := l.o.Shape(l.o.Peer).To
	switch {
	case w.Drop:
		done()
	case w.Delay > 0:
		l.late.out = append(l.late.out, lateOut{l.now() + w.Delay, parts, done})
		l.wakeIn(w.Delay)
	default:
		l.releaseOut(true) // delayed frames go first
		return false
	}
	return true
}

// shapeIn does the same for a received frame.
func (l *Link) shapeIn(ctx actor.Context, f *Frame) bool {
	w := l.o.Shape(l.o.Peer).From
	switch {
	case w.Drop:
		f.Done()
	case w.Delay > 0:
		l.late.in = append(l.late.in, lateIn{l.now() + w.Delay, f})
		l.wakeIn(w.Delay)
	default:
		l.releaseIn(ctx, true)
		return false
	}
	return true
}

func (l *Link) wakeIn(d time.Duration) {
	l.box.After(d, func() {
		l.releaseOut(false)
		l.releaseIn(l.box.Context(), false)
	})
}

func (l *Link) releaseOut(all bool) {
	for len(l.late.out) > 0 && (all || l.late.out[0].due <= l.now()) {
		x := l.late.out[0]
		l.late.out = l.late.out[1:]
		if l.conn == nil {
			x.done()
			continue
		}
		l.conn.Socket.Send(x.parts, x.done)
	}
}

func (l *Link) releaseIn(ctx actor.Context, all bool) {
	for len(l.late.in) > 0 && (all || l.late.in[0].due <= l.now()) {
		f := l.late.in[0].frame
		l.late.in = l.late.in[1:]
		l.arrived(ctx, f)
	}
}

// forget drops the delayed frames, because their connection has ended.
func (l *late) forget() {
	for _, x := range l.out {
		x.done()
	}
	for _, x := range l.in {
		x.frame.Done()
	}
	l.out, l.in = nil, nil
}
