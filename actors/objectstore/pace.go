package objectstore

import (
	"context"
	"io"
	"time"
)

// pacedPiece is the most that is read between two pauses, in bytes.
const pacedPiece = 256 << 10

// Pacer records bytes of work, and returns how long to pause.
type Pacer func(bytes int) time.Duration

// Pacers pace a job's ReadAt, and the bodies that a store sends for its Put. A body pauses after each write to the
// socket, so its request would time out behind the much larger reads if both had one Pacer.
type Pacers struct{ Read, Send Pacer }

type pacerKey struct{}

// WithPacers returns a context in which p throttles a job's transfers, for background work.
func WithPacers(ctx context.Context, p Pacers) context.Context {
	return context.WithValue(ctx, pacerKey{}, p)
}

// PacersOf returns what WithPacers has set, or the zero value.
func PacersOf(ctx context.Context) Pacers {
	p, _ := ctx.Value(pacerKey{}).(Pacers)
	return p
}

// pause suspends the job to which ctx belongs.
func (p Pacer) pause(ctx context.Context, bytes int) error {
	if p == nil {
		return nil
	}
	return jobsOf(ctx).Sleep(ctx, p(bytes))
}

// Reader wraps body to suspend the job to which ctx belongs after each piece. A nil Pacer never pauses.
func (p Pacer) Reader(ctx context.Context, body io.Reader) io.Reader {
	return &pacedReader{ctx, p, body}
}

type pacedReader struct {
	ctx   context.Context
	pacer Pacer
	body  io.Reader
}

func (r *pacedReader) Read(p []byte) (int, error) {
	n, err := r.body.Read(p[:min(len(p), pacedPiece)])
	if err == nil {
		err = r.pacer.pause(r.ctx, n)
	}
	return n, err
}
