package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// restore derives the soft state from the persistent state after the log was replayed. A group that was
// stored with members is Stable, and each member has a session timeout to send a heartbeat.
func (g *machine) restore(now time.Time) {
	g.now = now
	if g.flight.since.IsZero() {
		g.flight.since = now
	}
	g.expiryAt = now.Add(g.limits().retentionCheck)
	g.due(g.expiryAt)
	defer g.recalled()
	if g.modern != nil {
		g.watchMembers()
		return
	}
	if g.shared != nil {
		g.watchSharers()
		return
	}
	if g.streams != nil {
		g.watchStreamers()
		return
	}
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
		g.because("the group has more members than group.max.size")
		g.rebalance()
	}
}

func (g *machine) restoreMember(x *kmsg.GroupMetadataValueMember) {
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

// begin starts the timers of a new group.
func (g *machine) begin(now time.Time) {
	g.now, g.flight.since = now, now
	g.expiryAt = now.Add(g.limits().retentionCheck)
	g.due(g.expiryAt)
}
