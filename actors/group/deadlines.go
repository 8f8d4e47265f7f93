package group

import (
	"slices"
	"time"
)

// timer names one of a member's deadlines. A member that misses any of them is removed.
type timer uint8

const (
	sessionTimer timer = iota // to send a heartbeat
	revokeTimer               // to give partitions or tasks back
	rejoinTimer               // to join again, with the classic protocol
	syncTimer                 // to fetch its assignment, with the classic protocol
	timerCount
)

// memberTimers are the deadlines of one member.
type memberTimers struct {
	at       [timerCount]time.Time // zero: not running
	epoch    int32                 // the member's epoch when revokeTimer started
	removing bool                  // its removal is queued
}

// deadlines holds the timers of the members of a group of any kind. They are not stored: a new coordinator
// starts all of them anew.
type deadlines struct {
	io      *groupIO
	members map[string]*memberTimers
}

// start starts a timer, or restarts it.
func (d *deadlines) start(id string, t timer, timeout time.Duration) {
	m := d.members[id]
	if m == nil {
		if d.members == nil {
			d.members = map[string]*memberTimers{}
		}
		m = &memberTimers{}
		d.members[id] = m
	}
	m.at[t] = d.io.now.Add(timeout)
	d.io.due(m.at[t])
}

func (d *deadlines) stop(id string, t timer) {
	if m := d.members[id]; m != nil {
		m.at[t] = time.Time{}
	}
}

// at returns when a timer expires, or zero if it is not running.
func (d *deadlines) at(id string, t timer) time.Time {
	if m := d.members[id]; m != nil {
		return m.at[t]
	}
	return time.Time{}
}

func (d *deadlines) running(id string, t timer) bool { return !d.at(id, t).IsZero() }

func (d *deadlines) passed(id string, t timer) bool { return reached(d.at(id, t), d.io.now) }

// revoking runs a member's revokeTimer while it has partitions or tasks to revoke. Each epoch has its own timeout.
func (d *deadlines) revoking(id string, unrevoked bool, epoch int32, timeout time.Duration) {
	switch {
	case !unrevoked:
		d.stop(id, revokeTimer)
	case !d.running(id, revokeTimer) || d.members[id].epoch != epoch:
		d.start(id, revokeTimer, timeout)
		d.members[id].epoch = epoch
	}
}

func (d *deadlines) forget(id string) { delete(d.members, id) }

// rename passes a member's timers on to its new id.
func (d *deadlines) rename(old, id string) {
	d.members[id] = d.members[old]
	d.forget(old)
}

// keepOnly drops the timers of all but the given members, and returns the ids of the dropped members.
func keepOnly[M any](d *deadlines, members map[string]M) (gone []string) {
	for id := range d.members {
		if _, ok := members[id]; !ok {
			d.forget(id)
			gone = append(gone, id)
		}
	}
	return gone
}

// of returns a member's earliest deadline, or zero if it has none or is being removed.
func (d *deadlines) of(id string) (soonest time.Time) {
	if m := d.members[id]; m != nil && !m.removing {
		for _, at := range m.at {
			soonest = earlier(soonest, at)
		}
	}
	return soonest
}

// next returns the earliest deadline of all members.
func (d *deadlines) next() (soonest time.Time) {
	for id := range d.members {
		soonest = earlier(soonest, d.of(id))
	}
	return soonest
}

// missed returns the first timer of a member that has expired.
func (d *deadlines) missed(id string) (t timer, ok bool) {
	for t := range timerCount {
		if d.passed(id, t) {
			return t, true
		}
	}
	return 0, false
}

// removals returns a decider for each member that has missed a deadline, in the order of their ids. It calls
// expel if the member is still overdue when its turn in the queue comes.
func (d *deadlines) removals(expel func(id string, missed timer) decision) (out []decider) {
	var ids []string
	for id, m := range d.members {
		if reached(d.of(id), d.io.now) {
			m.removing = true
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	for _, id := range ids {
		out = append(out, func() (decision, error) {
			t, overdue := d.missed(id)
			if !overdue {
				d.cancelRemoval(id, time.Time{})
				return decision{}, nil
			}
			x := expel(id, t)
			x.failed = func() { d.cancelRemoval(id, d.io.now.Add(answerWithin)) }
			return x, nil
		})
	}
	return out
}

// cancelRemoval cancels the removal of a member, and postpones those of its deadlines that are before until.
func (d *deadlines) cancelRemoval(id string, until time.Time) {
	m := d.members[id]
	if m == nil {
		return
	}
	m.removing = false
	for t, at := range m.at {
		if !at.IsZero() && at.Before(until) {
			m.at[t] = until
		}
	}
	d.io.due(d.of(id))
}

// overstayed returns the reason for removing a member that missed this deadline. owned names the unit of assignment,
// partitions or tasks.
func (t timer) overstayed(owned string) string {
	switch t {
	case revokeTimer:
		return " did not revoke " + owned + " within its rebalance timeout"
	case rejoinTimer:
		return " did not rejoin within its rebalance timeout"
	case syncTimer:
		return " did not sync within its rebalance timeout"
	}
	return " sent no heartbeat within its session timeout"
}

// earlier returns the earlier of two deadlines. Zero means none.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || (!b.IsZero() && b.Before(a)) {
		return b
	}
	return a
}

func reached(t, now time.Time) bool { return !t.IsZero() && !t.After(now) }
