package loglimit

import (
	"math/rand/v2"
	"testing"
	"time"

	"golang.org/x/time/rate"
)

// TestLogLimiter compares the limiter with a token bucket.
func TestLogLimiter(t *testing.T) {
	for _, burst := range []int{0, 1, 2, 50} {
		r := rand.New(rand.NewPCG(1, uint64(burst)))
		l, model := Limiter{Burst: burst}, rate.NewLimiter(1, max(burst, 1))
		var now time.Duration
		var dropped int64
		for range 5000 {
			now += time.Duration(r.IntN(3)) * time.Second / 4
			if r.IntN(200) == 0 {
				now += time.Minute
			}
			suppressed, ok := l.Allow(now)
			if ok != model.AllowN(time.Unix(0, int64(now)), 1) || (ok && suppressed != dropped) {
				t.Fatalf("burst %d at %v: allowed %v, reported %d of %d suppressed", burst, now, ok, suppressed, dropped)
			}
			dropped++
			if ok {
				dropped = 0
			}
		}
	}
}
