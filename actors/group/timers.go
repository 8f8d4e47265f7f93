package group

import (
	"slices"
	"time"
)

// overdue removes members at once, so that there is nothing to decide later.
func (g *classicGroup) overdue() []decider {
	g.missMembers()
	if reached(g.joinWait.at, g.now) {
		g.joinTimeUp()
	}
	g.missSyncs()
	return nil
}

func (g *classicGroup) next() time.Time {
	if g.state == dead {
		return time.Time{}
	}
	soonest := g.joinWait.at
	for _, m := range g.members {
		if !m.waiting() {
			soonest = earlier(soonest, g.deadlines.of(m.id))
		}
	}
	for _, t := range g.pending {
		soonest = earlier(soonest, t)
	}
	return soonest
}

// missMembers removes members whose sessions have timed out, and new member ids that were not used in time.
func (g *classicGroup) missMembers() {
	missed := false
	for _, m := range append([]*member(nil), g.members...) {
		if g.deadlines.passed(m.id, sessionTimer) && !m.waiting() {
			g.flight.because("%v sent no heartbeat within its session timeout of %v", m, m.sessionTimeout)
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

// missSyncs removes the members that know the generation but have not asked for their assignment in time.
// That includes a leader that never sends the assignments, so that it cannot block the group.
func (g *classicGroup) missSyncs() {
	before := len(g.members)
	for _, m := range slices.Clone(g.members) {
		if g.deadlines.passed(m.id, syncTimer) {
			g.flight.because("%v did not sync within the rebalance timeout", m)
			g.expel(m)
		}
	}
	if len(g.members) < before {
		g.rebalance()
	}
}
