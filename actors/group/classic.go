package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/kerror"
)

// classicGroup is a group of the classic protocol. A group of no other kind is a classic one, even if it does
// not exist yet or any more.
type classicGroup struct {
	*groupIO
	log    *logQueue
	flight *recorder

	stored *kmsg.GroupMetadataValue // persistent; nil: none

	state        state
	previous     state
	closing      bool      // the group's tombstones are being written; then it is dead
	since        time.Time // when the state last changed; zero: unknown
	stamp        time.Time // since, as it is stored; unlike since, it survives a coordinator change
	protocolType string
	protocol     *string
	generation   int32
	leader       string             // member id, "" without members
	members      []*member          // in order of arrival
	byID         map[string]*member // members, by member id
	static       map[string]string  // group.instance.id -> member id
	pending      map[string]time.Time
	newcomers    bool            // somebody joined since the initial rebalance was last delayed
	subscribed   map[string]bool // topics of a consumer group's members; nil: not known
	joinWait     joinWait
	deadlines    deadlines

	memory  int64 // see bytes
	counted int   // members and pending ids when memory was computed; -1: it is out of date
}

func newClassicGroup(io *groupIO, log *logQueue, flight *recorder) classicGroup {
	return classicGroup{groupIO: io, log: log, flight: flight, deadlines: deadlines{io: io},
		byID: map[string]*member{}, static: map[string]string{}, pending: map[string]time.Time{}}
}

// reset forgets the members, since the group has changed its kind. Those with parked requests are told to
// join again.
func (g *classicGroup) reset() {
	for _, m := range g.members {
		g.supersede(m)
	}
	fresh := newClassicGroup(g.groupIO, g.log, g.flight)
	fresh.stored = g.stored
	fresh.since = g.since
	fresh.stamp = g.stamp
	*g = fresh
}

// resign answers the parked requests of members with code.
func (g *classicGroup) resign(code kerror.Code) {
	for _, m := range g.members {
		for _, c := range [...]*call{m.join, m.sync} {
			if c != nil {
				g.reply(c, refuse(c.Request, code))
			}
		}
		m.join, m.sync = nil, nil
	}
}

// unused reports whether nobody is in the group or about to join it.
func (g *classicGroup) unused() bool { return g.state == empty && len(g.pending) == 0 }

// enter changes the state. It panics if the change is illegal.
func (g *classicGroup) enter(s state) {
	if !s.mayFollow(g.state) {
		panic("BUG: group " + g.id + " goes from " + g.state.String() + " to " + s.String())
	}
	g.previous = g.state
	g.state = s
	g.since = g.now
	g.stamp = g.limits().expiry.Stamp(g.now)
}

// close returns the decision to write the tombstones after which the group is dead, whatever its kind was.
func (g *classicGroup) close(tombstones []record) decision {
	g.closing = true
	return decision{records: tombstones, failed: func() { g.closing = false }, stored: func() {
		g.closing = false
		clear(g.pending)
		g.enter(dead)
	}}
}

func (g *classicGroup) name() string { return typeClassic }

func (g *classicGroup) status() status { return status{g.protocolType, g.state.String(), g.generation} }

func (g *classicGroup) size() int { return len(g.members) }

// settled is never true: a classic group tells the flight recorder itself when a rebalance ends.
func (g *classicGroup) settled() bool { return false }

func (g *classicGroup) waitingFor() (out []string) {
	for _, m := range g.members {
		switch {
		case g.state == preparing && m.join == nil:
			out = append(out, m.String()+" has not rejoined")
		case g.state == completing && g.deadlines.running(m.id, syncTimer):
			out = append(out, m.String()+" has not sent SyncGroup")
		}
	}
	return out
}

func (g *classicGroup) serve(c *call) decider {
	switch req := c.Request.(type) {
	case *kmsg.JoinGroupRequest:
		g.joinGroup(c, req)
	case *kmsg.SyncGroupRequest:
		g.syncGroup(c, req)
	case *kmsg.HeartbeatRequest:
		g.heartbeat(c, req)
	case *kmsg.LeaveGroupRequest:
		g.leaveGroup(c, req)
	}
	return nil
}

func (g *classicGroup) yield(*kmsg.JoinGroupRequest) (decision, bool) { return decision{}, false }

// mayCommit requires the current identity and generation of a member. A commit that names no member, by an
// assign-only consumer or an administrator, needs an empty group.
func (g *classicGroup) mayCommit(req *kmsg.OffsetCommitRequest) kerror.Code {
	anonymous := req.Generation < 0 && req.MemberID == "" && req.InstanceID == nil
	switch {
	case req.Generation < 0 && g.state == empty:
		return kerror.None
	case anonymous:
		return kerror.UnknownMemberID
	}
	m, code := g.known(req.MemberID, req.InstanceID)
	switch {
	case m == nil:
		return code
	case req.Generation != g.generation:
		return kerror.IllegalGeneration
	case g.state == completing:
		// The member knows the generation but not yet its assignment. It may try again after the rebalance.
		return kerror.RebalanceInProgress
	}
	return kerror.None
}

// committing counts a member's commit as a heartbeat.
func (g *classicGroup) committing(id string) {
	if m := g.byID[id]; m != nil && (g.state == stable || g.state == preparing) {
		g.alive(m)
	}
}

func (g *classicGroup) mayFetch(*kmsg.OffsetFetchRequestGroup) kerror.Code { return kerror.None }

// subscribedTo reports whether a member subscribes to a topic. It assumes so if the consumers' subscriptions cannot be parsed.
func (g *classicGroup) subscribedTo(topic string) bool {
	if g.subscribed == nil {
		return g.protocolType == consumerProtocolType && g.state != empty
	}
	return g.subscribed[topic]
}

// retainedSince implements kind. For an empty group, retention counts from when it became empty. Nothing expires while
// subscriptions are unknown.
func (g *classicGroup) retainedSince(topic string, c committed, retention time.Duration) (time.Time, bool) {
	base := time.UnixMilli(c.CommittedAt)
	switch {
	case g.protocolType == "":
		return base, true
	case g.state == empty:
		if g.stamp.After(base) {
			base = g.stamp
		}
		return base, c.ExpireAt != noExpiry || g.now.Sub(g.since) >= retention // by the monotonic clock
	}
	known := g.state == stable && g.protocolType == consumerProtocolType && g.subscribed != nil
	return base, known && !g.subscribed[topic]
}

func (g *classicGroup) tombstones() []record { return []record{groupTombstone(g.id)} }
