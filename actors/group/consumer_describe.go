package group

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group/consumer"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

func (g *consumerGroup) name() string { return typeConsumer }

func (g *consumerGroup) status() status { return status{consumerProtocolType, g.State(), g.Epoch} }

func (g *consumerGroup) size() int { return len(g.Members) }

func (g *consumerGroup) settled() bool {
	s := g.State()
	return s == consumer.StateStable || s == consumer.StateEmpty
}

func (g *consumerGroup) waitingFor() (out []string) {
	for _, id := range g.IDs() {
		if m := g.Members[id]; !m.Reconciled(g.TargetEpoch) {
			out = append(out, fmt.Sprintf("%s: epoch %d of %d, %s", consumerName(m), m.Epoch, g.TargetEpoch, m.State))
		}
	}
	return out
}

// description answers ConsumerGroupDescribe 0-1 for this group, or with err if there is none. Version 1 shows
// which members use the classic protocol (KIP-1099).
func (g *consumerGroup) description(req *kmsg.ConsumerGroupDescribeRequest, err error) *kmsg.ConsumerGroupDescribeResponse {
	r := kmsg.NewPtrConsumerGroupDescribeResponse()
	r.Version = req.Version
	x := kmsg.NewConsumerGroupDescribeResponseGroup()
	x.Group = g.id
	if err != nil {
		x.ErrorCode, x.ErrorMessage = failure(err)
		r.Groups = append(r.Groups, x)
		return r
	}
	l := g.limits()
	x.State, x.Epoch, x.AssignmentEpoch = g.State(), g.Epoch, g.TargetEpoch
	if x.AssignorName = g.Assignor(); x.AssignorName == "" {
		x.AssignorName = l.consumer.Assignor
	}
	for _, id := range g.IDs() {
		x.Members = append(x.Members, describedMember(g.Group, g.Members[id], l.topics))
	}
	r.Groups = append(r.Groups, x)
	return r
}

func describedMember(group *consumer.Group, m *consumer.Member, topics consumer.Topics) kmsg.ConsumerGroupDescribeResponseGroupMember {
	y := kmsg.NewConsumerGroupDescribeResponseGroupMember()
	y.MemberID, y.InstanceID, y.RackID, y.MemberEpoch = m.ID, m.Instance, m.Rack, m.Epoch
	y.ClientID, y.ClientHost, y.SubscribedTopics = m.ClientID, m.ClientHost, m.Topics
	pattern := m.Pattern
	y.SubscribedTopicRegex = &pattern
	y.Assignment, y.TargetAssignment = describedPartitions(m.Has(), topics), describedPartitions(group.Target[m.ID], topics)
	y.MemberType = 1
	if m.Classic != nil {
		y.MemberType = 0
	}
	return y
}

func describedPartitions(s consumer.Set, topics consumer.Topics) kmsg.Assignment {
	a := kmsg.NewAssignment()
	for id, partitions := range s {
		name, _, ok := topics.Name(id)
		if !ok {
			continue
		}
		t := kmsg.NewAssignmentTopicPartition()
		t.TopicID, t.Topic, t.Partitions = id, name, partitions
		a.TopicPartitions = append(a.TopicPartitions, t)
	}
	slices.SortFunc(a.TopicPartitions, func(x, y kmsg.AssignmentTopicPartition) int { return bytes.Compare(x.TopicID[:], y.TopicID[:]) })
	return a
}

// mayCommit requires that a member names its current epoch, or an earlier one since which it has owned
// the partition without interruption.
func (g *consumerGroup) mayCommit(req *kmsg.OffsetCommitRequest) kerror.Code {
	if req.Generation < 0 && len(g.Members) == 0 {
		return kerror.None
	}
	m := g.Members[req.MemberID]
	switch {
	case m == nil:
		return kerror.UnknownMemberID
	case m.Classic == nil && req.Version < 9:
		return kerror.UnsupportedVersion // these versions have no error code for a stale epoch
	}
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			if m.MayCommit(req.Generation, kafka.TopicID(t.TopicID), p.Partition) != nil {
				if m.Classic != nil {
					return kerror.IllegalGeneration
				}
				return kerror.StaleMemberEpoch
			}
		}
	}
	return kerror.None
}

// mayFetch fences OffsetFetch 9 and later if the request names a member (KIP-848).
func (g *consumerGroup) mayFetch(req *kmsg.OffsetFetchRequestGroup) kerror.Code {
	switch {
	case (req.MemberID == nil || *req.MemberID == "") && req.MemberEpoch < 0:
		return kerror.None
	case req.MemberID == nil || g.Members[*req.MemberID] == nil:
		return kerror.UnknownMemberID
	case req.MemberEpoch != g.Members[*req.MemberID].Epoch:
		return kerror.StaleMemberEpoch
	}
	return kerror.None
}

func (g *consumerGroup) subscribedTo(topic string) bool { return g.Reads(topic) }

func (g *consumerGroup) retainedSince(topic string, c committed, _ time.Duration) (time.Time, bool) {
	return time.UnixMilli(c.CommittedAt), !g.Reads(topic)
}
