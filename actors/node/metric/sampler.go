package metric

import (
	"sync/atomic"
	"time"
)

// sampleInterval is the least time between two samples of a node.
const sampleInterval = 50 * time.Millisecond

// Sampler picks produced batches to trace, while tracing is enabled. It is safe for concurrent use; times are monotonic.
type Sampler struct{ until, next atomic.Int64 }

// Enable makes it pick batches until a time.
func (s *Sampler) Enable(until time.Duration) { s.until.Store(int64(until)) }

// Enabled reports whether Pick may return true, without the cost of reading a clock.
func (s *Sampler) Enabled() bool { return s.until.Load() != 0 }

// Pick reports whether to trace a batch.
func (s *Sampler) Pick(now time.Duration) bool {
	if until := s.until.Load(); int64(now) > until {
		s.until.CompareAndSwap(until, 0)
		return false
	}
	next := s.next.Load()
	return int64(now) >= next && s.next.CompareAndSwap(next, int64(now+sampleInterval))
}
