package remoteio

import (
	"math"
	"time"

	"golang.org/x/time/rate"

	"chronik/protocol/config"
)

// throttle limits the rate of what readers get. As in Apache Kafka, a read is allowed while the rate is not exceeded,
// whatever its size, and the following ones pay for it.
type throttle struct{ limiter *rate.Limiter }

func (t *throttle) limiterFor(c *config.RemoteFetch) *rate.Limiter {
	if limit := rate.Limit(c.Rate); t.limiter == nil || t.limiter.Limit() != limit { // a new limit takes effect at once
		t.limiter = rate.NewLimiter(limit, int(min(float64(c.Rate)*c.Window.Burst().Seconds(), math.MaxInt/2)))
	}
	return t.limiter
}

func (t *throttle) exceeded(c *config.RemoteFetch, now time.Duration) bool {
	return t.limiterFor(c).TokensAt(time.Unix(0, int64(now))) < 0
}

func (t *throttle) charge(c *config.RemoteFetch, now time.Duration, bytes int) {
	l, at := t.limiterFor(c), time.Unix(0, int64(now))
	burst := l.Burst()
	l.SetBurstAt(at, max(burst, bytes)) // the limiter would not charge a read that is larger than its burst
	l.ReserveN(at, bytes)
	l.SetBurstAt(at, burst)
}
