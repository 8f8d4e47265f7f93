package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group/consumer"
	"chronik/protocol/kerror"
)

// A group changes its protocol in one append, with tombstones for the old protocol and records for the new
// one. Requests that members have parked are then answered with REBALANCE_IN_PROGRESS, so that they join
// again.

// upgrade starts a decision that turns this classic group into a consumer group.
func (g *machine) upgrade() (decision, error) {
	refused := func(why string) (decision, error) {
		return decision{}, &consumer.Refusal{Code: kerror.GroupIDNotFound, Text: "Cannot upgrade classic group " + g.id + " to consumer group because " + why}
	}
	l := g.limits().consumer
	switch {
	case !l.Upgrade:
		return refused("online upgrade is disabled.")
	case len(g.members) > 0 && g.protocolType != consumerProtocolType:
		return refused("the group does not use the consumer embedded protocol.")
	case len(g.members) > l.MaxSize:
		return refused("the group size exceeds the consumer group maximum size.")
	}
	d := decision{draft: g.draft(), before: []record{groupTombstone(g.id)}, stored: g.forgetClassic}
	if len(g.members) == 0 {
		return d, nil
	}
	var members []consumer.ClassicMember
	for _, m := range g.members {
		x := consumer.ClassicMember{ID: m.id, Instance: m.instance, ClientID: m.clientID, ClientHost: m.clientHost,
			RebalanceTimeout: int32(m.rebalanceTimeout.Milliseconds()), Assignment: m.assignment, Subscription: m.metadata(g.protocolName())}
		x.Classic.SessionTimeout = int32(m.sessionTimeout.Milliseconds())
		for _, p := range m.protocols {
			x.Classic.Protocols = append(x.Classic.Protocols, consumer.ClassicProtocol{Name: p.name, Metadata: p.metadata})
		}
		if x.Subscription == nil {
			x.Subscription = m.protocols[0].metadata
		}
		members = append(members, x)
	}
	return d, d.draft.Upgrade(g.generation, members)
}

// forgetClassic clears the state of a classic group. Members with parked requests are told to join again.
func (g *machine) forgetClassic() {
	for _, m := range g.members {
		g.supersede(m)
	}
	g.members, g.byID, g.static = nil, map[string]*member{}, map[string]string{}
	g.pending, g.unsynced, g.subscribed = map[string]time.Time{}, map[string]bool{}, nil
	g.state, g.previous, g.leader, g.protocolType, g.protocol, g.generation = empty, empty, "", "", nil, 0
	g.joinTimer, g.syncDeadline, g.newcomers = joinTimer{}, time.Time{}, false
}

// downgrade completes a decision that leaves only members of the classic protocol, so that the group
// becomes a classic one. Other decisions stay as they are.
func (g *machine) downgrade(d *decision) {
	if d.draft.Classic == nil {
		return
	}
	d.after = []record{groupRecord(g.id, d.draft.Classic)}
	d.stored = func() {
		g.forgetClassic()
		g.restore(g.now)
		g.because("%s; only classic members remain, so the group was downgraded to the classic protocol", d.draft.Why)
		g.rebalance()
		d.draft.Why = ""
	}
}

// decided clears what is set while a decision is being stored. If the decision would have changed the
// group's kind, timers have stood still, and are now checked again.
func (g *machine) decided() {
	if g.converting {
		g.due(g.now)
	}
	g.converting, g.flight.deciding = false, ""
}

// byProtocol calls classic or modern, depending on the group's protocol. If the group is being converted,
// it waits for the outcome first.
func (g *machine) byProtocol(c *call, classic, modern func()) {
	switch {
	case g.converting:
		g.afterWrites(c, func() {
			g.unpark(c)
			g.dispatch(c)
		})
	case g.modern != nil:
		modern()
	default:
		classic()
	}
}

// unpark removes the deadline of a call that no longer waits for the log.
func (g *machine) unpark(c *call) {
	for i, p := range g.parked {
		if p == c {
			g.parked = append(g.parked[:i:i], g.parked[i+1:]...)
			break
		}
	}
	c.late = time.Time{}
}

// replaceable reports whether a JoinGroup may turn the consumer group into a classic one: either it has no
// members, or all of them use the classic protocol except the static member that the join replaces. leaving
// names that member.
func (g *machine) replaceable(req *kmsg.JoinGroupRequest) (leaving []string, ok bool) {
	if len(g.modern.Members) == 0 {
		return nil, true
	}
	if req.InstanceID != nil && req.MemberID == "" && g.limits().consumer.Downgrade {
		if id, only := g.draft().OnlyOther(*req.InstanceID); only {
			return []string{id}, true
		}
	}
	return nil, false
}

// replaceByClassic deletes a replaceable consumer group and has the classic group that follows handle a
// JoinGroup.
func (g *machine) replaceByClassic(c *call, req *kmsg.JoinGroupRequest) {
	var d decision
	g.enqueue(&op{call: c, decide: func() []record {
		if g.modern == nil { // it may be of any kind by now
			g.unpark(c)
			g.dispatch(c)
			return nil
		}
		leaving, ok := g.replaceable(req)
		if !ok { // somebody joined while this waited for its turn
			g.unpark(c)
			g.consumerJoin(c, req)
			return nil
		}
		d = decision{draft: g.draft()}
		if len(leaving) > 0 {
			d.draft.Expel("a classic member replaced "+leaving[0], leaving...)
			g.downgrade(&d)
		}
		if len(d.after) == 0 {
			d.draft.Tombstones()
			d.stored = g.forgetClassic
		}
		g.converting, g.flight.deciding = true, d.draft.Why
		return d.records(g.id)
	}, done: func(code kerror.Code) {
		g.decided()
		if code != kerror.None {
			g.refuseJoin(c, req.MemberID, groupWriteError(code))
			return
		}
		g.settleDecision(&d)
		g.joinAfter(c, req)
	}})
}

// joinAfter handles a JoinGroup once the group is a classic one. It does nothing if the call was answered
// at its deadline: the client would never learn its member id.
func (g *machine) joinAfter(c *call, req *kmsg.JoinGroupRequest) {
	if !c.answered {
		g.unpark(c)
		g.joinGroup(c, req)
	}
}
