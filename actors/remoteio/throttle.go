package remoteio

import (
	"time"

	"chronik/protocol/config"
)

// throttle limits the rate of what readers get. As in Apache Kafka, a read is allowed while the rate is not exceeded,
// whatever its size, and the following ones pay for it.
type throttle struct {
	rate   int64
	credit float64 // bytes; negative: a debt
	at     time.Duration
}

func (t *throttle) exceeded(c *config.RemoteFetch, now time.Duration) bool {
	burst := float64(c.Rate) * c.Window.Burst().Seconds()
	if t.rate != c.Rate { // a new limit takes effect at once
		t.rate, t.credit = c.Rate, burst
	}
	t.credit, t.at = min(t.credit+float64(c.Rate)*(now-t.at).Seconds(), burst), now
	return t.credit < 0
}

func (t *throttle) charge(c *config.RemoteFetch, now time.Duration, bytes int) {
	t.exceeded(c, now)
	t.credit -= float64(bytes)
}
