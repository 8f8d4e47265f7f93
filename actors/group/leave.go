package group

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/kerror"
)

// leaveGroup handles LeaveGroup 0-5, for one member up to version 2, and for several from 3 on (KIP-345).
// An administrator may identify a static member by its instance id alone. Version 5 adds a reason
// (KIP-800).
func (g *classicGroup) leaveGroup(c *call, req *kmsg.LeaveGroupRequest) {
	if g.state == dead {
		g.reply(c, refuse(req, kerror.CoordinatorNotAvailable))
		return
	}
	left := false
	r := leaveResponse(req, func(l kmsg.LeaveGroupRequestMember) kerror.Code {
		code := g.leave(l.MemberID, l.InstanceID, said(l.Reason))
		left = left || code == kerror.None
		return code
	})
	if left {
		g.afterRemoval()
	}
	// The members have left even if the record cannot be written. Still, the response waits for it, so that
	// the next coordinator normally knows that they have left.
	g.log.afterWrites(c, func() { g.reply(c, r) })
}

// leaveResponse calls leave for each member that a request names, and returns the outcomes.
func leaveResponse(req *kmsg.LeaveGroupRequest, leave func(kmsg.LeaveGroupRequestMember) kerror.Code) *kmsg.LeaveGroupResponse {
	r := kmsg.NewPtrLeaveGroupResponse()
	r.Version = req.Version
	if req.Version < 3 {
		r.ErrorCode = int16(leave(kmsg.LeaveGroupRequestMember{MemberID: req.MemberID}))
		return r
	}
	for _, l := range req.Members {
		x := kmsg.NewLeaveGroupResponseMember()
		x.MemberID, x.InstanceID, x.ErrorCode = l.MemberID, l.InstanceID, int16(leave(l))
		r.Members = append(r.Members, x)
	}
	return r
}

// leave removes one member. The caller must call afterRemoval.
func (g *classicGroup) leave(id string, instance *string, reason string) kerror.Code {
	if id == "" && instance != nil {
		current, ok := g.static[*instance]
		if !ok {
			return kerror.UnknownMemberID
		}
		id = current
	}
	if _, ok := g.pending[id]; ok {
		delete(g.pending, id)
		return kerror.None
	}
	m, code := g.known(id, instance)
	if code == kerror.None {
		g.flight.because("%v left%s", m, reason)
		g.expel(m)
	}
	return code
}

// expel removes a member and answers its parked requests.
func (g *classicGroup) expel(m *member) {
	if m.join != nil {
		g.refuseJoin(m.join, "", kerror.UnknownMemberID)
	}
	if m.sync != nil {
		g.reply(m.sync, refuse(m.sync.Request, kerror.UnknownMemberID))
	}
	m.join, m.sync = nil, nil
	g.remove(m)
}

// afterRemoval starts or continues a rebalance after members were removed.
func (g *classicGroup) afterRemoval() {
	switch g.state {
	case stable, completing:
		g.rebalance()
	case preparing:
		g.completeJoinIfReady()
	}
}
