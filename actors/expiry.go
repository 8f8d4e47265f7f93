package actors

import (
	"fmt"
	"time"

	"chronik/actors/health"
)

const (
	// leastJump is the smallest change of the wall clock that is not followed at once.
	leastJump = time.Minute
	// A jump is followed when it has lasted as long as it is large, or for maxProbation.
	maxProbation = time.Hour
)

// expiryClock compares the wall clock with the monotonic one. Offsets are their difference in milliseconds.
type expiryClock struct {
	set                bool
	trusted, candidate int64
	since              time.Duration // when candidate was first seen
}

// observe returns the offset to expire by, and how far the wall clock is from the trusted one.
func (c *expiryClock) observe(offset int64, now time.Duration) (safe, jump int64) {
	if max(offset-c.candidate, c.candidate-offset) >= leastJump.Milliseconds() {
		c.since = now
	}
	c.candidate = offset
	size := max(offset-c.trusted, c.trusted-offset)
	if !c.set || size < leastJump.Milliseconds() || (now-c.since).Milliseconds() >= min(size, maxProbation.Milliseconds()) {
		c.set, c.trusted = true, offset
	}
	return min(offset, c.trusted), offset - c.trusted
}

// ExpiryTime returns the time by which data may expire. After a jump of the wall clock it is the earlier of the old
// and the new time, and steady is false, until the jump has lasted. No deadline may be stored meanwhile.
func (n *Node) ExpiryTime() (now time.Time, steady bool) {
	monotonic := n.Env.Clock.Monotonic()
	var c expiryClock
	old := n.expiry.Load()
	if old != nil {
		c = *old
	}
	offset, jump := c.observe(n.Env.Clock.Now().UnixMilli()-monotonic.Milliseconds(), monotonic)
	n.expiry.CompareAndSwap(old, &c) // if another actor was faster, its observation is as good
	n.reportJump(jump)
	return time.UnixMilli(offset + monotonic.Milliseconds()), jump == 0
}

// reportJump raises a condition while expiry does not follow a jump of so many milliseconds.
func (n *Node) reportJump(jump int64) {
	if jump == 0 {
		n.Health.Conditions.Clear(health.ClockJumped, "")
		return
	}
	if n.Health.Conditions.Raise(health.ClockJumped, health.Condition{
		Problem: fmt.Sprintf("the clock has jumped by %+d seconds; retention uses the earlier time, and compaction pauses", jump/1000),
		Advice:  "if the new time is wrong, correct it now: the node follows it within an hour, or when it restarts"}) {
		n.Env.Log.Warn("clock jumped; delaying expiry", "seconds", jump/1000)
	}
}

// PauseRetention keeps configs from deleting records on this node until resume is called.
func (n *Node) PauseRetention() (resume func()) {
	n.retentionPauses.Add(1)
	return func() { n.retentionPauses.Add(-1) }
}

// RetentionPaused reports whether retention and compaction must wait.
func (n *Node) RetentionPaused() bool { return n.retentionPauses.Load() > 0 }
