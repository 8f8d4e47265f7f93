package lag

import "time"

// Unknown stands for a lag or an offset that is not known.
const Unknown = -1

// Recent is the age up to which an unread record is no sign of trouble.
const Recent = 10 * time.Second

// ManyJoins is how many consumer starts without progress show a crash loop.
const ManyJoins = 3

// Of returns the lag in a partition whose log has the offsets [start, end).
func Of(committed, start, end int64) int64 {
	if committed < 0 || start < 0 || end < 0 {
		return Unknown
	}
	return max(end-max(committed, start), 0)
}

// Total adds up the lag of partitions.
type Total struct {
	sum              int64
	counted, unknown bool
}

// Add counts a partition, if the group has an offset in it.
func (t *Total) Add(committed, lag int64) {
	if committed >= 0 {
		t.sum += lag
		t.counted = true
		t.unknown = t.unknown || lag < 0
	}
}

// Records returns the sum, or Unknown.
func (t Total) Records() int64 {
	if t.unknown || !t.counted {
		return Unknown
	}
	return t.sum
}
