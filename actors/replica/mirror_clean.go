package replica

import (
	"time"

	"chronik/protocol/kafka"
)

// mirrorBackoffs is by how many log.cleaner.backoff.ms a mirror delays a compaction: 5 minutes by default.
const mirrorBackoffs = 20

// compactionDelay gives a mirror's configs the time to catch up with its records, which may have been written after the
// source turned compaction off.
type compactionDelay struct {
	upTo  kafka.Offset // 0 if no compaction waits
	since time.Duration
}

// admit takes the end of the cleanable segments, and returns the end of those that have waited long enough.
func (d *compactionDelay) admit(upTo kafka.Offset, now, backoff time.Duration) (kafka.Offset, bool) {
	if d.upTo == 0 {
		d.upTo, d.since = upTo, now
	}
	if (now-d.since)/mirrorBackoffs < backoff {
		return 0, false
	}
	upTo, d.upTo = min(upTo, d.upTo), 0
	return upTo, true
}
