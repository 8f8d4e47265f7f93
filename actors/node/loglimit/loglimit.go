// Package loglimit keeps a repeated fault from flooding the log.
package loglimit

import (
	"cmp"
	"sync/atomic"
	"time"
)

// Limiter lets one log line pass per interval and counts the rest. Its zero value is ready, and it is safe for
// concurrent use.
type Limiter struct {
	// Burst is how many lines may pass at once after a quiet time; 0 means 1.
	Burst int
	// Every is the interval; 0 means a second.
	Every time.Duration

	paidUntil  atomic.Int64 // each line that passes moves it on by an interval
	suppressed atomic.Int64
}

// Allow reports whether a line may be logged at a monotonic time, and how many were suppressed since the last one.
func (l *Limiter) Allow(now time.Duration) (suppressed int64, ok bool) {
	every := cmp.Or(l.Every, time.Second)
	credit := time.Duration(max(l.Burst-1, 0)) * every
	for {
		until := time.Duration(l.paidUntil.Load())
		if until > now+credit {
			l.suppressed.Add(1)
			return 0, false
		}
		if l.paidUntil.CompareAndSwap(int64(until), int64(max(until, now)+every)) {
			return l.suppressed.Swap(0), true
		}
	}
}
