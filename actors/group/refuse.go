package group

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/kerror"
)

// Refuse returns the response to a group request that fails as a whole with code, in the request's version.
// For kerror.None it is an empty success. OffsetFetch must have the form of version 8 or later, and so has
// its response. Refuse panics for requests that the group coordinator does not handle.
func Refuse(request kmsg.Request, code kerror.Code) kmsg.Response { return refuse(request, code) }

func refuse(request kmsg.Request, code kerror.Code) kmsg.Response {
	e := int16(code)
	switch req := request.(type) {
	case *kmsg.JoinGroupRequest:
		r := kmsg.NewPtrJoinGroupResponse()
		r.Version, r.ErrorCode, r.MemberID = req.Version, e, req.MemberID
		return r
	case *kmsg.SyncGroupRequest:
		// Consumers do not expect this code here and would stop. The rebalance is lost anyway: they must
		// join again.
		if code == kerror.CoordinatorLoadInProgress {
			e = int16(kerror.RebalanceInProgress)
		}
		r := kmsg.NewPtrSyncGroupResponse()
		r.Version, r.ErrorCode = req.Version, e
		return r
	case *kmsg.HeartbeatRequest:
		r := kmsg.NewPtrHeartbeatResponse()
		r.Version, r.ErrorCode = req.Version, e
		return r
	case *kmsg.LeaveGroupRequest:
		r := kmsg.NewPtrLeaveGroupResponse()
		r.Version, r.ErrorCode = req.Version, e
		return r
	case *kmsg.ListGroupsRequest:
		r := kmsg.NewPtrListGroupsResponse()
		r.Version, r.ErrorCode = req.Version, e
		return r
	case *kmsg.OffsetCommitRequest:
		return refuseCommit(req, e)
	case *kmsg.TxnOffsetCommitRequest:
		return txnResponse(req, refuseCommit(plainCommit(req), e))
	case *kmsg.OffsetFetchRequest:
		return refuseFetch(req, e)
	case *kmsg.OffsetDeleteRequest:
		r := kmsg.NewPtrOffsetDeleteResponse()
		r.Version, r.ErrorCode = req.Version, e
		return r
	case *kmsg.ConsumerGroupHeartbeatRequest:
		r := kmsg.NewPtrConsumerGroupHeartbeatResponse()
		r.Version, r.ErrorCode = req.Version, e
		return r
	case *kmsg.ConsumerGroupDescribeRequest:
		r := kmsg.NewPtrConsumerGroupDescribeResponse()
		r.Version = req.Version
		for _, id := range req.Groups {
			g := kmsg.NewConsumerGroupDescribeResponseGroup()
			g.Group, g.ErrorCode = id, e
			r.Groups = append(r.Groups, g)
		}
		return r
	case *kmsg.DescribeGroupsRequest:
		r := kmsg.NewPtrDescribeGroupsResponse()
		r.Version = req.Version
		for _, id := range req.Groups {
			g := kmsg.NewDescribeGroupsResponseGroup()
			g.Group, g.ErrorCode = id, e
			r.Groups = append(r.Groups, g)
		}
		return r
	case *kmsg.DeleteGroupsRequest:
		r := kmsg.NewPtrDeleteGroupsResponse()
		r.Version = req.Version
		for _, id := range req.Groups {
			g := kmsg.NewDeleteGroupsResponseGroup()
			g.Group, g.ErrorCode = id, e
			r.Groups = append(r.Groups, g)
		}
		return r
	}
	if r := refuseStreams(request, code); r != nil {
		return r
	}
	return refuseShare(request, code)
}

// refuseLoading returns the response while a partition is being loaded. Heartbeats succeed, so that a
// starting coordinator does not make members leave their groups.
func refuseLoading(request kmsg.Request) kmsg.Response {
	if _, ok := request.(*kmsg.HeartbeatRequest); ok {
		return refuse(request, kerror.None)
	}
	return refuse(request, kerror.CoordinatorLoadInProgress)
}

