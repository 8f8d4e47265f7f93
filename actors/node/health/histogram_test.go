package health

import (
	"math"
	"slices"
	"testing"
	"time"
)

func TestHistogramBuckets(t *testing.T) {
	bucketOf := func(d time.Duration) int {
		var h Histogram
		h.Observe(d)
		counts := h.Counts()
		return slices.Index(counts[:], 1)
	}
	for i := range Buckets {
		if first, last := bucketOf(BucketStart(i)), bucketOf(BucketStart(i+1)-1); first != i || last != i {
			t.Errorf("the ends of bucket %d are counted in %d and %d", i, first, last)
		}
	}
	if bucketOf(-time.Hour) != 0 || bucketOf(math.MaxInt64) != Buckets-1 {
		t.Error("a duration outside the range is not in the nearest bucket")
	}
}
