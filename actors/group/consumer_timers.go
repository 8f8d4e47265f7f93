package group

import (
	"time"

	"chronik/actors/group/consumer"
	"chronik/protocol/kerror"
)

// watch holds the deadlines of a consumer group's members. It is not stored: a new coordinator starts all
// of them anew.
type watch struct {
	memory  consumer.Memory
	session map[string]time.Time // a member without a heartbeat until then is removed
	revoke  map[string]revokeBy  // for members that have to give partitions back
	join    map[string]time.Time // by when a member of the classic protocol must join again
	sync    map[string]time.Time // by when it must fetch its assignment
	missing map[string]bool      // members whose removal is queued
}

type revokeBy struct {
	at    time.Time
	epoch int32
}

func (w *watch) soonest() time.Time {
	var soonest time.Time
	take := func(t time.Time) {
		if soonest.IsZero() || t.Before(soonest) {
			soonest = t
		}
	}
	for _, times := range [...]map[string]time.Time{w.session, w.join, w.sync} {
		for id, t := range times {
			if !w.missing[id] {
				take(t)
			}
		}
	}
	for id, r := range w.revoke {
		if !w.missing[id] {
			take(r.at)
		}
	}
	return soonest
}

// heard restarts a member's session timeout.
func (g *machine) heard(id string) {
	if g.modern != nil && g.modern.Members[id] != nil {
		g.watch.session[id] = g.now.Add(g.sessionOf(g.modern.Members[id]))
		g.due(g.watch.session[id])
	}
}

// sessionOf returns a member's session timeout.
func (g *machine) sessionOf(m *consumer.Member) time.Duration {
	if m.Classic != nil {
		return millis(m.Classic.SessionTimeout)
	}
	return g.limits().consumer.Session
}

// watchMembers sets the deadlines of members that are new or have to give partitions back, and drops those
// of members that have left.
func (g *machine) watchMembers() {
	if g.modern == nil {
		g.watch = watch{memory: g.watch.memory}
		return
	}
	if g.watch.session == nil {
		g.watch = watch{memory: g.watch.memory, session: map[string]time.Time{}, revoke: map[string]revokeBy{},
			join: map[string]time.Time{}, sync: map[string]time.Time{}, missing: map[string]bool{}}
	}
	for id, m := range g.modern.Members {
		if g.watch.session[id].IsZero() {
			g.watch.session[id] = g.now.Add(g.sessionOf(m))
			g.due(g.watch.session[id])
		}
		if r, ok := g.watch.revoke[id]; m.State != consumer.Unrevoked || m.Classic != nil || m.Epoch == consumer.Away {
			delete(g.watch.revoke, id)
		} else if !ok || r.epoch != m.Epoch {
			g.watch.revoke[id] = revokeBy{g.now.Add(millis(m.RebalanceTimeout)), m.Epoch}
			g.due(g.watch.revoke[id].at)
		}
	}
	for id := range g.watch.session {
		if m := g.modern.Members[id]; m == nil {
			g.unwatch(id)
		} else if m.Classic == nil { // it may have used the classic protocol before
			delete(g.watch.join, id)
			delete(g.watch.sync, id)
		}
	}
}

// putOff postpones a member's deadlines to until, unless they are later already.
func (w *watch) putOff(id string, until time.Time) {
	for _, times := range [...]map[string]time.Time{w.session, w.join, w.sync} {
		if at, ok := times[id]; ok && at.Before(until) {
			times[id] = until
		}
	}
	if r, ok := w.revoke[id]; ok && r.at.Before(until) {
		w.revoke[id] = revokeBy{until, r.epoch}
	}
}

func (g *machine) unwatch(id string) {
	delete(g.watch.session, id)
	delete(g.watch.revoke, id)
	delete(g.watch.join, id)
	delete(g.watch.sync, id)
	delete(g.watch.missing, id)
}

// overstayed returns why a member must be removed, or "" if it may stay.
func (g *machine) overstayed(id string) string {
	m := g.modern.Members[id]
	r, revoking := g.watch.revoke[id]
	switch {
	case reached(g.watch.session[id], g.now):
		return consumerName(m) + " sent no heartbeat within its session timeout"
	case revoking && reached(r.at, g.now):
		return consumerName(m) + " did not revoke partitions within its rebalance timeout"
	case m.Classic != nil:
		return g.classicOverstayed(m)
	}
	return ""
}

// missConsumers removes the members of a consumer group that have missed a deadline.
func (g *machine) missConsumers() {
	if g.modern == nil {
		return
	}
	for _, id := range g.modern.IDs() {
		if !g.watch.missing[id] && g.overstayed(id) != "" {
			g.watch.missing[id] = true
			g.miss(id)
		}
	}
}

// miss removes a member if it is still overdue when its turn in the queue comes.
func (g *machine) miss(id string) {
	var d decision
	g.enqueue(&op{decide: func() []record {
		if g.modern == nil || g.modern.Members[id] == nil {
			return nil
		}
		why := g.overstayed(id)
		if why == "" {
			delete(g.watch.missing, id)
			return nil
		}
		d = g.expelConsumers(why, id)
		g.converting, g.flight.deciding = d.converts(), d.draft.Why
		return d.records(g.id)
	}, done: func(code kerror.Code) {
		g.decided()
		delete(g.watch.missing, id)
		if code != kerror.None { // not stored: try again later
			g.watch.putOff(id, g.now.Add(answerWithin))
			g.due(g.now.Add(answerWithin))
			return
		}
		g.settleDecision(&d)
	}})
}

func consumerName(m *consumer.Member) string { return "member " + m.ID + " (" + m.ClientID + ")" }

// expelConsumers returns the decision to remove members.
func (g *machine) expelConsumers(why string, ids ...string) decision {
	d := decision{draft: g.draft()}
	d.draft.Expel(why, ids...)
	g.downgrade(&d)
	return d
}
