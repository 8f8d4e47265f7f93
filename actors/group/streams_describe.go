package group

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group/streams"
	"chronik/protocol/config"
	"chronik/protocol/kerror"
)

func (g *streamsGroup) name() string { return typeStreams }

func (g *streamsGroup) status() status { return status{typeStreams, g.StateName(), g.Epoch} }

func (g *streamsGroup) size() int { return len(g.Members) }

func (g *streamsGroup) settled() bool {
	s := g.StateName()
	return s == streams.StateStable || s == streams.StateEmpty
}

func (g *streamsGroup) waitingFor() (out []string) {
	if g.StateName() == streams.StateNotReady {
		return []string{"the topology is not ready: topics are missing or misconfigured"}
	}
	for _, id := range g.IDs() {
		if m := g.Members[id]; !m.Reconciled(g.TargetEpoch) {
			out = append(out, fmt.Sprintf("%s: epoch %d of %d, %s", streamerName(m), m.Epoch, g.TargetEpoch, m.State))
		}
	}
	return out
}

// description answers StreamsGroupDescribe 0-1 for this group, or with err if there is none.
func (g *streamsGroup) description(req *kmsg.StreamsGroupDescribeRequest, err error) *kmsg.StreamsGroupDescribeResponse {
	r := refuse(req, kerror.None).(*kmsg.StreamsGroupDescribeResponse)
	x := &r.Groups[0]
	if err != nil {
		x.ErrorCode, x.ErrorMessage = failure(err)
		return r
	}
	x.State, x.Epoch, x.AssignmentEpoch = g.StateName(), g.Epoch, g.TargetEpoch
	x.AssignorName = new(config.StreamsAssignor)
	if req.IncludeTopologyDescription {
		g.reports.Describe(x)
	}
	x.Topology = g.Described(&g.memory)
	for _, id := range g.IDs() {
		x.Members = append(x.Members, g.describedStreamer(g.Members[id]))
	}
	return r
}

// describeTopology answers StreamsGroupTopologyDescriptionUpdate 0, with err if there is no such group.
func (g *streamsGroup) describeTopology(req *kmsg.StreamsGroupTopologyDescriptionUpdateRequest, err error) kmsg.Response {
	if err == nil {
		err = g.reports.SetDescription(g.Group, req)
	}
	if err != nil {
		return refusal(req, err)
	}
	return refuse(req, kerror.None)
}

func (g *streamsGroup) describedStreamer(m *streams.Member) kmsg.StreamsGroupDescribeResponseGroupMember {
	y := kmsg.NewStreamsGroupDescribeResponseGroupMember()
	y.MemberID, y.MemberEpoch, y.InstanceID, y.RackID, y.ClientID, y.ClientHost = m.ID, m.Epoch, m.Instance, m.Rack, m.ClientID, m.ClientHost
	y.TopologyEpoch, y.ProcessID = m.TopologyEpoch, m.Process
	y.TaskOffsets, y.TaskEndOffsets = g.reports.Offsets(m.ID)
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
	if t := g.Target[m.ID]; t != nil {
		y.TargetAssignment.ActiveTasks, y.TargetAssignment.StandbyTasks, y.TargetAssignment.WarmupTasks = streams.TaskIDs(t.Active), streams.TaskIDs(t.Standby), streams.TaskIDs(t.Warmup)
	}
	return y
}

// mayCommit requires that a member names its current epoch, or an earlier one since which it has owned
// the task without interruption.
func (g *streamsGroup) mayCommit(req *kmsg.OffsetCommitRequest) kerror.Code {
	if req.Generation < 0 && len(g.Members) == 0 {
		return kerror.None
	}
	m := g.Members[req.MemberID]
	switch {
	case m == nil:
		return kerror.UnknownMemberID
	case req.Version < 9:
		return kerror.UnsupportedVersion // these versions have no error code for a stale epoch
	}
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			if g.MayCommit(m, req.Generation, t.Topic, p.Partition) != nil {
				return kerror.StaleMemberEpoch
			}
		}
	}
	return kerror.None
}

// mayFetch fences OffsetFetch 9 and later if the request has a member id, even an empty one.
func (g *streamsGroup) mayFetch(req *kmsg.OffsetFetchRequestGroup) kerror.Code {
	switch {
	case req.MemberID == nil && req.MemberEpoch < 0:
		return kerror.None
	case req.MemberID == nil || g.Members[*req.MemberID] == nil:
		return kerror.UnknownMemberID
	case req.MemberEpoch != g.Members[*req.MemberID].Epoch:
		return kerror.StaleMemberEpoch
	}
	return kerror.None
}

func (g *streamsGroup) subscribedTo(topic string) bool { return g.Reads(topic) }

func (g *streamsGroup) retainedSince(topic string, c committed, _ time.Duration) (time.Time, bool) {
	return time.UnixMilli(c.CommittedAt), !g.Reads(topic)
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
