package streams

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func answerOf(req *kmsg.StreamsGroupHeartbeatRequest) *kmsg.StreamsGroupHeartbeatResponse {
	r := kmsg.NewPtrStreamsGroupHeartbeatResponse()
	r.Version, r.Status = req.Version, []kmsg.StreamsGroupHeartbeatResponseStatus{}
	return r
}

// answer returns the response to a heartbeat. before is the member's state before it. The response contains
// the member's tasks if they have changed, if the member has joined, or if it reports other ones: the
// response that assigned them may have been lost.
func (d *Draft) answer(req *kmsg.StreamsGroupHeartbeatRequest, before *Member, owns *Target, c *Configured) *kmsg.StreamsGroupHeartbeatResponse {
	m := d.g.Members[req.MemberID]
	r := answerOf(req)
	r.MemberID, r.MemberEpoch, r.HeartbeatIntervalMillis = m.ID, m.Epoch, int32(d.limits.Heartbeat.Milliseconds())
	has := &Target{m.Assigned.Active.Tasks(), m.Assigned.Standby, m.Assigned.Warmup}
	if req.MemberEpoch == 0 || !before.Assigned.equal(&m.Assigned) || owns != nil && !owns.equal(has) {
		r.ActiveTasks, r.StandbyTasks, r.WarmupTasks = TaskIDs(has.Active), TaskIDs(has.Standby), TaskIDs(has.Warmup)
	}
	if !same(before.Endpoint, m.Endpoint) || m.Endpoint != nil && !before.Assigned.equal(&m.Assigned) {
		d.next.endpoints++
	}
	if req.EndpointInformationEpoch != d.next.endpoints {
		r.PartitionsByUserEndpoint = d.endpoints(m)
	}
	if d.fresh { // as in Kafka, the first heartbeat of a group does not count
		d.next.endpoints = 0
	}
	r.EndpointInformationEpoch = d.next.endpoints
	if c.Problem != nil {
		d.statuses = append(d.statuses, *c.Problem)
	}
	if d.next.shutdown != "" {
		d.statuses = append(d.statuses, Status{ShutdownApplication, fmt.Sprintf(
			"Streams group member %s encountered a fatal error and requested a shutdown for the entire application.", d.next.shutdown)})
	}
	if req.Version >= 1 {
		d.statuses = append(d.statuses, d.missingTags(m)...)
	}
	for _, s := range d.statuses {
		x := kmsg.NewStreamsGroupHeartbeatResponseStatus()
		x.StatusCode, x.StatusDetail = s.Code, s.Detail
		r.Status = append(r.Status, x)
	}
	return r
}

// TaskIDs returns tasks in the form that messages use. It never returns nil.
func TaskIDs(t Tasks) []kmsg.TaskIDs {
	out := []kmsg.TaskIDs{}
	for _, s := range sortedKeys(t) {
		x := kmsg.NewTaskIDs()
		x.SubtopologyID, x.Partitions = s, t[s]
		out = append(out, x)
	}
	return out
}

// stale returns a status if the member runs an older topology than the group.
func (d *Draft) stale(m *Member) []Status {
	if m.TopologyEpoch >= d.g.Topology.Epoch {
		return nil
	}
	return []Status{{StaleTopology, fmt.Sprintf("The member's topology epoch %d is behind the group's topology epoch %d.", m.TopologyEpoch, d.g.Topology.Epoch)}}
}

// missingTags returns a status if the member lacks client tags that the group asks for.
func (d *Draft) missingTags(m *Member) []Status {
	missing := slices.DeleteFunc(slices.Clone(d.limits.RackTags), func(key string) bool {
		_, has := slices.BinarySearchFunc(m.Tags, key, func(t Pair, k string) int { return strings.Compare(t.Key, k) })
		return has
	})
	if len(missing) == 0 {
		return nil
	}
	return []Status{{MissingClientTags, "Missing required client tags for rack-aware standby assignment: [" +
		strings.Join(missing, ", ") + "]. Configure them via 'client.tag.<tagKey>' in your Streams config."}}
}

