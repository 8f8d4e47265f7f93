package expiry

import "chronik/actors/cluster"

// Bounds encloses the cluster's time, in the unit of cluster.ClockReading. An interval that begins at one node's Late
// and ends at another's Early is not shorter than it seems, however their clocks differ.
type Bounds struct {
	// Early is a time that a majority has reached, or 0 if no majority was heard.
	Early int64
	// Late is not behind the majority. Unlike Stamp, it does not follow a single clock that is far ahead.
	Late int64
}

// Bounds returns the current bounds.
func (g *Guard) Bounds() Bounds {
	own, t := g.readClock(g.env.Clock.Monotonic()), g.cluster.Load()
	if t == nil {
		return Bounds{Early: own.Trusted(), Late: own.Wall}
	}
	b := Bounds{Late: t.Estimate}
	if own.Wall-t.Estimate < cluster.MaxSkew.Milliseconds() { // the other readings are late by their time in transit
		b.Late = max(b.Late, own.Wall)
	}
	if t.Confirmed {
		b.Early = t.Reached
	}
	return b
}
