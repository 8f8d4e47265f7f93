package api

import (
	"cmp"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/acl"
	"chronik/protocol/kafka"
)

// effect describes the changes that an API makes, which Row.Serve writes to the audit log.
type effect struct {
	action   string
	resource acl.ResourceType
	list     func(*Call) []change // may be nil
}

var (
	// reads is the effect of APIs that change nothing.
	reads = &effect{}
	// routine is the everyday work of producers and consumers. Only its logins and topic creations are audited.
	routine = &effect{}
	// commands is the effect of APIs that change the metadata, which Call.command audits.
	commands = &effect{}
)

func newEffect[R kmsg.Request](action string, t acl.ResourceType, list func(*Call, R) []change) *effect {
	return &effect{action, t, func(c *Call) []change { return list(c, c.Request.(R)) }}
}

// change is one line of the audit log.
type change struct {
	resource, detail string
	at               target // the part of the response that holds the outcome
}

func changeOf(name string) change {
	return change{resource: name, at: target{name: name, partition: noPartition}}
}

func partitionChange(topic string, partition int32) change {
	return change{topic, fmt.Sprint("partition=", partition), target{name: topic, partition: partition}}
}

// partitionByID is partitionChange for a request that may have only the topic's id.
func (c *Call) partitionByID(topic string, id kafka.TopicID, partition int32) change {
	if t := c.Image().ByID[id]; t != nil {
		topic = t.Name
	}
	x := partitionChange(cmp.Or(topic, fmt.Sprint(id)), partition)
	x.at.id = id
	return x
}

// in converts a change to a topic into a change to a group's offsets for that topic.
func (x change) in(group string) change {
	return change{group, "topic=" + x.resource, x.at}.with(x.detail)
}

func (x change) with(detail string) change {
	if detail != "" {
		x.detail += " " + detail
	}
	return x
}

func (x change) to(offset int64) change { return x.with(fmt.Sprint("offset=", offset)) }

var recordDeletions = newEffect("delete-records", acl.Topic,
	func(_ *Call, req *kmsg.DeleteRecordsRequest) (out []change) {
		for _, t := range req.Topics {
			for _, p := range t.Partitions {
				out = append(out, partitionChange(t.Topic, p.Partition).to(p.Offset))
			}
		}
		return out
	})

var elections = newEffect("elect-leader", acl.Topic,
	func(_ *Call, req *kmsg.ElectLeadersRequest) (out []change) {
		kind := fmt.Sprint("unclean=", req.ElectionType == 1)
		if req.Topics == nil {
			return []change{{acl.Wildcard, kind, wholeRequest}}
		}
		for _, t := range req.Topics {
			for _, p := range t.Partitions {
				out = append(out, partitionChange(t.Topic, p).with(kind))
			}
		}
		return out
	})

var topologyUpdates = newEffect("set-topology-description", acl.Group,
	func(_ *Call, req *kmsg.StreamsGroupTopologyDescriptionUpdateRequest) []change {
		return []change{{req.Group, fmt.Sprint("epoch=", req.TopologyEpoch), wholeRequest}}
	})

var logDirMoves = newEffect("alter-log-dir", acl.Topic,
	func(_ *Call, req *kmsg.AlterReplicaLogDirsRequest) (out []change) {
		for _, dir := range req.Dirs {
			for _, t := range dir.Topics {
				for _, p := range t.Partitions {
					out = append(out, partitionChange(t.Topic, p))
				}
			}
		}
		return out
	})

var forcedMarkers = newEffect("end-transaction", acl.Topic,
	func(_ *Call, req *kmsg.WriteTxnMarkersRequest) (out []change) {
		for _, m := range req.Markers {
			detail := fmt.Sprintf("producer=%d commit=%v", m.ProducerID, m.Committed)
			for _, t := range m.Topics {
				for _, p := range t.Partitions {
					out = append(out, partitionChange(t.Topic, p).with(detail))
				}
			}
		}
		return out
	})

var groupDeletions = newEffect("delete-group", acl.Group,
	func(_ *Call, req *kmsg.DeleteGroupsRequest) (out []change) {
		for _, id := range req.Groups {
			out = append(out, changeOf(id))
		}
		return out
	})

// removedByAdmin is the reason that admin clients give in LeaveGroup, unless they identify members by instance id. A member
// that leaves on its own lists only itself, by member id.
const removedByAdmin = "member was removed by an admin"

var memberRemovals = newEffect("remove-member", acl.Group,
	func(_ *Call, req *kmsg.LeaveGroupRequest) (out []change) {
		for _, m := range req.Members {
			if len(req.Members) > 1 || m.MemberID == "" || (m.Reason != nil && *m.Reason == removedByAdmin) {
				id := *cmp.Or(m.InstanceID, &m.MemberID)
				out = append(out, change{req.Group, "member=" + id, changeOf(id).at})
			}
		}
		return out
	})

var offsetResets = newEffect("set-offset", acl.Group,
	func(c *Call, req *kmsg.OffsetCommitRequest) (out []change) {
		if req.Generation >= 0 { // a member of the group
			return nil
		}
		for _, t := range req.Topics {
			for _, p := range t.Partitions {
				out = append(out, c.partitionByID(t.Topic, t.TopicID, p.Partition).in(req.Group).to(p.Offset))
			}
		}
		return out
	})

var offsetDeletions = newEffect("delete-offset", acl.Group,
	func(_ *Call, req *kmsg.OffsetDeleteRequest) (out []change) {
		for _, t := range req.Topics {
			for _, p := range t.Partitions {
				out = append(out, partitionChange(t.Topic, p.Partition).in(req.Group))
			}
		}
		return out
	})

var shareOffsetResets = newEffect("set-share-offset", acl.Group,
	func(_ *Call, req *kmsg.AlterShareGroupOffsetsRequest) (out []change) {
		for _, t := range req.Topics {
			for _, p := range t.Partitions {
				out = append(out, partitionChange(t.Topic, p.Partition).in(req.GroupID).to(p.StartOffset))
			}
		}
		return out
	})

var shareOffsetDeletions = newEffect("delete-share-offsets", acl.Group,
	func(_ *Call, req *kmsg.DeleteShareGroupOffsetsRequest) (out []change) {
		for _, t := range req.Topics {
			out = append(out, changeOf(t.Topic).in(req.GroupID))
		}
		return out
	})

var shareStateInits = newEffect("initialize-share-state", acl.Group,
	func(c *Call, req *kmsg.InitializeShareGroupStateRequest) (out []change) {
		for _, t := range req.Topics {
			for _, p := range t.Partitions {
				out = append(out, c.partitionByID("", t.TopicID, p.Partition).in(req.GroupID).to(p.StartOffset))
			}
		}
		return out
	})

var shareStateWrites = newEffect("write-share-state", acl.Group,
	func(c *Call, req *kmsg.WriteShareGroupStateRequest) (out []change) {
		for _, t := range req.Topics {
			for _, p := range t.Partitions {
				out = append(out, c.partitionByID("", t.TopicID, p.Partition).in(req.GroupID).to(p.StartOffset))
			}
		}
		return out
	})

var shareStateDeletions = newEffect("delete-share-state", acl.Group,
	func(c *Call, req *kmsg.DeleteShareGroupStateRequest) (out []change) {
		for _, t := range req.Topics {
			for _, p := range t.Partitions {
				out = append(out, c.partitionByID("", t.TopicID, p.Partition).in(req.GroupID))
			}
		}
		return out
	})
