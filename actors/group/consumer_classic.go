package group

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group/consumer"
	"chronik/protocol/kerror"
)

// Members that use the classic protocol can be in a consumer group (KIP-848, online migration). Their
// generation is the member epoch, none of them is the leader, and SyncGroup returns the assignment that the
// coordinator has made.

func (g *consumerGroup) serve(c *call) decider {
	switch req := c.Request.(type) {
	case *kmsg.JoinGroupRequest:
		return g.consumerJoin(c, req)
	case *kmsg.SyncGroupRequest:
		g.consumerSync(c, req)
	case *kmsg.HeartbeatRequest:
		g.consumerBeat(c, req)
	case *kmsg.LeaveGroupRequest:
		return g.consumerLeave(req)
	}
	return nil
}

// yield makes way if the group has no members, or if all of them use the classic protocol except the static
// member that the join replaces.
func (g *consumerGroup) yield(req *kmsg.JoinGroupRequest) (decision, bool) {
	replaces := req.InstanceID != nil && req.MemberID == "" && g.limits().consumer.Downgrade
	if len(g.Members) > 0 && !replaces {
		return decision{}, false
	}
	draft := g.draft()
	if len(g.Members) > 0 {
		id, only := draft.OnlyOther(*req.InstanceID)
		if !only {
			return decision{}, false
		}
		draft.Expel("a classic member replaced "+id, id)
	}
	if draft.Classic == nil {
		draft.Tombstones()
	}
	return g.decision(draft, nil), true
}

// consumerJoin handles JoinGroup of such a member.
func (g *consumerGroup) consumerJoin(c *call, req *kmsg.JoinGroupRequest) decider {
	id := req.MemberID
	if id == "" {
		id = g.newMemberID(c.ClientID)
	}
	if err := g.draft().MayJoin(req); err != nil {
		g.refuseJoin(c, req.MemberID, refusalOf(err).Code)
		return nil
	}
	if req.MemberID == "" && req.InstanceID == nil && req.Version >= 4 {
		g.refuseJoin(c, id, kerror.MemberIDRequired)
		return nil
	}
	return func() (decision, error) {
		if g.Group == nil {
			return decision{}, &consumer.Refusal{Code: kerror.RebalanceInProgress}
		}
		draft := g.draft()
		g.asClientOf(c, draft)
		m, err := draft.Join(req, id, consumer.Client{ID: c.ClientID, Host: c.ClientHost})
		if err != nil {
			return decision{}, err
		}
		r := kmsg.NewPtrJoinGroupResponse()
		r.Version = req.Version
		protocolType, name := consumerProtocolType, m.Classic.Protocols[0].Name
		r.MemberID, r.Generation, r.ProtocolType, r.Protocol = m.ID, m.Epoch, &protocolType, &name
		return g.decision(draft, r).then(func() { g.joined(m.ID) }), nil
	}
}

// joined gives a member that has joined its rebalance timeout to fetch its assignment.
func (g *consumerGroup) joined(id string) {
	g.deadlines.stop(id, rejoinTimer)
	g.deadlines.start(id, syncTimer, millis(g.Members[id].RebalanceTimeout))
	g.heard(id)
}

// mustJoin gives a member its rebalance timeout to join again.
func (g *consumerGroup) mustJoin(m *consumer.Member) {
	if !g.deadlines.running(m.ID, rejoinTimer) {
		g.deadlines.start(m.ID, rejoinTimer, millis(m.RebalanceTimeout))
	}
}

// classicMember returns the member that sent a request, or an error if it is unknown or names another
// generation.
func (g *consumerGroup) classicMember(id string, instance *string, generation int32) (*consumer.Member, kerror.Code) {
	m, err := g.Find(id, instance, false)
	switch {
	case err != nil:
		return nil, refusalOf(err).Code
	case generation != m.Epoch:
		return nil, kerror.IllegalGeneration
	}
	return m, kerror.None
}

// consumerSync handles SyncGroup of such a member. Its assignment is stored already, so it need not wait.
func (g *consumerGroup) consumerSync(c *call, req *kmsg.SyncGroupRequest) {
	m, code := g.classicMember(req.MemberID, req.InstanceID, req.Generation)
	switch {
	case code != kerror.None:
	case req.ProtocolType != nil && *req.ProtocolType != consumerProtocolType, req.Protocol != nil && *req.Protocol != m.Classic.Protocols[0].Name:
		code = kerror.InconsistentGroupProtocol
	case m.State != consumer.Unrevoked && g.Outdated(m, g.now, g.limits().consumer.AssignmentInterval):
		g.mustJoin(m)
		code = kerror.RebalanceInProgress
	}
	if code != kerror.None {
		g.reply(c, refuse(req, code))
		return
	}
	g.deadlines.stop(m.ID, syncTimer)
	g.heard(m.ID)
	r := kmsg.NewPtrSyncGroupResponse()
	r.Version = req.Version
	protocolType, name := consumerProtocolType, m.Classic.Protocols[0].Name
	r.ProtocolType, r.Protocol, r.MemberAssignment = &protocolType, &name, m.Assignment(g.limits().topics)
	g.reply(c, r)
}

// consumerBeat handles Heartbeat of such a member.
func (g *consumerGroup) consumerBeat(c *call, req *kmsg.HeartbeatRequest) {
	m, code := g.classicMember(req.MemberID, req.InstanceID, req.Generation)
	if code == kerror.None {
		g.heard(m.ID)
		if g.Behind(m, g.now, g.limits().consumer.AssignmentInterval) {
			g.mustJoin(m)
			code = kerror.RebalanceInProgress
		}
	}
	g.reply(c, refuse(req, code))
}

// consumerLeave handles LeaveGroup of such members.
func (g *consumerGroup) consumerLeave(req *kmsg.LeaveGroupRequest) decider {
	return func() (decision, error) {
		if g.Group == nil {
			return decision{}, &consumer.Refusal{Code: kerror.RebalanceInProgress}
		}
		draft := g.draft()
		var ids []string
		r := leaveResponse(req, func(l kmsg.LeaveGroupRequestMember) kerror.Code {
			m, err := g.Find(l.MemberID, l.InstanceID, true)
			if err != nil {
				return refusalOf(err).Code
			}
			ids = append(ids, m.ID)
			return kerror.None
		})
		if ids = unique(ids); len(ids) > 0 {
			draft.Expel("member "+ids[0]+" left", ids...)
		}
		return g.decision(draft, r), nil
	}
}

func unique(ids []string) (out []string) {
	seen := map[string]bool{}
	for _, id := range ids {
		if !seen[id] {
			seen[id] = true
			out = append(out, id)
		}
	}
	return out
}
