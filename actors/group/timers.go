package group

import (
	"time"

	"chronik/protocol/kerror"
)

// answerWithin is how long a call may wait for the log before it is answered with COORDINATOR_NOT_AVAILABLE
// (Kafka's offsets.commit.timeout.ms). The client then does not know the outcome of what it wrote.
const answerWithin = 5 * time.Second

// overdue handles all deadlines that have passed, and determines the next one.
func (g *machine) overdue() {
	for rounds := 0; !g.soonest.IsZero() && !g.soonest.After(g.now); rounds++ {
		if rounds > 8 {
			panic("BUG: the deadlines of group " + g.id + " do not settle")
		}
		if !g.converting {
			g.missMembers()
			if reached(g.joinTimer.at, g.now) {
				g.joinTimeUp()
			}
			if reached(g.syncDeadline, g.now) {
				g.syncTimeUp()
			}
			g.missConsumers()
			g.missSharers()
			g.missStreamers()
			g.remake()
		}
		g.answerLate()
		if reached(g.expiryAt, g.now) {
			g.expiryAt = g.now.Add(g.limits().retentionCheck)
			g.expireOffsets()
		}
		g.soonest = g.next()
	}
}

func reached(t, now time.Time) bool { return !t.IsZero() && !t.After(now) }

// next returns the earliest deadline, or zero if there is none.
func (g *machine) next() time.Time {
	var soonest time.Time
	take := func(t time.Time) {
		if !t.IsZero() && (soonest.IsZero() || t.Before(soonest)) {
			soonest = t
		}
	}
	for _, c := range g.parked {
		if !c.answered {
			take(c.late)
		}
	}
	take(g.expiryAt)
	if g.converting || g.state == dead { // the members' fate is being decided, or there are none any more
		return soonest
	}
	for _, m := range g.members {
		if !m.waiting() {
			take(m.deadline)
		}
	}
	for _, t := range g.pending {
		take(t)
	}
	take(g.joinTimer.at)
	take(g.syncDeadline)
	take(g.watch.soonest())
	take(g.sharing.soonest())
	take(g.streaming.soonest())
	return soonest
}

// missMembers removes members whose sessions have timed out, and new member ids that were not used in time.
func (g *machine) missMembers() {
	missed := false
	for _, m := range append([]*member(nil), g.members...) {
		if reached(m.deadline, g.now) && !m.waiting() {
			g.because("%v sent no heartbeat within its session timeout of %v", m, m.sessionTimeout)
			g.expel(m)
			missed = true
		}
	}
	for id, t := range g.pending {
		if reached(t, g.now) {
			delete(g.pending, id)
			missed = true
		}
	}
	if missed {
		g.afterRemoval()
	}
}

// syncTimeUp removes the members that know the generation but have not asked for their assignment in time.
// That includes a leader that never sends the assignments, so that it cannot block the group.
func (g *machine) syncTimeUp() {
	g.syncDeadline = time.Time{}
	if g.state != completing && g.state != stable || len(g.unsynced) == 0 {
		return
	}
	for _, m := range append([]*member(nil), g.members...) {
		if g.unsynced[m.id] {
			g.because("%v did not sync within the rebalance timeout", m)
			g.expel(m)
		}
	}
	g.rebalance()
}

// park gives a call that waits for the log a deadline.
func (g *machine) park(c *call) {
	if c.answered || !c.late.IsZero() {
		return
	}
	c.late = g.now.Add(answerWithin)
	g.parked = append(g.parked, c)
	g.due(c.late)
}

// answerLate answers parked calls whose deadline has passed. Writes that are still queued are given up; one
// that is being appended goes on.
func (g *machine) answerLate() {
	kept := g.parked[:0]
	for _, c := range g.parked {
		if !c.answered && reached(c.late, g.now) {
			g.reply(c, refuse(c.Request, kerror.CoordinatorNotAvailable))
		}
		if !c.answered {
			kept = append(kept, c)
		}
	}
	clear(g.parked[len(kept):])
	g.parked = kept
	g.reads, g.confirmed = unanswered(g.reads), unanswered(g.confirmed)
}

func unanswered(calls []*call) []*call {
	var kept []*call
	for _, c := range calls {
		if !c.answered {
			kept = append(kept, c)
		}
	}
	return kept
}
