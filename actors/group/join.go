package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/kerror"
)

// joinGroup handles JoinGroup 0-9.
//
// Version notes: 0 has no rebalance timeout. From 4 on, a new dynamic member first gets its id and joins
// again with it (KIP-394). 5 adds static members (KIP-345). 8 adds a reason (KIP-800), which is only
// recorded. From 9 on, a restarted static member that leads the group is told to skip the assignment
// (KIP-814).
func (g *classicGroup) joinGroup(c *call, req *kmsg.JoinGroupRequest) {
	fresh := req.MemberID == ""
	switch {
	case g.state == dead, g.closing:
		g.refuseJoin(c, req.MemberID, kerror.CoordinatorNotAvailable)
	case !g.room(req):
		delete(g.pending, req.MemberID)
		if m := g.byID[req.MemberID]; m != nil {
			g.remove(m)
		}
		g.refuseJoin(c, "", kerror.GroupMaxSizeReached)
		g.completeJoinIfReady()
	case !g.supports(req.ProtocolType, protocolsOf(req)):
		g.refuseJoin(c, req.MemberID, kerror.InconsistentGroupProtocol)
	case fresh:
		g.joinNew(c, req)
	default:
		g.joinKnown(c, req)
	}
}

// room reports whether group.max.size lets a member join. While a rebalance is being prepared, only members
// that have already joined count, so that a group that was too large shrinks to the limit.
func (g *classicGroup) room(req *kmsg.JoinGroupRequest) bool {
	limit := g.limits().maxSize
	m := g.byID[req.MemberID]
	if req.MemberID == "" && req.InstanceID != nil { // a static member that returns takes its own place
		m = g.byID[g.static[*req.InstanceID]]
	}
	switch {
	case limit <= 0, g.state == empty:
		return true
	case g.state == preparing:
		return m != nil && m.join != nil || g.joined() < limit
	default:
		return m != nil || len(g.members) < limit
	}
}

func (g *classicGroup) joinNew(c *call, req *kmsg.JoinGroupRequest) {
	if req.InstanceID != nil {
		id := g.newMemberID(*req.InstanceID)
		if current, ok := g.static[*req.InstanceID]; ok {
			g.replaceStatic(c, req, g.byID[current], id)
			return
		}
		g.addMember(c, req, id)
		return
	}
	id := g.newMemberID(c.ClientID)
	if req.Version >= 4 {
		deadline := g.now.Add(millis(req.SessionTimeoutMillis))
		g.pending[id] = deadline
		g.due(deadline)
		g.refuseJoin(c, id, kerror.MemberIDRequired)
		return
	}
	g.addMember(c, req, id)
}

func (g *classicGroup) joinKnown(c *call, req *kmsg.JoinGroupRequest) {
	if _, ok := g.pending[req.MemberID]; ok && req.InstanceID == nil {
		g.addMember(c, req, req.MemberID)
		return
	}
	m, code := g.known(req.MemberID, req.InstanceID)
	if code != kerror.None {
		g.refuseJoin(c, req.MemberID, code)
		return
	}
	same := m.offers(protocolsOf(req))
	switch {
	case g.state == preparing:
		g.rejoin(c, req, m)
	case g.state == completing && same:
		// The response to its JoinGroup was lost: send the same again.
		g.answerJoin(c, m.id, g.leader == m.id, false)
	case g.state == stable && same && g.leader != m.id:
		// The member lost track of the generation. A leader that joins again wants a new assignment
		// instead.
		g.answerJoin(c, m.id, false, false)
	case g.state == completing, g.state == stable:
		g.rejoin(c, req, m)
	default:
		g.refuseJoin(c, req.MemberID, kerror.UnknownMemberID)
	}
}

// addMember adds a new member, which waits for the next generation.
func (g *classicGroup) addMember(c *call, req *kmsg.JoinGroupRequest, id string) {
	if len(g.members) == 0 {
		g.protocolType = req.ProtocolType
	}
	m := &member{id: id, instance: req.InstanceID, clientID: c.ClientID, clientHost: c.ClientHost, join: c, unknown: true}
	m.update(req)
	if g.state == preparing && g.previous == empty {
		g.newcomers = true
	}
	g.add(m)
	g.flight.because("%v joined%s", m, said(req.Reason))
	g.deadlines.start(m.id, sessionTimer, newMemberJoinTimeout)
	g.rebalance()
}

// rejoin makes a known member wait for the next generation.
func (g *classicGroup) rejoin(c *call, req *kmsg.JoinGroupRequest, m *member) {
	if m.id == g.leader {
		g.flight.because("%v (the leader) rejoined%s", m, said(req.Reason))
	} else {
		g.flight.because("%v rejoined%s", m, said(req.Reason))
	}
	g.supersede(m)
	m.update(req)
	m.join = c
	if m.unknown {
		g.deadlines.start(m.id, sessionTimer, newMemberJoinTimeout)
	} else {
		g.alive(m)
	}
	g.rebalance()
}

