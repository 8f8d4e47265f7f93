package group

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group/streams"
	"chronik/protocol/config"
	"chronik/protocol/kerror"
)

// streamsDescription answers StreamsGroupDescribe 0-1 for this group.
func (g *machine) streamsDescription(req *kmsg.StreamsGroupDescribeRequest) *kmsg.StreamsGroupDescribeResponse {
	r := refuse(req, kerror.None).(*kmsg.StreamsGroupDescribeResponse)
	x := &r.Groups[0]
	if g.streams == nil || g.state == dead {
		text := g.noStreamsGroup("Group ").Error()
		x.ErrorCode, x.ErrorMessage = int16(kerror.GroupIDNotFound), &text
		return r
	}
	x.State, x.Epoch, x.AssignmentEpoch = g.streams.StateName(), g.streams.Epoch, g.streams.TargetEpoch
	x.AssignorName = new(config.StreamsAssignor)
	if req.IncludeTopologyDescription {
		g.streaming.reports.Describe(x)
	}
	x.Topology = g.streams.Described(&g.streaming.memory)
	for _, id := range g.streams.IDs() {
		x.Members = append(x.Members, g.describedStreamer(g.streams.Members[id]))
	}
	return r
}

// describeTopology answers StreamsGroupTopologyDescriptionUpdate 0.
func (g *machine) describeTopology(req *kmsg.StreamsGroupTopologyDescriptionUpdateRequest) kmsg.Response {
	if g.streams == nil || g.state == dead {
		return refusal(req, g.noStreamsGroup("Group "))
	}
	if err := g.streaming.reports.SetDescription(g.streams, req); err != nil {
		return refusal(req, err)
	}
	return refuse(req, kerror.None)
}

func (g *machine) describedStreamer(m *streams.Member) kmsg.StreamsGroupDescribeResponseGroupMember {
	y := kmsg.NewStreamsGroupDescribeResponseGroupMember()
	y.MemberID, y.MemberEpoch, y.InstanceID, y.RackID, y.ClientID, y.ClientHost = m.ID, m.Epoch, m.Instance, m.Rack, m.ClientID, m.ClientHost
	y.TopologyEpoch, y.ProcessID = m.TopologyEpoch, m.Process
	y.TaskOffsets, y.TaskEndOffsets = g.streaming.reports.Offsets(m.ID)
	if m.Endpoint != nil {
		e := kmsg.NewStreamsGroupDescribeResponseGroupMemberUserEndpoint()
		e.Host, e.Port = m.Endpoint.Host, m.Endpoint.Port
		y.UserEndpoint = &e
	}
	for _, t := range m.Tags {
		z := kmsg.NewStreamsGroupDescribeResponseGroupMemberClientTag()
		z.Key, z.Value = t.Key, t.Value
		y.ClientTags = append(y.ClientTags, z)
	}
	y.Assignment.ActiveTasks = streams.TaskIDs(m.Assigned.Active.Tasks())
	y.Assignment.StandbyTasks, y.Assignment.WarmupTasks = streams.TaskIDs(m.Assigned.Standby), streams.TaskIDs(m.Assigned.Warmup)
	if t := g.streams.Target[m.ID]; t != nil {
		y.TargetAssignment.ActiveTasks, y.TargetAssignment.StandbyTasks, y.TargetAssignment.WarmupTasks = streams.TaskIDs(t.Active), streams.TaskIDs(t.Standby), streams.TaskIDs(t.Warmup)
	}
	return y
}

// otherThanStreams answers requests that a streams group does not support, since its members cannot use the
// classic protocol. It returns false for all others.
func (g *machine) otherThanStreams(c *call) bool {
	if g.streams == nil {
		return false
	}
	switch req := c.Request.(type) {
	case *kmsg.JoinGroupRequest:
		if len(g.streams.Members) == 0 {
			g.replaceStreams(c, req)
		} else {
			g.reply(c, refuse(req, kerror.InconsistentGroupProtocol))
		}
	case *kmsg.SyncGroupRequest, *kmsg.HeartbeatRequest:
		g.reply(c, refuse(req, kerror.UnknownMemberID))
	case *kmsg.LeaveGroupRequest:
		g.reply(c, absentLeave(req))
	case *kmsg.ConsumerGroupHeartbeatRequest:
		g.reply(c, refusal(req, g.noConsumerGroup()))
	default:
		return false
	}
	return true
}

// streamerMayCommit fences commits to a streams group. A member must name its current epoch, or an earlier
// one since which it has owned the task without interruption.
func (g *machine) streamerMayCommit(req *kmsg.OffsetCommitRequest) kerror.Code {
	if g.state == dead {
		return kerror.CoordinatorNotAvailable
	}
	if req.Generation < 0 && len(g.streams.Members) == 0 {
		return kerror.None
	}
	m := g.streams.Members[req.MemberID]
	switch {
	case m == nil:
		return kerror.UnknownMemberID
	case req.Version < 9:
		return kerror.UnsupportedVersion // these versions have no error code for a stale epoch
	}
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			if g.streams.MayCommit(m, req.Generation, t.Topic, p.Partition) != nil {
				return kerror.StaleMemberEpoch
			}
		}
	}
	return kerror.None
}

// refuseStreams is refuse for the requests of streams groups. It returns nil for all others.
func refuseStreams(request kmsg.Request, code kerror.Code) kmsg.Response {
	switch req := request.(type) {
	case *kmsg.StreamsGroupHeartbeatRequest:
		r := kmsg.NewPtrStreamsGroupHeartbeatResponse()
		r.Version, r.ErrorCode, r.Status = req.Version, int16(code), []kmsg.StreamsGroupHeartbeatResponseStatus{}
		return r
	case *kmsg.StreamsGroupTopologyDescriptionUpdateRequest:
		return &kmsg.StreamsGroupTopologyDescriptionUpdateResponse{Version: req.Version, ErrorCode: int16(code)}
	case *kmsg.StreamsGroupDescribeRequest:
		r := kmsg.NewPtrStreamsGroupDescribeResponse()
		r.Version = req.Version
		for _, id := range req.Groups {
			g := kmsg.NewStreamsGroupDescribeResponseGroup()
			g.Group, g.ErrorCode = id, int16(code)
			r.Groups = append(r.Groups, g)
		}
		return r
	}
	return nil
}
