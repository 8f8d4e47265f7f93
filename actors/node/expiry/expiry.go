// Package expiry decides whether a node may delete by age or size, and by which time. It protects data from a wrong clock
// and from settings that are in doubt.
package expiry

import (
	"fmt"
	"sync/atomic"
	"time"

	"chronik/actors/cluster"
	"chronik/actors/env"
	"chronik/actors/node/health"
)

const (
	// leastJump is the smallest change of the wall clock that is not followed at once.
	leastJump = time.Minute
	// A jump is followed when it has lasted as long as it is large, or for maxProbation.
	maxProbation = time.Hour
)

// jumpDetector compares the wall clock with the monotonic one. Offsets are their difference in milliseconds.
type jumpDetector struct {
	set                bool
	trusted, candidate int64
	since              time.Duration // when candidate was first seen
}

// observe returns how far the wall clock is from the trusted one.
func (c *jumpDetector) observe(offset int64, now time.Duration) (jump int64) {
	if max(offset-c.candidate, c.candidate-offset) >= leastJump.Milliseconds() {
		c.since = now
	}
	c.candidate = offset
	size := max(offset-c.trusted, c.trusted-offset)
	if !c.set || size < leastJump.Milliseconds() || (now-c.since).Milliseconds() >= min(size, maxProbation.Milliseconds()) {
		c.set, c.trusted = true, offset
	}
	return offset - c.trusted
}

// Guard tracks the clocks and pauses from which a node's State is computed. It is safe for concurrent use.
type Guard struct {
	env        *env.Env
	conditions *health.Conditions

	clock   atomic.Pointer[jumpDetector]
	cluster atomic.Pointer[cluster.Time] // nil on a single node
	repairs atomic.Int32                 // see PauseRetention

	suspended atomic.Bool
	resumed   atomic.Pointer[time.Time]
}

// NewGuard returns a Guard that uses the node's own clock until SetTime is called.
func NewGuard(e *env.Env, conditions *health.Conditions) *Guard {
	return &Guard{env: e, conditions: conditions}
}

// State is a snapshot of the time and the pause that govern every deletion by age or size.
type State struct {
	// Now is a time that a majority of the nodes has reached. It does not follow a recent jump of their clocks.
	Now time.Time
	// Steady is set if Now is also not far behind the cluster's time, so that deadlines computed from it may be stored.
	Steady bool
	// Paused is set while nothing may expire: the cluster's settings or its time are in doubt.
	Paused bool

	estimate time.Time // zero on a single node
	resumed  time.Time
}

// Stamp corrects the node's current time, if it is behind the cluster's. Store only such times with data that expires.
func (e State) Stamp(now time.Time) time.Time {
	if e.estimate.After(now.Add(time.Second)) {
		return e.estimate
	}
	return now
}

// Allows reports whether a replica may delete data while it handles a Tick sent at the given time. A Tick sent during a
// pause does not qualify, since it may arrive before the configs that ended the pause.
func (e State) Allows(tick time.Time) bool { return !e.Paused && tick.After(e.resumed) }

// Expiry returns the current state. Read it before the settings that it is used with.
func (g *Guard) Expiry() State {
	e := State{Paused: g.suspended.Load() || g.PausesRetention()}
	if at := g.resumed.Load(); at != nil {
		e.resumed = *at
	}
	monotonic := g.env.Clock.Monotonic()
	t := g.cluster.Load()
	if t == nil {
		own := g.readClock(monotonic)
		e.Now, e.Steady = time.UnixMilli(own.Trusted()+monotonic.Milliseconds()), own.Jump == 0
		return e
	}
	e.Now = time.UnixMilli(t.Reached + monotonic.Milliseconds())
	e.estimate = time.UnixMilli(t.Estimate + monotonic.Milliseconds())
	e.Paused = e.Paused || !t.Confirmed
	e.Steady = t.Steady
	return e
}

// Stamp returns the time to store with data that expires.
func (g *Guard) Stamp() time.Time { return g.Expiry().Stamp(g.env.Clock.Now()) }

// ClockAhead reports whether the node's clock is ahead of the majority's. last is the previous result, which is kept
// while the time is unconfirmed or the skew is borderline.
func (g *Guard) ClockAhead(last bool) bool {
	t := g.cluster.Load()
	if t == nil || !t.Confirmed {
		return last
	}
	limit := cluster.MaxSkew
	if last {
		limit /= 2
	}
	return g.readClock(g.env.Clock.Monotonic()).Wall-t.Reached >= limit.Milliseconds()
}

// SetTime publishes the cluster's time, or nil on a single node; only the broker actor calls it.
func (g *Guard) SetTime(t *cluster.Time) { g.cluster.Store(t) }

// SuspendExpiry begins a pause; only the broker actor calls it.
func (g *Guard) SuspendExpiry() { g.suspended.Store(true) }

// ResumeExpiry ends that pause; only the broker actor calls it.
func (g *Guard) ResumeExpiry() {
	g.resumed.Store(new(g.env.Clock.Now()))
	g.suspended.Store(false)
}

// ReadClock returns the node's own clock. A jump is timed from the first call that sees it.
func (g *Guard) ReadClock() cluster.ClockReading {
	own := g.readClock(g.env.Clock.Monotonic())
	g.reportJump(own.Jump) // a slower actor may have reported a jump that is over
	return own
}

func (g *Guard) readClock(monotonic time.Duration) cluster.ClockReading {
	wall := g.env.Clock.Now().UnixMilli() - monotonic.Milliseconds()
	var c jumpDetector
	old := g.clock.Load()
	if old != nil {
		c = *old
	}
	const drift = 1000
	if c.set && c.candidate == c.trusted && max(wall-c.trusted, c.trusted-wall) < drift {
		return cluster.ClockReading{Wall: wall}
	}
	jump := c.observe(wall, monotonic)
	g.clock.CompareAndSwap(old, new(c)) // if another actor was faster, its observation is as good
	g.reportJump(jump)
	return cluster.ClockReading{Wall: wall, Jump: jump}
}

// reportJump raises a condition while expiry does not follow a jump of so many milliseconds.
func (g *Guard) reportJump(jump int64) {
	if jump == 0 {
		g.conditions.Clear(health.ClockJumped, "")
		return
	}
	if g.conditions.Raise(health.ClockJumped, health.Condition{
		Problem: fmt.Sprintf("the clock has jumped by %+d seconds; expiry does not follow it yet", jump/1000),
		Advice:  "if the new time is wrong, correct it now: the node follows it within an hour, or when it restarts"}) {
		g.env.Log.Warn("clock jumped; delaying expiry", "seconds", jump/1000)
	}
}

// PauseRetention pauses retention and compaction until resume is called. The node publishes the pause in its
// registration, so that it applies to the whole cluster.
func (g *Guard) PauseRetention() (resume func()) {
	g.repairs.Add(1)
	return func() { g.repairs.Add(-1) }
}

// PausesRetention reports whether a PauseRetention call is in effect on this node.
func (g *Guard) PausesRetention() bool { return g.repairs.Load() > 0 }
