package age

import (
	"time"

	"chronik/protocol/kafka"
)

// Tracker follows one log for one length of period. The zero value is ready for use.
type Tracker struct{ *ages }

// ages says that records below the offset old were already there at the time since. It exists only from the first
// record without a timestamp on, since few partitions ever have one.
type ages struct {
	since    time.Time
	end, old kafka.Offset // end is where the log ended then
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
		a.since, a.end, a.old = now, high, a.end
	}
}

// Old reports whether records without a timestamp, up to the offset next, are old.
func (a *Tracker) Old(now time.Time, high, next kafka.Offset) bool {
	if a.ages == nil {
		a.ages = &ages{since: now, end: high}
	}
	return next <= a.old
}
