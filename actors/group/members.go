package group

import (
	"slices"
	"time"

	"chronik/actors/group/consumer"
	"chronik/protocol/kerror"
)

// consumerProtocolType is the protocol type of consumers, the only one whose subscriptions can be parsed
// here.
const consumerProtocolType = "consumer"

func (g *classicGroup) add(m *member) {
	if len(g.members) == 0 {
		g.leader = m.id
	}
	g.members = append(g.members, m)
	g.byID[m.id] = m
	if m.static() {
		g.static[*m.instance] = m.id
	}
	delete(g.pending, m.id)
}

// remove removes a member. The caller answers its parked calls. If it was the leader, the member that has
// been there longest takes its place.
func (g *classicGroup) remove(m *member) {
	g.members = slices.DeleteFunc(g.members, func(x *member) bool { return x == m })
	delete(g.byID, m.id)
	g.deadlines.forget(m.id)
	if m.static() && g.static[*m.instance] == m.id {
		delete(g.static, *m.instance)
	}
	if g.leader == m.id {
		g.leader = ""
		if len(g.members) > 0 {
			g.leader = g.members[0].id
		}
	}
}

// known looks up a member and checks its identity as Kafka does: first the instance id, then the member id.
func (g *classicGroup) known(id string, instance *string) (*member, kerror.Code) {
	if instance != nil {
		switch current, ok := g.static[*instance]; {
		case !ok:
			return nil, kerror.UnknownMemberID
		case current != id:
			return nil, kerror.FencedInstanceID
		}
	}
	m := g.byID[id]
	if m == nil {
		return nil, kerror.UnknownMemberID
	}
	return m, kerror.None
}

// alive restarts a member's session timeout.
func (g *classicGroup) alive(m *member) { g.deadlines.start(m.id, sessionTimer, m.sessionTimeout) }

// rebalanceTimeout returns the longest rebalance timeout of all members.
func (g *classicGroup) rebalanceTimeout() time.Duration {
	var longest time.Duration
	for _, m := range g.members {
		longest = max(longest, m.rebalanceTimeout)
	}
	return longest
}

// supports reports whether a member with these protocols can join: one of them must be supported by all
// members.
func (g *classicGroup) supports(protocolType string, ps []protocol) bool {
	if g.state == empty {
		return protocolType != "" && len(ps) > 0
	}
	if protocolType != g.protocolType {
		return false
	}
	common := g.common()
	return slices.ContainsFunc(ps, func(p protocol) bool { return common(p.name) })
}

// common returns a function that reports whether all members support a protocol.
func (g *classicGroup) common() func(name string) bool {
	lists := make([][]protocol, len(g.members))
	for i, m := range g.members {
		lists[i] = m.protocols
	}
	return consumer.InCommon(lists, func(p protocol) string { return p.name })
}

// elect returns the protocol for the next generation. Each member votes for the first of its protocols that
// all members support. A tie goes to the one that got its first vote earlier, so that the choice does not
// depend on map order.
func (g *classicGroup) elect() string {
	votes, common := map[string]int{}, g.common()
	best := ""
	var order []string
	for _, m := range g.members {
		for _, p := range m.protocols {
			if common(p.name) {
				if votes[p.name] == 0 {
					order = append(order, p.name)
				}
				votes[p.name]++
				break
			}
		}
	}
	for _, name := range order {
		if best == "" || votes[name] > votes[best] {
			best = name
		}
	}
	return best
}

// joined counts the members whose JoinGroup is parked.
func (g *classicGroup) joined() int {
	n := 0
	for _, m := range g.members {
		if m.join != nil {
			n++
		}
	}
	return n
}

func (g *classicGroup) allJoined() bool { return g.joined() == len(g.members) && len(g.pending) == 0 }

// protocolName returns the generation's protocol, or "" if there is none.
func (g *classicGroup) protocolName() string {
	if g.protocol == nil {
		return ""
	}
	return *g.protocol
}