// Missing returns the internal topics that must be created before the group can run, as of the last
// configure.
func (d *Draft) Missing() []TopicInfo {
	if d.next.configured == nil {
		return nil
	}
	return d.next.configured.Missing
}

// endpoints returns the partitions of every member that answers interactive queries. The member that asks
// comes last.
func (d *Draft) endpoints(asks *Member) []kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpoint {
	out := []kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpoint{}
	ids := slices.DeleteFunc(d.g.IDs(), func(id string) bool { return id == asks.ID })
	for _, id := range append(ids, asks.ID) {
		m := d.g.Members[id]
		if m.Endpoint == nil {
			continue
		}
		x := kmsg.NewStreamsGroupHeartbeatResponsePartitionsByUserEndpoint()
		x.UserEndpoint.Host, x.UserEndpoint.Port = m.Endpoint.Host, m.Endpoint.Port
		d.partitions(m.Assigned.Active.Tasks(), func(topic string, list []int32) {
			y := kmsg.NewStreamsGroupHeartbeatResponsePartitionsByUserEndpointActivePartition()
			y.Topic, y.Partitions = topic, list
			x.ActivePartitions = append(x.ActivePartitions, y)
		})
		d.partitions(m.Assigned.Standby, func(topic string, list []int32) {
			y := kmsg.NewStreamsGroupHeartbeatResponsePartitionsByUserEndpointStandbyPartition()
			y.Topic, y.Partitions = topic, list
			x.StandbyPartitions = append(x.StandbyPartitions, y)
		})
		out = append(out, x)
	}
	return out
}

// partitions calls visit with the partitions of each source topic that tasks read. A topic may have fewer
// partitions than there are tasks.
func (d *Draft) partitions(t Tasks, visit func(topic string, list []int32)) {
	for _, s := range d.g.Topology.sorted() {
		if len(t[s.ID]) == 0 {
			continue
		}
		for _, topic := range s.sources() {
			_, n, _ := d.topics.Topic(topic)
			list := slices.DeleteFunc(slices.Clone(t[s.ID]), func(p int32) bool { return int(p) >= n })
			visit(topic, list)
		}
	}
}

// Described returns the topology for StreamsGroupDescribe. If the topology can run, its internal topics
// have the numbers of partitions that were determined for them.
func (g *Group) Described(m *Memory) *kmsg.StreamsGroupDescribeResponseGroupTopology {
	if g.Topology == nil {
		return nil
	}
	t := kmsg.NewStreamsGroupDescribeResponseGroupTopology()
	t.Epoch, t.Subtopologies = g.Topology.Epoch, []kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology{}
	var counts map[string]int32
	if m.topology == g.Topology && m.configured.Ready() {
		counts = m.configured.Counts
	}
	for _, s := range g.Topology.sorted() {
		x := kmsg.NewStreamsGroupDescribeResponseGroupTopologySubtopology()
		x.SubtopologyID, x.SourceTopics, x.RepartitionSinkTopics = s.ID, slices.Sorted(slices.Values(s.Sources)), slices.Sorted(slices.Values(s.Sinks))
		x.StateChangelogTopics, x.RepartitionSourceTopics = describedTopics(s.Changelogs, counts), describedTopics(s.Repartition, counts)
		t.Subtopologies = append(t.Subtopologies, x)
	}
	return &t
}

func describedTopics(list []TopicInfo, counts map[string]int32) []kmsg.TopicInfo {
	out := []kmsg.TopicInfo{}
	for _, t := range list {
		x := kmsg.NewTopicInfo()
		x.Topic, x.NumPartitions, x.ReplicationFactor = t.Name, t.Partitions, t.Replication
		if n, ok := counts[t.Name]; ok {
			x.NumPartitions = n
		}
		for _, c := range t.Configs {
			y := kmsg.NewTopicInfoConfig()
			y.Key, y.Value = c.Key, c.Value
			x.Configs = append(x.Configs, y)
		}
		out = append(out, x)
	}
	slices.SortFunc(out, func(a, b kmsg.TopicInfo) int {
		if a.Topic < b.Topic {
			return -1
		}
		return 1
	})
	return out
}