// supersede answers a member's parked requests with REBALANCE_IN_PROGRESS, for example because the member
// has sent a new one on another connection.
func (g *classicGroup) supersede(m *member) {
	if m.join != nil {
		g.refuseJoin(m.join, m.id, kerror.RebalanceInProgress)
		m.join = nil
	}
	if m.sync != nil {
		g.reply(m.sync, refuse(m.sync.Request, kerror.RebalanceInProgress))
		m.sync = nil
	}
}

// replaceStatic gives the place of a static member to its new incarnation, under a new member id, and
// fences the old one. This causes no rebalance if the group is stable, and neither its protocol nor the
// member's topics change. Kafka ignores the topics, so that a new one is never assigned (KAFKA-12759).
func (g *classicGroup) replaceStatic(c *call, req *kmsg.JoinGroupRequest, m *member, id string) {
	old := *m
	oldLeader := g.leader
	g.fence(m)
	g.rename(m, id)
	m.clientID, m.clientHost = c.ClientID, c.ClientHost
	m.update(req)
	g.alive(m)
	g.flight.because("%v replaced %s%s", m, old.id, said(req.Reason))
	switch {
	case g.state == stable && g.elect() == g.protocolName() && !g.changedTopics(&old, m):
		g.storeReplacement(c, m, &old, oldLeader)
	case g.state == preparing:
		m.join = c
		g.completeJoinIfReady()
	default:
		// In CompletingRebalance the leader may already be assigning partitions to the old id, so everybody
		// joins again.
		m.join = c
		g.rebalance()
	}
}

// said returns the reason that a client gives (KIP-800), to be appended to a text.
func said(reason *string) string {
	if reason == nil || *reason == "" {
		return ""
	}
	return ": " + *reason
}

// fence answers the parked requests of a static member's old incarnation with FENCED_INSTANCE_ID.
func (g *classicGroup) fence(m *member) {
	if m.join != nil {
		g.refuseJoin(m.join, m.id, kerror.FencedInstanceID)
	}
	if m.sync != nil {
		g.reply(m.sync, refuse(m.sync.Request, kerror.FencedInstanceID))
	}
	m.join, m.sync, m.unknown = nil, nil, false
}

// rename changes the id of a static member wherever it is used.
func (g *classicGroup) rename(m *member, id string) {
	delete(g.byID, m.id)
	if g.leader == m.id {
		g.leader = id
	}
	g.deadlines.rename(m.id, id)
	m.id = id
	g.byID[id] = m
	g.static[*m.instance] = id
}

// storeReplacement writes the group with the new member id and then answers the join. If the write fails,
// the old incarnation gets its place back.
func (g *classicGroup) storeReplacement(c *call, m *member, old *member, oldLeader string) {
	id, generation := m.id, g.generation
	g.log.enqueue(&op{call: c, decide: func() []record {
		if g.byID[id] != m || g.state != stable || g.generation != generation {
			// A rebalance began while this waited for its turn: the member must join again.
			g.refuseJoin(c, id, kerror.RebalanceInProgress)
			return nil
		}
		return []record{g.metadataRecord()}
	}, done: func(code kerror.Code) {
		if code != kerror.None {
			if g.byID[id] == m {
				g.rename(m, old.id)
				m.protocols, m.sessionTimeout, m.rebalanceTimeout = old.protocols, old.sessionTimeout, old.rebalanceTimeout
				g.alive(m)
			}
			g.refuseJoin(c, id, groupWriteError(code))
			return
		}
		if g.byID[id] != m {
			g.refuseJoin(c, id, kerror.UnknownMemberID)
			return
		}
		req := c.Request.(*kmsg.JoinGroupRequest)
		if req.Version >= 9 {
			leads := g.leader == id
			g.answerJoin(c, id, leads, leads)
			return
		}
		// Before KIP-814, a returning leader must not see its own id as the leader's, or it would make a
		// new assignment without a rebalance.
		r := g.joinResponse(req.Version, id, false, false)
		r.LeaderID = oldLeader
		g.reply(c, r)
	}})
}

// answerJoin tells a member its generation. withMembers adds the list of all members, for the leader; skip
// tells it not to make an assignment.
func (g *classicGroup) answerJoin(c *call, id string, withMembers, skip bool) {
	g.reply(c, g.joinResponse(c.Request.GetVersion(), id, withMembers, skip))
}

func (g *classicGroup) joinResponse(version int16, id string, withMembers, skip bool) *kmsg.JoinGroupResponse {
	r := kmsg.NewPtrJoinGroupResponse()
	r.Version = version
	r.Generation, r.MemberID, r.LeaderID, r.SkipAssignment = g.generation, id, g.leader, skip
	protocolType, name := g.protocolType, g.protocolName()
	r.ProtocolType, r.Protocol = &protocolType, &name
	if withMembers {
		for _, m := range g.members {
			x := kmsg.NewJoinGroupResponseMember()
			x.MemberID, x.InstanceID, x.ProtocolMetadata = m.id, m.instance, m.metadata(name)
			r.Members = append(r.Members, x)
		}
	}
	return r
}

// joinWait ends the wait for members. The initial one, of a group that was empty, is extended while new
// members arrive, up to the group's rebalance timeout.
type joinWait struct {
	at        time.Time // zero: not running
	initial   bool
	delay     time.Duration
	remaining time.Duration
}
