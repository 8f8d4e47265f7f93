package group

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/kerror"
)

// description answers DescribeGroups 0-6 for this group. Protocol and subscriptions are shown only if the
// group is stable, as in Apache Kafka. From version 6 on, a group that does not exist is an error
// (KIP-1043).
func (g *classicGroup) description(req *kmsg.DescribeGroupsRequest) *kmsg.DescribeGroupsResponse {
	r := kmsg.NewPtrDescribeGroupsResponse()
	r.Version = req.Version
	x := kmsg.NewDescribeGroupsResponseGroup()
	x.Group, x.State, x.ProtocolType = g.id, g.state.String(), g.protocolType
	if g.state == stable {
		x.Protocol = g.protocolName()
	}
	for _, m := range g.members {
		y := kmsg.NewDescribeGroupsResponseGroupMember()
		y.MemberID, y.InstanceID, y.ClientID, y.ClientHost = m.id, m.instance, m.clientID, m.clientHost
		y.MemberAssignment = m.assignment
		if g.state == stable {
			y.ProtocolMetadata = m.metadata(x.Protocol)
		}
		x.Members = append(x.Members, y)
	}
	r.Groups = append(r.Groups, x)
	return r
}

func absentDescription(req *kmsg.DescribeGroupsRequest, id, text string) *kmsg.DescribeGroupsResponse {
	r := kmsg.NewPtrDescribeGroupsResponse()
	r.Version = req.Version
	x := kmsg.NewDescribeGroupsResponseGroup()
	x.Group, x.State = id, dead.String()
	if req.Version >= 6 {
		x.ErrorCode, x.ErrorMessage = int16(kerror.GroupIDNotFound), &text
	}
	r.Groups = append(r.Groups, x)
	return r
}
