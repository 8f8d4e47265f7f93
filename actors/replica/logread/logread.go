// Package logread reads a local replica's batches for an actor, from memory, segments or the object store.
package logread

import (
	"errors"
	"math"
	"time"

	"chronik/actors"
	"chronik/actors/ask"
	"chronik/actors/message"
)

// ErrPending means that the first batch has not been downloaded yet.
var ErrPending = errors.New("the tiered records are not downloaded yet")

// Batches reads the batches that a successful FetchReply refers to: up to maxBytes, but at least one. wait limits each step
// of the read. The result lists all aborted transactions of the batches. done may be called before Batches returns.
func Batches(box *ask.Box, node *actors.Node, m *message.FetchReply, maxBytes int, wait time.Duration,
	done func(*message.ColdRead, error)) {
	timeout := wait + time.Second
	read := func(r *message.ColdRead, err error) {
		switch {
		case err != nil:
			done(nil, err)
		case r.Err != nil:
			done(nil, r.Err)
		case r.Pending:
			done(nil, ErrPending)
		default:
			r.Aborted = message.MergeAborted(m.Aborted, r.Aborted, math.MaxInt64)
			done(r, nil)
		}
	}
	switch {
	case m.Remote != nil:
		ask.For(box, node.RemoteReader, timeout, func(to message.ReplyTo) *message.AwaitRemote {
			return &message.AwaitRemote{ReplyTo: to, Range: *m.Remote, Wait: wait}
		}, func(_ *message.RemoteReady, err error) {
			if err != nil {
				done(nil, err)
				return
			}
			ask.For(box, node.RemoteReader, timeout, func(to message.ReplyTo) *message.ReadRemote {
				return &message.ReadRemote{ReplyTo: to, Range: *m.Remote, MaxBytes: maxBytes, MinOne: true}
			}, read)
		})
	case m.Cold != nil:
		ask.For(box, node.SegmentReader, timeout, func(to message.ReplyTo) *message.ReadCold {
			return &message.ReadCold{ReplyTo: to, Range: *m.Cold}
		}, read)
	default:
		read(&message.ColdRead{Batches: m.Batches}, nil)
	}
}
