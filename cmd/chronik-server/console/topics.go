package console

import (
	"cmp"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/actors/cluster"
	"chronik/cmd/chronik-server/admin"
)

type topicRow struct {
	admin.Topic
	// Received has each node's count of the bytes produced to the topic.
	Received []counter `json:"received"`
}

func (c *call) listTopics() (out list[topicRow], err error) {
	m, err := c.admin.Metadata(c.ctx)
	if err != nil {
		return out, err
	}
	var sizes map[admin.TopicPartition]int64
	if c.sortField() == "size_bytes" {
		sizes = c.partitionSizes(m.Topics.TopicsSet())
	}
	var all []topicRow
	internal := c.query("internal") == "true"
	for _, t := range m.Topics.Sorted() {
		if internal || !t.IsInternal {
			all = append(all, topicRow{admin.Summarize(t, sizes), []counter{}})
		}
	}
	byRecords := c.sortField() == "records"
	if byRecords {
		c.addRecords(m.Topics, all)
	}
	out, err = listOf(c, all, func(t topicRow) string { return t.Name })
	if err != nil || len(out.Items) == 0 {
		return out, err
	}
	if !byRecords {
		c.addRecords(m.Topics, out.Items)
	}
	if !c.rights().describeCluster() {
		c.addUsage(m.Topics, out.Items)
		out.partial = c.partial()
		return out, nil
	}
	var set kadm.TopicsSet
	for _, t := range out.Items {
		set.Add(t.Name, m.Topics[t.Name].Partitions.Numbers()...)
	}
	// If no node answers this, skip the requests below: after a refusal they would only add to the list of denials.
	found := c.inspect("sizes and rates", c.online(), inspection{Traffic: set.Topics()})
	out.partial = c.partial()
	if len(found) == 0 {
		return out, nil
	}
	if sizes == nil {
		sizes = c.partitionSizes(set)
	}
	mirrors := c.admin.Links.Mirrors(c.ctx, "")
	for i := range out.Items {
		t := &out.Items[i]
		t.SizeBytes = admin.Summarize(m.Topics[t.Name], sizes).SizeBytes
		t.Mirror = mirrors[t.Name]
		if !leadersCounted(m.Topics[t.Name], found) {
			continue
		}
		for _, f := range found {
			if n, ok := f.Traffic[t.Name]; ok {
				t.Received = append(t.Received, n)
			}
		}
	}
	out.partial = c.partial()
	return out, nil
}

// usage asks for sizes and traffic in the way that needs no right on the cluster. Nodes of earlier releases lack it.
func (c *call) usage(topics []string, partitions ...int32) admin.Usage {
	usage, err := c.admin.Topics.Usage(c.ctx, topics, partitions...)
	c.noteMissing("sizes and rates", err)
	return usage
}

func (c *call) addUsage(topics kadm.TopicDetails, rows []topicRow) {
	var names []string
	for _, row := range rows {
		names = append(names, row.Name)
	}
	usage := c.usage(names)
	sizes := usage.Sizes()
	for i, name := range names {
		rows[i].SizeBytes = admin.Summarize(topics[name], sizes).SizeBytes
		if !usage.CountsTraffic(topics[name]) {
			continue
		}
		for node, u := range usage {
			if bytes, ok := u.Received[name]; ok {
				rows[i].Received = append(rows[i].Received, counter{node, u.TimeMs, bytes})
			}
		}
	}
}

func (c *call) addRecords(topics kadm.TopicDetails, rows []topicRow) {
	wanted := kadm.TopicDetails{}
	for _, row := range rows {
		wanted[row.Name] = topics[row.Name]
	}
	counts := c.admin.Topics.RecordCounts(c.ctx, wanted)
	for i := range rows {
		n := counts[rows[i].Name]
		rows[i].Records, rows[i].Waiting = n.Records, n.Waiting
	}
}

// describeTopic summarizes a topic, including its size only on request. Anyone who may describe a topic learns that it
// is a mirror, which explains why it refuses writes; seeing the link's name requires the right to see links.
func (c *call) describeTopic() (admin.Topic, error) {
	t, err := c.topic()
	if err != nil {
		return admin.Topic{}, err
	}
	var sizes map[admin.TopicPartition]int64
	if c.query("size") == "true" {
		sizes = c.partitionSizes(kadm.TopicDetails{t.Topic: t}.TopicsSet())
	}
	out, n := admin.Summarize(t, sizes), c.admin.Topics.RecordCounts(c.ctx, kadm.TopicDetails{t.Topic: t})[t.Topic]
	out.Records, out.Waiting = n.Records, n.Waiting
	if known := c.console.Node.View.Image().Topics[t.Topic]; known != nil && known.Mirror != nil && known.Mirror.State != cluster.Promoted {
		out.Mirror = cmp.Or(c.admin.Links.Mirrors(c.ctx, t.Topic)[t.Topic], &admin.TopicMirror{State: known.Mirror.State})
	}
	return out, nil
}

// leadersCounted reports whether every leader of the topic's partitions has reported its traffic counter.
func leadersCounted(t kadm.TopicDetail, found map[int32]findings) bool {
	for _, p := range t.Partitions {
		if _, ok := found[p.Leader].Traffic[t.Topic]; !ok && p.Leader >= 0 {
			return false
		}
	}
	return true
}

