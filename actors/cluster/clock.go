package cluster

import (
	"slices"
	"time"
)

// MaxSkew is the difference from which two clocks disagree.
const MaxSkew = time.Minute

// ClockReading is a node's wall clock, as an offset from the local monotonic clock.
type ClockReading struct {
	// Wall is Unix time minus the reader's monotonic time, in milliseconds. So it stays valid as time passes.
	Wall int64
	// Jump is a change of Wall that is too recent to be trusted.
	Jump int64
}

// Trusted returns the earlier of the times before and after the jump.
func (r ClockReading) Trusted() int64 { return r.Wall - max(r.Jump, 0) }

// Time is the cluster's time, combined from the clocks of several nodes, in the unit of ClockReading.
type Time struct {
	// Reached is the latest time that a majority has reached. Data expires by it.
	Reached int64
	// Estimate is the most likely time. Stored timestamps must not be earlier, or their data would expire too soon.
	Estimate int64
	// Confirmed is set if a majority's clocks were read. Agreed is set if they also determine the time to within MaxSkew.
	Confirmed, Agreed bool
	// Steady is set if the clocks would agree even if their recent jumps were undone.
	Steady bool

	anchored bool // Estimate stems from an agreement
}

// Next computes the time from one or more readings, in a cluster with the given number of members. t is the previous
// result.
func (t Time) Next(readings []ClockReading, members int) Time {
	var wall, trusted, untrusted []int64
	for _, r := range readings {
		wall = append(wall, r.Wall)
		trusted = append(trusted, r.Trusted())
		untrusted = append(untrusted, r.Wall-min(r.Jump, 0))
	}
	slices.Sort(wall)
	slices.Sort(trusted)
	slices.Sort(untrusted)
	spare := len(readings) - (members/2 + 1) // how many can be outvoted
	next := Time{Confirmed: spare >= 0}
	spare = max(spare, 0)
	last := len(readings) - 1 - spare
	earliest, latest := wall[spare], wall[last]
	next.Reached, next.Estimate = trusted[spare], latest
	next.Agreed = next.Confirmed && latest-earliest < MaxSkew.Milliseconds()
	next.Steady = next.Confirmed && untrusted[last]-next.Reached < MaxSkew.Milliseconds()
	next.anchored = next.Agreed || t.anchored
	// Without a node to break the tie, the last agreement says which clock is wrong.
	switch {
	case next.Agreed || !t.anchored:
	case next.Confirmed:
		next.Estimate = min(max(t.Estimate, earliest), latest)
	default:
		next.Estimate = t.Estimate
	}
	return next
}
