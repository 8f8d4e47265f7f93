package health

import (
	"math/bits"
	"sync/atomic"
	"time"
)

// Buckets is the number of buckets of a Histogram. The last one takes everything from about a minute on.
const Buckets = 100

// Histogram counts durations in four buckets per power of two of microseconds. Unlike a metric, it can be read without
// rendering all metrics. It is safe for concurrent use, and its zero value is empty.
type Histogram struct{ counts [Buckets]atomic.Uint32 }

// Observe adds a duration.
func (h *Histogram) Observe(d time.Duration) {
	us := uint64(max(d.Microseconds(), 0))
	shift := max(bits.Len64(us)-3, 0)
	h.counts[min(4*shift+int(us>>shift), Buckets-1)].Add(1)
}

// Counts returns the count of each bucket. They wrap around, so only differences are meaningful.
func (h *Histogram) Counts() (counts [Buckets]uint32) {
	for i := range counts {
		counts[i] = h.counts[i].Load()
	}
	return counts
}

// BucketStart returns the shortest duration of a bucket, which is also where the one before it ends.
func BucketStart(i int) time.Duration {
	shift := max(i/4-1, 0)
	return time.Duration(i-4*shift) << shift * time.Microsecond
}
