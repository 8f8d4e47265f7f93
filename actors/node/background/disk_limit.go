package background

import "time"

const (
	// queueMargin is how much longer than the baseline the average commit of a period takes on a saturated disk. A single
	// slow commit is jitter; a slow average is a standing queue.
	queueMargin = 20 * time.Millisecond
	// slowedMargin replaces it while producers lose throughput, as those with little in flight do much sooner.
	slowedMargin = 5 * time.Millisecond
	// overloadMargin is the same for an overloaded disk. Beyond it, a producer with Kafka's 5 MB in flight falls below 50 MB/s.
	overloadMargin = 50 * time.Millisecond
	// overloadPeriods is how many periods are averaged to detect an overload. Single slow ones are common on a busy machine.
	overloadPeriods = 8
	// limitFor is how long a diskLimit lasts after the last saturated period.
	limitFor = time.Minute
)

// diskLimit caps the rate of each class once background work has filled the disk's queue. Floors are
// guesses that may add up to more than the device has.
type diskLimit struct {
	rate           int64
	lowered, until time.Duration
	binding        bool // it has capped a class in this period
}

// apply returns the part of a rate that the disk can bear.
func (l *diskLimit) apply(now time.Duration, rate int64) int64 {
	if now >= l.until || rate <= l.rate {
		return rate
	}
	l.binding = true
	return l.rate
}

// hold keeps the next adjust from raising the limit.
func (l *diskLimit) hold() { l.binding = false }

// adjust lowers the limit by a third after a saturated period, and otherwise raises it slowly.
func (l *diskLimit) adjust(now, length time.Duration, workRate int64, saturated bool) {
	switch {
	case saturated && now-l.lowered > 2*settle: // earlier commits tell nothing about the last change
		achieved := l.apply(now, max(workRate, startRate))
		l.rate = max(achieved/3*2, minRate)
		l.lowered, l.until = now, now+limitFor
	case !saturated && l.binding:
		l.rate += int64(float64(l.rate/16) * float64(min(length, sparse)) / float64(period))
	}
	l.binding = false
}