func refuseCommit(req *kmsg.OffsetCommitRequest, code int16) *kmsg.OffsetCommitResponse {
	r := kmsg.NewPtrOffsetCommitResponse()
	r.Version = req.Version
	for _, t := range req.Topics {
		x := kmsg.NewOffsetCommitResponseTopic()
		x.Topic, x.TopicID = t.Topic, t.TopicID
		x.Partitions = slices.Grow(x.Partitions, len(t.Partitions))
		for _, p := range t.Partitions {
			y := kmsg.NewOffsetCommitResponseTopicPartition()
			y.Partition, y.ErrorCode = p.Partition, code
			x.Partitions = append(x.Partitions, y)
		}
		r.Topics = append(r.Topics, x)
	}
	return r
}

// refuseFetch is refuse for OffsetFetch. Consumers older than Kafka 3.9 do not retry it after
// COORDINATOR_NOT_AVAILABLE, but after NOT_COORDINATOR they do.
func refuseFetch(req *kmsg.OffsetFetchRequest, code int16) *kmsg.OffsetFetchResponse {
	if kerror.Code(code) == kerror.CoordinatorNotAvailable {
		code = int16(kerror.NotCoordinator)
	}
	r := kmsg.NewPtrOffsetFetchResponse()
	r.Version = req.Version
	for _, g := range req.Groups {
		x := kmsg.NewOffsetFetchResponseGroup()
		x.Group, x.ErrorCode = g.Group, code
		r.Groups = append(r.Groups, x)
	}
	return r
}

// absentReply returns the response for a group that does not exist. create is true if a group must be
// created to answer instead, because the request may create the group, or reads.
func absentReply(request kmsg.Request) (r kmsg.Response, create bool) {
	switch req := request.(type) {
	case *kmsg.JoinGroupRequest:
		if req.MemberID == "" {
			return nil, true
		}
		return refuse(req, kerror.UnknownMemberID), false
	case *kmsg.OffsetCommitRequest:
		if req.Generation < 0 {
			return nil, true
		}
		return refuse(req, absentCommit(req.Version)), false
	case *kmsg.TxnOffsetCommitRequest:
		if req.Generation < 0 {
			return nil, true
		}
		return refuse(req, txnCommitCode(kerror.GroupIDNotFound, req.Version)), false
	case *kmsg.LeaveGroupRequest:
		return absentLeave(req), false
	case *kmsg.SyncGroupRequest, *kmsg.HeartbeatRequest:
		return refuse(req, kerror.UnknownMemberID), false
	case *kmsg.ConsumerGroupHeartbeatRequest, *kmsg.ShareGroupHeartbeatRequest, *kmsg.AlterShareGroupOffsetsRequest, *kmsg.DeleteShareGroupOffsetsRequest,
		*kmsg.StreamsGroupHeartbeatRequest, *kmsg.StreamsGroupTopologyDescriptionUpdateRequest:
		return nil, true
	case *kmsg.OffsetFetchRequest, *kmsg.DescribeGroupsRequest, *kmsg.ConsumerGroupDescribeRequest, *kmsg.ShareGroupDescribeRequest,
		*kmsg.DescribeShareGroupOffsetsRequest, *kmsg.StreamsGroupDescribeRequest:
		return nil, true // a read barrier must confirm that there is nothing
	default:
		return refuse(req, kerror.GroupIDNotFound), false
	}
}

func absentCommit(version int16) kerror.Code {
	if version >= 9 {
		return kerror.GroupIDNotFound
	}
	return kerror.IllegalGeneration
}

func absentLeave(req *kmsg.LeaveGroupRequest) *kmsg.LeaveGroupResponse {
	return leaveResponse(req, func(kmsg.LeaveGroupRequestMember) kerror.Code { return kerror.UnknownMemberID })
}
