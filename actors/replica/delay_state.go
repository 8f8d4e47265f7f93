package replica

import (
	"math"
	"slices"

	"chronik/protocol/extension"
	"chronik/protocol/kafka"
)

// delayState is what the log says about the delivery delay. It is replaced, never changed.
type delayState struct {
	Ms int64 `json:"Ms"`
	// Released is the offset below which consumers may read. It never decreases.
	Released kafka.Offset `json:"Released"`
}

// delayCommand returns a cmdDelay. With 0 milliseconds it ends the delay.
func delayCommand(ms int64, released kafka.Offset) command {
	return command{Kind: cmdDelay, Offset: released, Before: kafka.Timestamp(ms)}
}

// delayAfter returns the state after a cmdDelay, which does not depend on the state before.
func delayAfter(c command) *delayState {
	if c.Before == 0 {
		return nil
	}
	return &delayState{Ms: int64(c.Before), Released: c.Offset}
}

// ms returns the delay. s is nil without one.
func (s *delayState) ms() int64 {
	if s == nil {
		return 0
	}
	return s.Ms
}

// noHold is the first offset that is not due in a log without a delay.
const noHold kafka.Offset = math.MaxInt64

// hold returns the first offset that is not due. s is nil without a delay.
func (s *delayState) hold() kafka.Offset {
	if s == nil {
		return noHold
	}
	return s.Released
}

// readable returns the high watermark and the last stable offset as a reader sees them. A consumer is told that the
// log ends where the waiting records begin: it then waits as at any end, and "latest" skips none of them.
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

// delayForMirrors returns the committed state, or a longer delay at the log's end: a new leader may not know yet that
// this is committed, and a mirror cannot take back what it has released under a shorter one.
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
	maxEras = 32
	// eraTolerance is by how many milliseconds the clock may vary within an era.
	eraTolerance = 10
)

// era is a range of waiting records that were stamped while the cluster's time did not jump. They are judged by that
// time continued with the monotonic clock, so a later jump neither releases nor holds them.
type era struct {
	end   kafka.Offset
	clock int64 // as in cluster.ClockReading; 0 while the time is in doubt
}

// eras are in the order of the log. Only memory has them: after a start, all records are in one.
type eras []era

func sameClock(a, b int64) bool { return max(a-b, b-a) <= eraTolerance }

// cover gives the records below end that have no era one with this clock.
func (es *eras) cover(end kafka.Offset, clock int64) {
	switch n := len(*es); {
	case n > 0 && (*es)[n-1].end >= end:
	case n > 0 && sameClock((*es)[n-1].clock, clock):
		(*es)[n-1].end = end
	default:
		if n == maxEras {
			es.joinClosest()
		}
		*es = append(*es, era{end, clock})
	}
}

// joinClosest makes one of the two neighbors that differ least. It keeps the slower clock, so no record becomes early.
func (es *eras) joinClosest() {
	all := *es
	best := 0
	least := int64(math.MaxInt64)
	for i := range len(all) - 1 {
		if d := all[i].clock - all[i+1].clock; max(d, -d) < least {
			best, least = i, max(d, -d)
		}
	}
	all[best+1].clock = min(all[best].clock, all[best+1].clock)
	*es = slices.Delete(all, best, best+1)
}

// keep drops what is outside a range of offsets.
func (es *eras) keep(from, to kafka.Offset) {
	*es = slices.DeleteFunc(*es, func(e era) bool { return e.end <= from })
	if i := slices.IndexFunc(*es, func(e era) bool { return e.end >= to }); i >= 0 {
		(*es)[i].end, *es = to, (*es)[:i+1]
	}
}

// at returns the era of a record that is covered.
func (es eras) at(o kafka.Offset) era {
	return es[slices.IndexFunc(es, func(e era) bool { return e.end > o })]
}
