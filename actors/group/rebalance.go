package group

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/kerror"
)

// rebalance begins a rebalance if the state allows it. Otherwise it ends the one under way if all members
// have joined.
func (g *classicGroup) rebalance() {
	if preparing.mayFollow(g.state) {
		g.prepare()
	} else {
		g.completeJoinIfReady()
	}
}

func (g *classicGroup) prepare() {
	g.flight.rebalanceBegins(g.now, typeClassic)
	if g.state == completing {
		g.dropAssignments(kerror.RebalanceInProgress)
	}
	for _, m := range g.members {
		g.deadlines.stop(m.id, syncTimer)
	}
	if g.state == empty {
		delay := g.limits().initialDelay
		g.enter(preparing)
		g.newcomers = false
		g.startJoinTimer(joinWait{initial: true, delay: delay, remaining: max(g.rebalanceTimeout()-delay, 0)})
		return
	}
	g.enter(preparing)
	if g.allJoined() {
		g.completeJoin()
		return
	}
	g.startJoinTimer(joinWait{delay: g.rebalanceTimeout()})
}

func (g *classicGroup) startJoinTimer(t joinWait) {
	t.at = g.now.Add(t.delay)
	g.joinWait = t
	g.due(t.at)
}

// joinTimeUp handles the expiry of the join timer.
func (g *classicGroup) joinTimeUp() {
	t := g.joinWait
	g.joinWait = joinWait{}
	if g.state != preparing {
		return
	}
	if t.initial && g.newcomers && t.remaining > 0 {
		g.newcomers = false
		delay := min(g.limits().initialDelay, t.remaining)
		g.startJoinTimer(joinWait{initial: true, delay: delay, remaining: max(t.remaining-delay, 0)})
		return
	}
	g.completeJoin()
}

// completeJoinIfReady ends a rebalance once all members have joined. The initial rebalance always waits for
// its full delay.
func (g *classicGroup) completeJoinIfReady() {
	if g.state == preparing && g.previous != empty && g.allJoined() {
		g.completeJoin()
	}
}

// completeJoin begins the next generation with the members that have joined. Of the others, dynamic members
// are removed, and static ones stay until their sessions time out.
func (g *classicGroup) completeJoin() {
	g.joinWait = joinWait{}
	for _, m := range append([]*member(nil), g.members...) {
		if m.join == nil && !m.static() {
			g.flight.cause = ""
			g.flight.because("%v did not rejoin within the rebalance timeout of %v", m, g.rebalanceTimeout())
			g.flight.rebalanceBegins(g.now, typeClassic)
			g.remove(m)
		}
	}
	if len(g.members) > 0 && !g.electLeader() {
		// Only static members are left, and none has joined: wait until one does or their sessions time
		// out. A client may have set a rebalance timeout of 0.
		g.startJoinTimer(joinWait{delay: max(g.rebalanceTimeout(), time.Second)})
		return
	}
	g.generation++
	if len(g.members) == 0 {
		g.protocol, g.subscribed = nil, map[string]bool{}
		g.enter(empty)
		g.flight.rebalanceEnds(g.now, typeClassic, g.generation, 0)
		g.storeEmpty()
		return
	}
	name := g.elect()
	g.protocol = &name
	g.subscribed = g.subscriptions()
	g.enter(completing)
	timeout := g.rebalanceTimeout()
	for _, m := range g.members {
		if m.join != nil {
			g.answerJoin(m.join, m.id, m.id == g.leader, false)
		}
		m.join, m.unknown = nil, false
		g.alive(m)
		g.deadlines.start(m.id, syncTimer, timeout)
	}
}

// electLeader keeps the leader if it has joined, else chooses the first member that has. It returns false
// if nobody has joined.
func (g *classicGroup) electLeader() bool {
	if l := g.byID[g.leader]; l != nil && l.join != nil {
		return true
	}
	for _, m := range g.members {
		if m.join != nil {
			g.leader = m.id
			return true
		}
	}
	return false
}

