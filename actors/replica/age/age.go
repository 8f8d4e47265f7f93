package age

import (
	"time"

	"chronik/protocol/kafka"
)

// Tracker determines which records of a log have been there for at least one period. The zero value is ready for use.
type Tracker struct{ *ages }

// ages is a Tracker's state. The current period began at since, and records below the offset old were in the log a whole
// period before then. It is allocated at the first record without a timestamp, since few partitions ever have one.
type ages struct {
	since    time.Time
	end, old kafka.Offset // end is the high watermark at since
}

// Clone returns a Tracker that shares nothing with a.
func (a *Tracker) Clone() Tracker {
	if a.ages == nil {
		return Tracker{}
	}
	return Tracker{new(*a.ages)}
}

// Pass starts the next period once ms milliseconds have passed. high is the high watermark.
func (a *Tracker) Pass(now time.Time, high kafka.Offset, ms int64) {
	if a.ages != nil && now.Sub(a.since).Milliseconds() > ms {
		a.old = a.end
		a.since, a.end = now, high
	}
}

// Old reports whether records without a timestamp, up to the offset next, are old.
func (a *Tracker) Old(now time.Time, high, next kafka.Offset) bool {
	if a.ages == nil {
		a.ages = &ages{since: now, end: high}
	}
	return next <= a.old
}
