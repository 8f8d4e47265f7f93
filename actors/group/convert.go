package group

import (
	"cmp"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group/consumer"
	"chronik/actors/group/share"
	"chronik/actors/group/streams"
	"chronik/protocol/kerror"
)

// The requests with which members join decide the kind of a group. It changes in one append, with tombstones
// for the old kind and records for the new one. Requests that members have parked are then answered with
// REBALANCE_IN_PROGRESS, so that they join again.

// classicRequest handles a request of the classic protocol. If the group is being converted, it waits for the outcome
// first. A streams group need not: it is converted only without members, so every member id is unknown either way.
func (g *machine) classicRequest(c *call) {
	k := g.kind()
	if g.converting && k != &g.streams {
		g.log.afterWrites(c, func() { g.redispatch(c) })
		return
	}
	if req, ok := c.Request.(*kmsg.JoinGroupRequest); ok {
		if req.MemberID != "" && g.vacant() {
			g.reply(c, refuse(req, kerror.UnknownMemberID))
			return
		}
		if _, ok := k.yield(req); ok {
			g.replaceByClassic(c, req, k)
			return
		}
	}
	if decide := k.serve(c); decide != nil {
		g.log.submit(g.storing(c, decide))
	}
}

// redispatch handles a call that has waited for the log. It does nothing if the call was answered at its
// deadline: a client that joins would never learn its member id.
func (g *machine) redispatch(c *call) {
	if !c.answered {
		g.log.unpark(c)
		g.dispatch(c)
	}
}

// replaceByClassic deletes a group of kind k, and has the classic group that follows handle a JoinGroup.
func (g *machine) replaceByClassic(c *call, req *kmsg.JoinGroupRequest, k kind) {
	g.log.enqueue(g.storing(c, func() (decision, error) {
		join := func() { g.redispatch(c) }
		if g.kind() != k { // it changed while this waited for its turn
			return decision{stored: join}, nil
		}
		d, ok := k.yield(req) // somebody may have joined meanwhile
		d.converts = ok
		return d.then(join), nil
	}))
}

// unavailable returns an error for heartbeats while the group is being deleted.
func (g *machine) unavailable() error {
	if g.dead() || g.classic.closing {
		return consumer.Refuse(kerror.CoordinatorNotAvailable, "%s", kerror.CoordinatorNotAvailable.Text())
	}
	return nil
}

// noConsumerGroup returns a refusal if the group is of a kind that cannot become a consumer group.
func (g *machine) noConsumerGroup() error {
	if g.kind() == &g.classic {
		return nil
	}
	return g.require(&g.consumer, "Group")
}

// consumerHeartbeat handles ConsumerGroupHeartbeat 0-1. A member that joins creates the consumer group: in
// place of an empty classic group, or by upgrading a classic group with members if that is allowed.
func (g *machine) consumerHeartbeat(c *call, req *kmsg.ConsumerGroupHeartbeatRequest) {
	if err := cmp.Or(g.noConsumerGroup(), consumer.Check(req)); err != nil {
		g.reply(c, refusal(req, err))
		return
	}
	g.consumer.arrived(req.MemberID, req.MemberEpoch)
	g.log.submit(g.storing(c, func() (decision, error) {
		if err := g.unavailable(); err != nil {
			return decision{}, err
		}
		creates := req.MemberEpoch == 0 && g.kind() == &g.classic
		if err := g.require(&g.consumer, "Group"); err != nil && !creates {
			return decision{}, err
		}
		draft := g.consumer.draft()
		if creates && !g.classic.unused() {
			if err := g.classic.upgrade(draft); err != nil {
				return decision{}, err
			}
		}
		d, err := g.consumer.heartbeat(c, req, draft)
		if creates {
			g.classic.markReplaced(&d)
		}
		return d, err
	}))
}

// streamsHeartbeat handles StreamsGroupHeartbeat 0-1. A streams group may replace an empty classic one.
func (g *machine) streamsHeartbeat(c *call, req *kmsg.StreamsGroupHeartbeatRequest) {
	if err := streams.Check(req); err != nil {
		g.reply(c, refusal(req, err))
		return
	}
	g.streams.arrived(req.MemberID, req.MemberEpoch)
	g.log.submit(g.storing(c, func() (decision, error) {
		if err := g.unavailable(); err != nil {
			return decision{}, err
		}
		subject := "Streams group"
		if req.MemberEpoch <= streams.Leaving {
			subject = "Group"
		}
		creates := req.MemberEpoch == 0 && g.kind() == &g.classic && g.classic.unused()
		if err := g.require(&g.streams, subject); err != nil && !creates {
			return decision{}, err
		}
		d, err := g.streams.heartbeat(c, req)
		if creates {
			g.classic.markReplaced(&d)
		}
		return d, err
	}))
}

// shareHeartbeat handles ShareGroupHeartbeat 1. A share group replaces no other.
func (g *machine) shareHeartbeat(c *call, req *kmsg.ShareGroupHeartbeatRequest) {
	if err := share.Check(req); err != nil {
		g.reply(c, refusal(req, err))
		return
	}
	g.share.arrived(req.MemberID, req.MemberEpoch)
	g.log.submit(g.storing(c, func() (decision, error) {
		if err := g.unavailable(); err != nil {
			return decision{}, err
		}
		creates := req.MemberEpoch == 0 && g.absent()
		if err := g.require(&g.share, "Share group"); err != nil && !creates {
			return decision{}, err
		}
		return g.share.heartbeat(c, req)
	}))
}

// markReplaced marks d as replacing this classic group, and prepends the group's tombstone if one is needed.
func (g *classicGroup) markReplaced(d *decision) {
	d.converts = true
	if g.stored != nil || !g.unused() {
		d.records = append(g.tombstones(), d.records...)
	}
}

// upgrade fills the draft of the consumer group that replaces this classic group.
func (g *classicGroup) upgrade(d *consumer.Draft) error {
	refused := func(why string) error {
		return &consumer.Refusal{Code: kerror.GroupIDNotFound, Text: "Cannot upgrade classic group " + g.id + " to consumer group because " + why}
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
	if len(g.members) == 0 {
		return nil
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
	return d.Upgrade(g.generation, members)
}
