package broker

import (
	"slices"
	"time"

	"chronik/actors/ask"
)

const (
	// A latency is an outlier if it is at least slowFloor, and slowFactor times that of the peers, in all samples of
	// slowFor, which must be at least slowSamples.
	slowFloor   = 200 * time.Millisecond
	slowFactor  = 4
	slowFor     = 10 * time.Second
	slowSamples = 3
	// It must then be below half of a threshold for minHold. Each relapse within maxHold doubles that time, since a
	// node may be fast only while it leads nothing.
	minHold = 30 * time.Second
	maxHold = 16 * time.Minute
)

// outlier decides whether a latency is much higher than that of the peers.
type outlier struct {
	slow       bool
	own, usual time.Duration // the last sample that was too high

	samples     int           // too high in a row
	first, last time.Duration // their times
	hold        ask.Backoff
}

// observe adds a sample, in which 0 is unknown.
func (o *outlier) observe(now, own, usual time.Duration) {
	limit := max(slowFloor, slowFactor*usual)
	if o.slow {
		limit /= 2
	}
	if usual == 0 || own < limit {
		o.samples = 0
		o.slow = o.slow && now-o.last < o.hold.Last()
		return
	}
	if o.samples == 0 {
		o.first = now
	}
	o.samples++
	if !o.slow && o.samples >= slowSamples && now-o.first >= slowFor {
		if now-o.last > o.hold.Last()+maxHold {
			o.hold.Reset()
		}
		o.slow = true
		o.hold.Next(minHold, maxHold)
	}
	if o.slow {
		o.last = now
		o.own = own
		o.usual = usual
	}
}

// medians returns the lower and the upper median of the values that are not 0, or zeros. It changes the slice.
func medians(all []time.Duration) (lower, upper time.Duration) {
	all = slices.DeleteFunc(all, func(d time.Duration) bool { return d == 0 })
	if len(all) == 0 {
		return 0, 0
	}
	slices.Sort(all)
	return all[(len(all)-1)/2], all[len(all)/2]
}