func (c *call) partitionSizes(set kadm.TopicsSet) map[admin.TopicPartition]int64 {
	if !c.rights().describeCluster() {
		return c.usage(set.Topics()).Sizes()
	}
	out := map[admin.TopicPartition]int64{}
	for p, sizes := range c.sizes(set) {
		out[p] = largest(sizes)
	}
	return out
}

// topic returns the topic that the path names.
func (c *call) topic() (kadm.TopicDetail, error) { return c.topicNamed(c.r.PathValue("topic")) }

func (c *call) topicNamed(name string) (kadm.TopicDetail, error) {
	m, err := c.admin.Metadata(c.ctx, name)
	t, ok := m.Topics[name]
	switch {
	case err != nil:
		return t, err
	case !ok || t.Err == kerr.UnknownTopicOrPartition || t.Err == kerr.InvalidTopicException:
		return t, explained(kerr.UnknownTopicOrPartition, "topic "+name+" does not exist")
	case len(t.Partitions) == 0:
		return t, cmp.Or[error](t.Err, kerr.LeaderNotAvailable)
	}
	return t, nil
}

type partitionRow struct {
	admin.Partition
	// States holds the self-reported state of each replica that answered.
	States []*replicaState `json:"states"`
}

func (c *call) listPartitions() (out list[partitionRow], err error) {
	t, err := c.topic()
	if err != nil {
		return out, err
	}
	var all []partitionRow
	for _, p := range t.Partitions.Sorted() {
		all = append(all, partitionRow{admin.Partition{Partition: p.Partition, Leader: p.Leader,
			Replicas: nonNil(p.Replicas), InSync: admin.InSync(p), StartOffset: -1, EndOffset: -1, SizeBytes: -1},
			[]*replicaState{}})
	}
	byOffset := strings.HasSuffix(c.sortField(), "_offset")
	if byOffset {
		c.addOffsets(t, all)
	}
	bySize := c.sortField() == "size_bytes"
	if bySize {
		setSizes(all, t.Topic, c.partitionSizes(kadm.TopicDetails{t.Topic: t}.TopicsSet()))
	}
	if out, err = listOf(c, all, nil); err != nil {
		return out, err
	}
	if !byOffset {
		c.addOffsets(t, out.Items)
	}
	indexes := indexesOf(out.Items)
	if !c.rights().describeCluster() {
		if !bySize && len(indexes) > 0 {
			setSizes(out.Items, t.Topic, c.usage([]string{t.Topic}, indexes...).Sizes())
		}
		out.partial = c.partial()
		return out, nil
	}
	found := c.inspect("replica states", c.online(), inspection{Topic: t.Topic, Partitions: indexes})
	for i, index := range indexes {
		p := &out.Items[i]
		for _, node := range p.Replicas {
			if state := found[node].Replicas[index]; state != nil {
				p.States, p.SizeBytes = append(p.States, state), max(p.SizeBytes, state.SizeBytes)
			}
		}
	}
	out.partial = c.partial()
	return out, nil
}

func setSizes(rows []partitionRow, topic string, sizes map[admin.TopicPartition]int64) {
	for i, index := range indexesOf(rows) {
		if size, known := sizes[admin.TopicPartition{Topic: topic, Partition: index}]; known {
			rows[i].SizeBytes = size
		}
	}
}

func indexesOf(rows []partitionRow) (indexes []int32) {
	for _, p := range rows {
		indexes = append(indexes, p.Partition.Partition)
	}
	return indexes
}

func (c *call) addOffsets(t kadm.TopicDetail, rows []partitionRow) {
	bounds := c.bounds(t, indexesOf(rows)).parts
	for i, p := range rows {
		if b := bounds[p.Partition.Partition]; !b.failed {
			rows[i].StartOffset, rows[i].EndOffset = b.start, b.end
		}
	}
}

type newTopic struct {
	Name              string            `json:"name"`
	Partitions        int32             `json:"partitions,omitempty"`
	ReplicationFactor int16             `json:"replication_factor,omitempty"`
	Configs           map[string]string `json:"configs,omitempty"`
}

func (c *call) createTopic(in newTopic) (admin.Topic, error) {
	return c.admin.Topics.Create(c.ctx, admin.NewTopic(in))
}

func (c *call) deleteTopic() (done, error) {
	return done{}, c.admin.Topics.Delete(c.ctx, c.r.PathValue("topic"))
}

type configList struct {
	Configs []admin.Config `json:"configs"`
}

func (c *call) topicConfigs() (out configList, err error) {
	if name, q := c.r.PathValue("topic"), c.query("q"); q != "" || c.query("descriptions") == "true" {
		out.Configs, err = c.admin.Configs.SearchTopic(c.ctx, name, q)
	} else {
		out.Configs, err = c.admin.Configs.OfTopic(c.ctx, name)
	}
	return out, err
}

type configChange struct {
	Set    map[string]string `json:"set,omitempty"`
	Delete []string          `json:"delete,omitempty"`
}

func (c *call) alterTopic(in configChange) (done, error) {
	revert := c.admin.Configs.RevertTopic(c.ctx, c.r.PathValue("topic"), admin.ConfigChange(in))
	return revertible(revert), c.admin.Configs.AlterTopic(c.ctx, c.r.PathValue("topic"), admin.ConfigChange(in))
}

type morePartitions struct {
	Add int32 `json:"add"`
}

type partitionCount admin.Growth

func (c *call) addPartitions(in morePartitions) (partitionCount, error) {
	growth, err := c.admin.Topics.AddPartitions(c.ctx, c.r.PathValue("topic"), in.Add)
	return partitionCount(growth), err
}
