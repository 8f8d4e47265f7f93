package actortest

import (
	"time"

	"chronik/actors/actortest/stage"
)

// clock is the clock of a node during one of its lives. Its wall time is the world's time plus the node's
// skew, which may jump; monotonic time has no skew. A time.Time carries both, as in a real process. Timers
// end with the life.
type clock struct{ node *Node }

func (c clock) Now() time.Time {
	return stage.Moment(Epoch.Add(c.node.world.Now+c.node.Skew), c.Monotonic())
}

// Monotonic returns the world's time, without skew.
func (c clock) Monotonic() time.Duration { return c.node.world.Now }

func (c clock) After(d time.Duration, f func()) (cancel func()) {
	w := c.node.world
	if !w.blockedOnIO() {
		return c.schedule(d, f)
	}
	off := false
	w.afterIO(func() {
		c.schedule(d, func() {
			if !off {
				f()
			}
		})
	})
	return func() { off = true }
}

func (c clock) schedule(d time.Duration, f func()) (cancel func()) {
	n, incarnation := c.node, c.node.incarnation
	off := false
	fire := func() {
		if n.alive && n.incarnation == incarnation && !off {
			f()
		}
	}
	stop := n.world.After(d, func() {
		if n.alive && n.incarnation == incarnation && n.hold.all {
			n.hold.back = append(n.hold.back, fire)
			return
		}
		fire()
	})
	return func() { off = true; stop() }
}
