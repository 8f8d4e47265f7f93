package group

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group/consumer"
	"chronik/protocol/kerror"
)

// Members that use the classic protocol can be in a consumer group (KIP-848, online migration). Their
// generation is the member epoch, none of them is the leader, and SyncGroup returns the assignment that the
// coordinator has made.

// consumerJoin handles JoinGroup of such a member.
func (g *machine) consumerJoin(c *call, req *kmsg.JoinGroupRequest) {
	if _, ok := g.replaceable(req); ok {
		g.replaceByClassic(c, req)
		return
	}
	id := req.MemberID
	if id == "" {
		id = g.newMemberID(c.ClientID)
	}
	d := decision{draft: g.draft()}
	if err := d.draft.MayJoin(req); err != nil {
		g.refuseJoin(c, req.MemberID, refusalOf(err).Code)
		return
	}
	if req.MemberID == "" && req.InstanceID == nil && req.Version >= 4 {
		g.refuseJoin(c, id, kerror.MemberIDRequired)
		return
	}
	g.decideConsumer(c, func() (decision, error) {
		if g.modern == nil {
			return decision{}, &consumer.Refusal{Code: kerror.RebalanceInProgress, Text: ""}
		}
		d := decision{draft: g.draft()}
		g.asClientOf(c, d.draft)
		m, err := d.draft.Join(req, id, consumer.Client{ID: c.ClientID, Host: c.ClientHost})
		if err != nil {
			return d, err
		}
		r := kmsg.NewPtrJoinGroupResponse()
		r.Version = req.Version
		protocolType, name := consumerProtocolType, m.Classic.Protocols[0].Name
		r.MemberID, r.Generation, r.ProtocolType, r.Protocol = m.ID, m.Epoch, &protocolType, &name
		d.reply, d.stored = r, func() { g.joinedConsumers(m.ID) }
		return d, nil
	})
}

// joinedConsumers gives a member that has joined its rebalance timeout to fetch its assignment.
func (g *machine) joinedConsumers(id string) {
	m := g.modern.Members[id]
	g.watchMembers()
	delete(g.watch.join, id)
	g.watch.sync[id] = g.now.Add(millis(m.RebalanceTimeout))
	g.due(g.watch.sync[id])
	g.heard(id)
}

// mustJoin gives a member its rebalance timeout to join again.
func (g *machine) mustJoin(m *consumer.Member) {
	if _, ok := g.watch.join[m.ID]; !ok {
		g.watch.join[m.ID] = g.now.Add(millis(m.RebalanceTimeout))
		g.due(g.watch.join[m.ID])
	}
}

// classicOverstayed is overstayed for a member that uses the classic protocol.
func (g *machine) classicOverstayed(m *consumer.Member) string {
	switch {
	case reached(g.watch.join[m.ID], g.now):
		return consumerName(m) + " did not rejoin within its rebalance timeout"
	case reached(g.watch.sync[m.ID], g.now):
		return consumerName(m) + " did not sync within its rebalance timeout"
	}
	return ""
}

// classicMember returns the member that sent a request, or an error if it is unknown or names another
// generation.
func (g *machine) classicMember(id string, instance *string, generation int32) (*consumer.Member, kerror.Code) {
	m, err := g.modern.Find(id, instance, false)
	switch {
	case err != nil:
		return nil, refusalOf(err).Code
	case generation != m.Epoch:
		return nil, kerror.IllegalGeneration
	}
	return m, kerror.None
}

// consumerSync handles SyncGroup of such a member. Its assignment is stored already, so it need not wait.
func (g *machine) consumerSync(c *call, req *kmsg.SyncGroupRequest) {
	m, code := g.classicMember(req.MemberID, req.InstanceID, req.Generation)
	switch {
	case code != kerror.None:
	case req.ProtocolType != nil && *req.ProtocolType != consumerProtocolType, req.Protocol != nil && *req.Protocol != m.Classic.Protocols[0].Name:
		code = kerror.InconsistentGroupProtocol
	case m.State != consumer.Unrevoked && g.modern.Outdated(m, g.now, g.limits().consumer.AssignmentInterval):
		g.mustJoin(m)
		code = kerror.RebalanceInProgress
	}
	if code != kerror.None {
		g.reply(c, refuse(req, code))
		return
	}
	delete(g.watch.sync, m.ID)
	g.heard(m.ID)
	r := kmsg.NewPtrSyncGroupResponse()
	r.Version = req.Version
	protocolType, name := consumerProtocolType, m.Classic.Protocols[0].Name
	r.ProtocolType, r.Protocol, r.MemberAssignment = &protocolType, &name, m.Assignment(g.limits().topics)
	g.reply(c, r)
}

// consumerBeat handles Heartbeat of such a member.
func (g *machine) consumerBeat(c *call, req *kmsg.HeartbeatRequest) {
	m, code := g.classicMember(req.MemberID, req.InstanceID, req.Generation)
	if code == kerror.None {
		g.heard(m.ID)
		if g.modern.Behind(m, g.now, g.limits().consumer.AssignmentInterval) {
			g.mustJoin(m)
			code = kerror.RebalanceInProgress
		}
	}
	g.reply(c, refuse(req, code))
}

// consumerLeave handles LeaveGroup of such members.
func (g *machine) consumerLeave(c *call, req *kmsg.LeaveGroupRequest) {
	g.decideConsumer(c, func() (decision, error) {
		if g.modern == nil {
			return decision{}, &consumer.Refusal{Code: kerror.RebalanceInProgress, Text: ""}
		}
		r := kmsg.NewPtrLeaveGroupResponse()
		r.Version = req.Version
		d := decision{draft: g.draft(), reply: r}
		var ids []string
		for _, l := range leaving(req) {
			code := kerror.None
			m, err := d.draft.Group().Find(l.MemberID, l.InstanceID, true)
			if err != nil {
				code = refusalOf(err).Code
			} else {
				ids = append(ids, m.ID)
			}
			if req.Version < 3 {
				r.ErrorCode = int16(code)
				continue
			}
			x := kmsg.NewLeaveGroupResponseMember()
			x.MemberID, x.InstanceID, x.ErrorCode = l.MemberID, l.InstanceID, int16(code)
			r.Members = append(r.Members, x)
		}
		if ids = unique(ids); len(ids) > 0 {
			d.draft.Expel("member "+ids[0]+" left", ids...)
			g.downgrade(&d)
		}
		return d, nil
	})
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
