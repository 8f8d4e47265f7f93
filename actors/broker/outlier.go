package broker

import (
	"slices"
	"time"

	"chronik/actors/ask"
)

const (
	// A latency is an outlier if it stays at or above both slowFloor and slowFactor times the peers' latency for slowFor,
	// and for at least slowSamples samples.
	slowFloor   = 200 * time.Millisecond
	slowFactor  = 4
	slowFor     = 10 * time.Second
	slowSamples = 3
	// To recover, it must stay below half of that threshold for minHold. Each relapse within maxHold doubles that time,
	// since a node may be fast only while it leads nothing.
	minHold = 30 * time.Second
	maxHold = 16 * time.Minute
)

// outlier decides whether a latency is much higher than that of the peers.
type outlier struct {
	slow       bool
	own, usual time.Duration // the last sample that was too high

	samples     int           // consecutive samples that were too high
	first, last time.Duration // when those samples began; when the last high one was seen while slow
	hold        ask.Backoff
}

// observe adds a sample of this node's latency and the peers' usual one. A value of 0 means unknown.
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
