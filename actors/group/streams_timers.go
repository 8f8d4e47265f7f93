package group

import (
	"time"

	"chronik/actors/group/streams"
	"chronik/protocol/acl"
	"chronik/protocol/kerror"
	"chronik/protocol/quota"
)

// streaming is the state of a streams group that is not stored. A new coordinator starts all deadlines
// anew.
type streaming struct {
	memory  streams.Memory
	reports streams.Reports
	session map[string]time.Time // a member without a heartbeat until then is removed
	revoke  map[string]revokeBy  // for members that have to give tasks back
	missing map[string]bool      // members whose removal is queued
	begins  bool                 // making the first target assignment is queued
	refused map[string]string    // internal topics that could not be created, and why

	heard       bool                             // a heartbeat has come since the group was loaded
	mayUseTopic func(acl.Operation, string) bool // of the last one
	mutations   quota.Account                    // likewise
	user        string                           // likewise
}

func (s *streaming) soonest() (at time.Time) {
	take := func(t time.Time) {
		if !t.IsZero() && (at.IsZero() || t.Before(at)) {
			at = t
		}
	}
	for id, t := range s.session {
		if !s.missing[id] {
			take(t)
		}
	}
	for id, r := range s.revoke {
		if !s.missing[id] {
			take(r.at)
		}
	}
	if !s.begins {
		take(s.memory.DelayedUntil)
	}
	return at
}

// streamerHeard restarts a member's session timeout.
func (g *machine) streamerHeard(id string) {
	if g.streams != nil && g.streams.Members[id] != nil && g.streaming.session != nil {
		g.streaming.session[id] = g.now.Add(g.limits().streams.Session)
		g.due(g.streaming.session[id])
	}
}

// watchStreamers sets the deadlines of members that are new or have to give tasks back, and drops those of
// members that have left.
func (g *machine) watchStreamers() {
	s := &g.streaming
	if g.streams == nil {
		*s = streaming{}
		return
	}
	if s.session == nil {
		s.session, s.revoke, s.missing = map[string]time.Time{}, map[string]revokeBy{}, map[string]bool{}
	}
	for id, m := range g.streams.Members {
		if s.session[id].IsZero() {
			g.streamerHeard(id)
		}
		if r, ok := s.revoke[id]; m.State != streams.Unrevoked {
			delete(s.revoke, id)
		} else if !ok || r.epoch != m.Epoch {
			s.revoke[id] = revokeBy{g.now.Add(millis(m.RebalanceTimeout)), m.Epoch}
			g.due(s.revoke[id].at)
		}
	}
	for id := range s.session {
		if g.streams.Members[id] == nil {
			delete(s.session, id)
			s.reports.Forget(id)
			delete(s.revoke, id)
			delete(s.missing, id)
		}
	}
	if !s.memory.DelayedUntil.IsZero() {
		g.due(s.memory.DelayedUntil)
	}
}

// streamerOverstayed returns why a member must be removed, or "" if it may stay.
func (g *machine) streamerOverstayed(id string) string {
	r, revoking := g.streaming.revoke[id]
	name := streamerName(g.streams.Members[id])
	switch {
	case reached(g.streaming.session[id], g.now):
		return name + " sent no heartbeat within its session timeout"
	case revoking && reached(r.at, g.now):
		return name + " did not revoke tasks within its rebalance timeout"
	}
	return ""
}

func streamerName(m *streams.Member) string { return "member " + m.ID + " (" + m.ClientID + ")" }

// missStreamers removes the members of a streams group that have missed a deadline, and makes the group's
// first target assignment when it is due.
func (g *machine) missStreamers() {
	if g.streams == nil {
		return
	}
	for _, id := range g.streams.IDs() {
		if !g.streaming.missing[id] && g.streamerOverstayed(id) != "" {
			g.streaming.missing[id] = true
			g.missStreamer(id)
		}
	}
	if !g.streaming.begins && reached(g.streaming.memory.DelayedUntil, g.now) {
		g.streaming.begins = true
		g.beginStreams()
	}
}

// missStreamer removes a member if it is still overdue when its turn in the queue comes.
func (g *machine) missStreamer(id string) {
	var d *streams.Draft
	g.enqueue(&op{decide: func() []record {
		if g.streams == nil || g.streams.Members[id] == nil {
			return nil
		}
		why := g.streamerOverstayed(id)
		if why == "" {
			delete(g.streaming.missing, id)
			return nil
		}
		d = g.streamsDraft()
		d.Expel(why, id)
		g.flight.deciding = d.Why
		return encoded(g.id, d.Facts)
	}, done: func(code kerror.Code) {
		g.flight.deciding = ""
		delete(g.streaming.missing, id)
		if code != kerror.None { // not stored: try again later
			g.streaming.session[id] = g.now.Add(answerWithin)
			g.due(g.streaming.session[id])
			return
		}
		g.settleStreams(d)
	}})
}

// beginStreams makes the first target assignment of a group that has waited for members.
func (g *machine) beginStreams() {
	var d *streams.Draft
	g.enqueue(&op{decide: func() []record {
		if g.streaming.begins = false; g.streams == nil {
			return nil
		}
		d = g.streamsDraft()
		if d.Begin(); len(d.Facts) == 0 {
			g.settleStreams(d)
			g.streaming.memory.DelayedUntil = time.Time{}
		}
		return encoded(g.id, d.Facts)
	}, done: func(code kerror.Code) {
		if code != kerror.None { // the next heartbeat makes the assignment
			g.streaming.memory.DelayedUntil = time.Time{}
			return
		}
		g.settleStreams(d)
	}})
}
