package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// restore makes a group that was stored with members Stable. Each member has a session timeout to send a
// heartbeat.
func (g *classicGroup) restore() {
	defer g.recalled()
	if g.stored == nil {
		return
	}
	v := g.stored
	g.protocolType, g.generation, g.protocol = v.ProtocolType, v.Generation, v.Protocol
	if v.CurrentStateTimestamp >= 0 {
		g.stamp = time.UnixMilli(v.CurrentStateTimestamp)
	}
	for i := range v.Members {
		g.restoreMember(&v.Members[i])
	}
	g.leader = ""
	if len(g.members) == 0 {
		g.subscribed = map[string]bool{}
		return
	}
	g.leader = g.members[0].id
	if v.Leader != nil && g.byID[*v.Leader] != nil {
		g.leader = *v.Leader
	}
	g.state = stable
	g.subscribed = g.subscriptions()
	if limit := g.limits().maxSize; limit > 0 && len(g.members) > limit {
		g.flight.because("the group has more members than group.max.size")
		g.rebalance()
	}
}

func (g *classicGroup) restoreMember(x *kmsg.GroupMetadataValueMember) {
	m := &member{
		id: x.MemberID, instance: x.InstanceID, clientID: x.ClientID, clientHost: x.ClientHost,
		rebalanceTimeout: millis(x.RebalanceTimeoutMillis), sessionTimeout: millis(x.SessionTimeoutMillis),
		protocols:  []protocol{{name: g.protocolName(), metadata: x.Subscription}},
		assignment: x.Assignment,
	}
	if x.RebalanceTimeoutMillis < 0 { // version 0 of the value has none
		m.rebalanceTimeout = m.sessionTimeout
	}
	g.add(m)
	g.alive(m)
}

// recalled closes an episode of the flight recorder that was under way when the coordinator changed.
func (g *classicGroup) recalled() {
	switch e := g.flight.open(); {
	case e == nil:
	case g.state == stable && g.stamp.After(e.Began):
		e.TookMs, e.Epoch, e.Members = g.stamp.Sub(e.Began).Milliseconds(), g.generation, len(g.members)
	default:
		e.TookMs = unknownTook
	}
}
