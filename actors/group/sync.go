package group

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/kerror"
)

// syncGroup handles SyncGroup 0-5. The leader's request brings the assignments, which are stored first and
// then given to all members that wait.
//
// Version notes: 3 adds static members (KIP-345). 5 adds protocol type and name, which must match the
// generation's if given.
func (g *classicGroup) syncGroup(c *call, req *kmsg.SyncGroupRequest) {
	m, code := g.member(req.MemberID, req.InstanceID, req.Generation)
	switch {
	case code != kerror.None:
	case req.ProtocolType != nil && *req.ProtocolType != g.protocolType, req.Protocol != nil && *req.Protocol != g.protocolName():
		code = kerror.InconsistentGroupProtocol
	case g.state == empty:
		code = kerror.UnknownMemberID
	case g.state == preparing:
		code = kerror.RebalanceInProgress
	}
	if code != kerror.None {
		g.reply(c, refuse(req, code))
		return
	}
	g.deadlines.stop(m.id, syncTimer)
	g.alive(m)
	if g.state == stable {
		g.reply(c, g.syncResponse(req.Version, m))
		return
	}
	if m.sync != nil {
		g.reply(m.sync, refuse(m.sync.Request, kerror.RebalanceInProgress))
	}
	m.sync = c
	if m.id == g.leader {
		g.storeAssignment(req)
	}
}

// member returns the member that sent a request, and an error unless its identity and generation are
// current.
func (g *classicGroup) member(id string, instance *string, generation int32) (*member, kerror.Code) {
	if g.state == dead {
		return nil, kerror.CoordinatorNotAvailable
	}
	m, code := g.known(id, instance)
	if code == kerror.None && generation != g.generation {
		code = kerror.IllegalGeneration
	}
	return m, code
}

// storeAssignment writes the leader's assignment. Members that it leaves out get an empty one.
func (g *classicGroup) storeAssignment(req *kmsg.SyncGroupRequest) {
	assigned := map[string][]byte{}
	for _, a := range req.GroupAssignment {
		assigned[a.MemberID] = a.MemberAssignment
	}
	generation := g.generation
	current := func() bool { return g.state == completing && g.generation == generation }
	g.log.enqueue(&op{decide: func() []record {
		if !current() {
			return nil
		}
		for _, m := range g.members {
			m.assignment = assigned[m.id]
		}
		// The record has the time at which CompletingRebalance began: the group is Stable only after the
		// append.
		return []record{g.metadataRecord()}
	}, done: func(code kerror.Code) {
		switch {
		case !current():
			// Another rebalance has begun meanwhile, and has answered everybody.
		case code == kerror.None:
			g.enter(stable)
			g.flight.rebalanceEnds(g.now, typeClassic, g.generation, len(g.members))
			g.giveAssignments()
		default:
			g.flight.because("the assignment could not be stored: %v", code)
			g.dropAssignments(groupWriteError(code))
			g.rebalance()
		}
	}})
}

func (g *classicGroup) syncResponse(version int16, m *member) *kmsg.SyncGroupResponse {
	r := kmsg.NewPtrSyncGroupResponse()
	r.Version = version
	protocolType, name := g.protocolType, g.protocolName()
	r.ProtocolType, r.Protocol, r.MemberAssignment = &protocolType, &name, m.assignment
	return r
}
