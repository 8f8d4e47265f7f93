package backend

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"time"
)

// attemptTimer times out the attempts of one store, which share its bandwidth.
type attemptTimer struct{ attempts atomic.Int64 }

type progressKey struct{}

// run calls attempt, which moves about size bytes, and cancels it after a period. With n parallel attempts, each gets
// another period whenever it has moved size/n bytes in the last one, so parallel requests need no faster link than a
// single one.
func (t *attemptTimer) run(ctx context.Context, period time.Duration, size int64, attempt func(context.Context) error) error {
	var moved atomic.Int64
	ctx, cancel := context.WithCancelCause(context.WithValue(ctx, progressKey{}, &moved))
	defer cancel(nil)
	n := t.attempts.Add(1)
	defer t.attempts.Add(-1)
	timer := time.AfterFunc(period, func() {
		for {
			n = max(n, t.attempts.Load())
			if n == 1 || moved.Swap(0) < max(size/n, 1) {
				cancel(context.DeadlineExceeded)
			}
			select {
			case <-ctx.Done():
				return
			case <-time.After(period):
			}
		}
	})
	defer timer.Stop()
	err := attempt(ctx)
	if errors.Is(err, context.Canceled) && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// withProgress counts what is read from body as progress of the attempt to which ctx belongs.
func withProgress(ctx context.Context, body io.Reader) io.Reader {
	if moved, ok := ctx.Value(progressKey{}).(*atomic.Int64); ok {
		return progressReader{body, moved}
	}
	return body
}

type progressReader struct {
	body  io.Reader
	moved *atomic.Int64
}

func (r progressReader) Read(p []byte) (int, error) {
	n, err := r.body.Read(p)
	r.moved.Add(int64(n))
	return n, err
}
