package backend

import (
	"context"
	"errors"
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"chronik/actors/objectstore"
)

func TestParallelRequestsShareASlowLink(t *testing.T) {
	const size, period = 4 << 20, 31 * time.Second
	for name, c := range map[string]struct {
		requests      int
		rate, stallAt int64 // of each request
		want          error
		within        time.Duration
	}{
		"shared":     {16, minRate / 16, size, nil, 9 * period},
		"slow alone": {1, minRate / 16, size, objectstore.ErrUnavailable, period},
		"too slow":   {16, minRate / 64, size, objectstore.ErrUnavailable, period},
		"silent":     {16, minRate, 0, objectstore.ErrUnavailable, period},
		"stalled":    {16, minRate, size / 2, objectstore.ErrUnavailable, 2 * period},
	} {
		s := serve(t, nil, staticKeys...)
		s.retries.attempts = 1
		p := &part{size: size, data: make([]byte, size)}
		send := func(ctx context.Context) error {
			body := p.open(ctx)
			for sent := int64(0); sent < size && ctx.Err() == nil; {
				objectstore.Goroutines{}.Sleep(ctx, time.Second)
				n, _ := io.CopyN(io.Discard, body, min(c.rate, c.stallAt-sent))
				sent += n
			}
			return ctx.Err()
		}
		synctest.Test(t, func(t *testing.T) {
			var all sync.WaitGroup
			start := time.Now()
			for range c.requests {
				all.Go(func() {
					err := s.request(t.Context(), objectstore.OpPut, "key", size, send)
					if !errors.Is(err, c.want) || time.Since(start) > c.within {
						t.Errorf("%s: %v after %v", name, err, time.Since(start))
					}
				})
			}
			all.Wait()
		})
	}
}