// dropAssignments clears the generation's assignments and answers the waiting SyncGroup requests with code.
func (g *classicGroup) dropAssignments(code kerror.Code) {
	for _, m := range g.members {
		m.assignment = nil
		g.answerSync(m, code)
	}
}

// giveAssignments answers the waiting SyncGroup requests, once the assignments are stored.
func (g *classicGroup) giveAssignments() {
	for _, m := range g.members {
		g.answerSync(m, kerror.None)
	}
}

func (g *classicGroup) answerSync(m *member, code kerror.Code) {
	if m.sync == nil {
		return
	}
	if code == kerror.None {
		g.reply(m.sync, g.syncResponse(m.sync.Request.GetVersion(), m))
	} else {
		g.reply(m.sync, refuse(m.sync.Request, code))
	}
	m.sync = nil
	g.alive(m)
}

// subscriptions returns the topics to which the members of a consumer group subscribe, or nil if that is
// unknown.
func (g *classicGroup) subscriptions() map[string]bool {
	if g.protocolType != consumerProtocolType || g.protocol == nil {
		return nil
	}
	topics := map[string]bool{}
	for _, m := range g.members {
		names, ok := m.topics(*g.protocol)
		if !ok {
			return nil
		}
		for _, t := range names {
			topics[t] = true
		}
	}
	return topics
}

// topics returns the sorted set of topics in a consumer's subscription. ok is false if that cannot be parsed.
func (m *member) topics(protocol string) (names []string, ok bool) {
	// All versions begin with the fields of version 0, and only these are needed. Some clients omit
	// fields that their version should have.
	raw := slices.Clone(m.metadata(protocol))
	copy(raw, []byte{0, 0})
	var s kmsg.ConsumerMemberMetadata
	if err := s.ReadFrom(raw); err != nil {
		return nil, false
	}
	slices.Sort(s.Topics)
	return slices.Compact(s.Topics), true
}

// changedTopics reports whether a consumer is known to subscribe to other topics than its old incarnation.
func (g *classicGroup) changedTopics(old, m *member) bool {
	if g.protocolType != consumerProtocolType {
		return false
	}
	before, knownBefore := old.topics(g.protocolName())
	now, knownNow := m.topics(g.protocolName())
	return knownBefore && knownNow && !slices.Equal(before, now)
}

// storeEmpty records that the group has no members. The group is Empty even if that fails: a coordinator
// that loads the older record waits for the members' heartbeats, and removes them after a session timeout.
func (g *classicGroup) storeEmpty() {
	generation := g.generation
	g.log.enqueue(&op{decide: func() []record {
		if g.state != empty || g.generation != generation {
			return nil
		}
		return []record{g.metadataRecord()}
	}, done: func(kerror.Code) {}})
}

// metadataRecord returns the group's record as it is stored, without parked requests and timers.
func (g *classicGroup) metadataRecord() record {
	v := kmsg.NewGroupMetadataValue()
	v.Version = groupValueVersion
	v.ProtocolType, v.Generation, v.Protocol, v.CurrentStateTimestamp = g.protocolType, g.generation, g.protocol, -1
	if g.leader != "" {
		leader := g.leader
		v.Leader = &leader
	}
	if !g.stamp.IsZero() {
		v.CurrentStateTimestamp = g.stamp.UnixMilli()
	}
	for _, m := range g.members {
		x := kmsg.NewGroupMetadataValueMember()
		x.MemberID, x.InstanceID, x.ClientID, x.ClientHost = m.id, m.instance, m.clientID, m.clientHost
		x.RebalanceTimeoutMillis, x.SessionTimeoutMillis = int32(m.rebalanceTimeout.Milliseconds()), int32(m.sessionTimeout.Milliseconds())
		x.Subscription, x.Assignment = m.metadata(g.protocolName()), m.assignment
		v.Members = append(v.Members, x)
	}
	return groupRecord(g.id, &v)
}
