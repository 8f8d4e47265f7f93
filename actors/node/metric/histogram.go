package metric

import (
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"
)

// latencyBuckets reach from a request that is answered from memory to a long poll, in seconds.
var latencyBuckets = []float64{.0001, .00025, .0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30}

// Latency is a Prometheus histogram of durations. It has no series until its first observation, since most APIs
// are never called. It is safe for concurrent use.
type Latency struct {
	set       *metrics.Set
	name      string
	histogram atomic.Pointer[metrics.PrometheusHistogram]
}

// NewLatency returns the histogram with a series name in a set.
func NewLatency(set *metrics.Set, name string) *Latency { return &Latency{set: set, name: name} }

// Observe adds a duration.
func (l *Latency) Observe(d time.Duration) {
	h := l.histogram.Load()
	if h == nil {
		h = l.set.GetOrCreatePrometheusHistogramExt(l.name, latencyBuckets)
		l.histogram.Store(h)
	}
	h.Update(d.Seconds())
}
