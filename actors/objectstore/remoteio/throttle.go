package remoteio

import (
	"math"
	"time"

	"chronik/actors/node/background"
	"chronik/protocol/config"
)

// throttle limits the byte rate of remote fetches. As in Apache Kafka, a read is allowed while the rate is not exceeded,
// whatever its size, and the following ones pay for it.
type throttle struct {
	rate   int64
	bucket background.Bucket
}

func (t *throttle) exceeded(c *config.RemoteFetch, now time.Duration) bool {
	return t.charge(c, now, 0) > 0
}

// charge counts bytes against the limit, and returns the time until the rate is within the limit again.
func (t *throttle) charge(c *config.RemoteFetch, now time.Duration, bytes int) time.Duration {
	if t.rate != c.Rate { // a new limit takes effect at once
		*t = throttle{rate: c.Rate}
	}
	return t.bucket.Charge(now, bytes, c.Rate, int(min(float64(c.Rate)*c.Window.Burst().Seconds(), math.MaxInt/2)))
}
