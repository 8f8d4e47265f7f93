package streams

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group/consumer"
	"chronik/protocol/kerror"
)

const (
	// Kafka's defaults, which it has no public configs for.
	taskOffsetInterval    = time.Minute
	acceptableRecoveryLag = 10_000

	// descriptionRetry is how long a member has to send a description before the next one is asked.
	descriptionRetry = 30 * time.Second
)

// The types of a topology's nodes, and the states of a description. The numbers are Kafka's.
const (
	sourceNode, processorNode, sinkNode      = 1, 2, 3
	descriptionMissing, descriptionAvailable = 1, 3
)

// Reports is what members tell the coordinator only for StreamsGroupDescribe: the offsets of their tasks, and the
// description of the topology (KIP-1331). It is not stored; members send it again to a new coordinator.
type Reports struct {
	offsets     map[string]taskOffsets // by member
	description *kmsg.TopologyDescription
	askAt       time.Time // for a description
	bytes       int64
}

type taskOffsets struct{ current, end []kmsg.TaskOffset }

func (o taskOffsets) bytes() (n int64) {
	for _, x := range slices.Concat(o.current, o.end) {
		n += int64(48 + len(x.SubtopologyID))
	}
	return n
}

// Bytes returns the estimated memory.
func (r *Reports) Bytes() int64 { return r.bytes }

// Heartbeat records the task offsets of an accepted heartbeat, and asks for reports in its response.
func (r *Reports) Heartbeat(d *Draft, req *kmsg.StreamsGroupHeartbeatRequest, to *kmsg.StreamsGroupHeartbeatResponse) {
	if req.MemberEpoch <= Leaving {
		return
	}
	if d.limits.TaskOffsets {
		to.TaskOffsetIntervalMillis = int32(taskOffsetInterval.Milliseconds())
		to.AcceptableRecoveryLag = acceptableRecoveryLag
	}
	wanted := d.limits.Descriptions && r.description == nil && !d.now.Before(r.askAt)
	if wanted && req.Version >= 1 && d.stale(d.g.Members[req.MemberID]) == nil {
		to.TopologyDescriptionRequired, r.askAt = true, d.now.Add(descriptionRetry)
	}
	if req.TaskOffsets == nil && req.TaskEndOffsets == nil {
		return
	}
	old := r.offsets[req.MemberID]
	next := taskOffsets{updated(old.current, req.TaskOffsets), updated(old.end, req.TaskEndOffsets)}
	if r.offsets == nil {
		r.offsets = map[string]taskOffsets{}
	}
	r.offsets[req.MemberID] = next
	r.bytes += next.bytes() - old.bytes()
}

// updated returns the reported offsets without unknown tags, or the old ones if there is no report.
func updated(old, reported []kmsg.TaskOffset) (out []kmsg.TaskOffset) {
	if reported == nil {
		return old
	}
	for _, x := range reported {
		out = append(out, kmsg.TaskOffset{SubtopologyID: x.SubtopologyID, Partition: x.Partition, Offset: x.Offset})
	}
	return out
}

// Forget drops the offsets of a member that has left.
func (r *Reports) Forget(member string) {
	r.bytes -= r.offsets[member].bytes()
	delete(r.offsets, member)
}

// Offsets returns what a member has last reported. The caller must not change it.
func (r *Reports) Offsets(member string) (current, end []kmsg.TaskOffset) {
	return r.offsets[member].current, r.offsets[member].end
}

// SetDescription keeps a member's description of the group's topology, or returns a Refusal.
func (r *Reports) SetDescription(g *Group, req *kmsg.StreamsGroupTopologyDescriptionUpdateRequest) error {
	if g.Members[req.MemberID] == nil {
		return consumer.Refuse(kerror.UnknownMemberID, "Member %s is not a member of group %s.", req.MemberID, req.Group)
	}
	if g.Topology == nil || req.TopologyEpoch != g.Topology.Epoch {
		return consumer.Refuse(kerror.InvalidRequest, "Topology epoch %d is not that of the group.", req.TopologyEpoch)
	}
	next, valid := &kmsg.TopologyDescription{}, true
	for _, s := range req.TopologyDescription.Subtopologies {
		x := kmsg.TopologyDescriptionSubtopology{SubtopologyID: s.SubtopologyID}
		for _, n := range s.Nodes {
			valid = valid && n.NodeType >= sourceNode && n.NodeType <= sinkNode
			x.Nodes = append(x.Nodes, trimmed(n))
		}
		next.Subtopologies = append(next.Subtopologies, x)
	}
	for _, s := range req.TopologyDescription.GlobalStores {
		valid = valid && s.Source.NodeType == sourceNode && s.Processor.NodeType == processorNode
		next.GlobalStores = append(next.GlobalStores,
			kmsg.TopologyDescriptionGlobalStore{Source: trimmed(s.Source), Processor: trimmed(s.Processor)})
	}
	if !valid {
		return consumer.Refuse(kerror.InvalidRequest, "A node of the topology description has an invalid type.")
	}
	r.bytes += DescriptionBytes(next) - DescriptionBytes(r.description)
	r.description = next
	return nil
}

// trimmed returns a node with only the fields that its type has.
func trimmed(n kmsg.TopologyDescriptionNode) kmsg.TopologyDescriptionNode {
	out := kmsg.TopologyDescriptionNode{Name: n.Name, NodeType: n.NodeType, Successors: n.Successors}
	switch n.NodeType {
	case sourceNode:
		out.SourceTopics = n.SourceTopics
	case processorNode:
		out.Stores = n.Stores
	case sinkNode:
		out.SinkTopic = n.SinkTopic
	}
	return out
}

// DescriptionBytes returns the estimated memory of a description, which may be nil.
func DescriptionBytes(t *kmsg.TopologyDescription) (bytes int64) {
	if t == nil {
		return 0
	}
	count := func(nodes ...kmsg.TopologyDescriptionNode) {
		for _, n := range nodes {
			bytes += int64(160 + len(n.Name))
			if n.SinkTopic != nil {
				bytes += int64(len(*n.SinkTopic))
			}
			for _, name := range slices.Concat(n.SourceTopics, n.Stores, n.Successors) {
				bytes += int64(24 + len(name))
			}
		}
	}
	for _, s := range t.Subtopologies {
		bytes += int64(64 + len(s.SubtopologyID))
		count(s.Nodes...)
	}
	for _, s := range t.GlobalStores {
		count(s.Source, s.Processor)
	}
	return bytes
}

// Describe adds the description of the topology to that of its group.
func (r *Reports) Describe(to *kmsg.StreamsGroupDescribeResponseGroup) {
	to.TopologyDescriptionStatus = descriptionMissing
	if r.description != nil {
		to.TopologyDescriptionStatus = descriptionAvailable
		to.TopologyDescription = (*kmsg.StreamsGroupDescribeResponseGroupTopologyDescription)(r.description)
	}
}
