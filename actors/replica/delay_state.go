package replica

import (
	"math"
	"slices"

	"chronik/protocol/extension"
	"chronik/protocol/kafka"
)

// delayState is the replicated state of the delivery delay, as set by the last cmdDelay. It is immutable.
type delayState struct {
	Ms int64 `json:"Ms"`
	// Released is the offset below which consumers may read. It never decreases.
	Released kafka.Offset `json:"Released"`
}

// delayCommand returns a cmdDelay that sets the delay and releases the records below an offset. A delay of 0 turns delaying
// off.
func delayCommand(ms int64, released kafka.Offset) command {
	return command{Kind: cmdDelay, Offset: released, DelayMs: ms}
}

// delayAfter returns the state after a cmdDelay, which does not depend on the state before.
func delayAfter(c command) *delayState {
	if c.DelayMs == 0 {
		return nil
	}
	return &delayState{Ms: c.DelayMs, Released: c.Offset}
}

// ms returns the delay. s is nil without one.
func (s *delayState) ms() int64 {
	if s == nil {
		return 0
	}
	return s.Ms
}

// noHold stands in for the first withheld offset when a log has no delay.
const noHold kafka.Offset = math.MaxInt64

// hold returns the first offset that is withheld from consumers. s is nil if there is no delay.
func (s *delayState) hold() kafka.Offset {
	if s == nil {
		return noHold
	}
	return s.Released
}

// readable returns the high watermark and the last stable offset as a reader sees them. For a consumer, the log appears to
// end at the first withheld record, so its fetches wait there as usual, and seeking to "latest" skips no withheld record.
func (v *view) readable(undelayed bool) (high, stable kafka.Offset) {
	high, stable = v.log.high, v.log.lastStable()
	hold := v.holdFor(undelayed)
	return min(high, hold), min(stable, hold)
}

// holdFor returns the first offset that is withheld from a reader, or noHold.
func (v *view) holdFor(undelayed bool) kafka.Offset {
	if undelayed {
		return noHold
	}
	return max(v.delivery.hold(), v.log.start)
}

// delayForMirrors returns the delay that mirrors of this partition must apply: the committed state, or the state at the
// log's end if its delay is longer. A new leader may not know yet that the longer delay is committed, and a mirror cannot
// withhold records again once it has released them.
func (v *view) delayForMirrors() extension.Delay {
	s := v.delivery
	if end := v.log.end.Delay; end.ms() > s.ms() {
		s = end
	}
	if s == nil {
		return extension.Delay{}
	}
	return extension.Delay(*s)
}

const (
	maxClockSpans = 32
	// clockTolerance is how many milliseconds the clock may vary within a clockSpan.
	clockTolerance = 10
)

// clockSpan is a range of withheld records that were timestamped with no jump of the cluster's time in between. Their age is
// measured by continuing that time with the monotonic clock, so a later jump makes them neither early nor late.
type clockSpan struct {
	end   kafka.Offset
	clock int64 // Unix time minus monotonic time, in milliseconds; 0 while the time is in doubt
}

// clockSpans is sorted by offset. It is not persisted: after a restart, all records form one span.
type clockSpans []clockSpan

func sameClock(a, b int64) bool { return max(a-b, b-a) <= clockTolerance }

// cover extends the spans up to end, assigning clock to the records that were not covered yet.
func (spans *clockSpans) cover(end kafka.Offset, clock int64) {
	switch n := len(*spans); {
	case n > 0 && (*spans)[n-1].end >= end:
	case n > 0 && sameClock((*spans)[n-1].clock, clock):
		(*spans)[n-1].end = end
	default:
		if n == maxClockSpans {
			spans.joinClosest()
		}
		*spans = append(*spans, clockSpan{end, clock})
	}
}

// joinClosest merges the two adjacent spans whose clocks differ least. It keeps the lower of the two clock values, so no
// record is released early.
func (spans *clockSpans) joinClosest() {
	all := *spans
	best := 0
	least := int64(math.MaxInt64)
	for i := range len(all) - 1 {
		if d := all[i].clock - all[i+1].clock; max(d, -d) < least {
			best, least = i, max(d, -d)
		}
	}
	all[best+1].clock = min(all[best].clock, all[best+1].clock)
	*spans = slices.Delete(all, best, best+1)
}

// keep trims the spans to the offsets [from, to).
func (spans *clockSpans) keep(from, to kafka.Offset) {
	*spans = slices.DeleteFunc(*spans, func(e clockSpan) bool { return e.end <= from })
	if i := slices.IndexFunc(*spans, func(e clockSpan) bool { return e.end >= to }); i >= 0 {
		(*spans)[i].end, *spans = to, (*spans)[:i+1]
	}
}

// at returns the span that contains an offset. There must be one.
func (spans clockSpans) at(o kafka.Offset) clockSpan {
	return spans[slices.IndexFunc(spans, func(e clockSpan) bool { return e.end > o })]
}
