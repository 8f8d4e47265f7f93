package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/api/admincall"
	"chronik/protocol/acl"
	"chronik/protocol/config"
)

// Topic summarizes a topic.
type Topic struct {
	Name              string `json:"name"`
	Internal          bool   `json:"internal"`
	PartitionCount    int    `json:"partition_count"`
	ReplicationFactor int    `json:"replication_factor"`
	UnderReplicated   int    `json:"under_replicated"`
	Offline           int    `json:"offline"`
	// SizeBytes counts each partition once, with its largest replica.
	SizeBytes int64 `json:"size_bytes"`
	// Records counts the offsets between the start and the end of all partitions, or is -1 if one does not answer. It
	// is an upper bound: transaction markers, aborted records and those removed by compaction have offsets too.
	Records int64 `json:"records"`
	// Waiting counts the records of a delayed topic that are not due yet. Records excludes them.
	// TopicService.List leaves it at 0.
	Waiting int64 `json:"waiting,omitempty"`
	// Mirror is set while the topic belongs to another cluster, if the user may see links.
	Mirror *TopicMirror `json:"mirror,omitempty"`
}

// TopicDescription is a topic with its partitions and all its configs.
type TopicDescription struct {
	Topic
	Partitions []Partition `json:"partitions"`
	Configs    []Config    `json:"configs"`
	// Table is for the caller to set; see TableService.OfTopic.
	Table *admincall.Table `json:"table,omitempty"`
	// ProduceProblems is for the caller to set, too. It stays nil if it is unknown.
	ProduceProblems *ProduceProblems `json:"produce_problems,omitempty"`
}

// Partition is the state of a partition. Leader is -1 if there is none.
type Partition struct {
	Partition   int32   `json:"partition"`
	Leader      int32   `json:"leader"`
	Replicas    []int32 `json:"replicas"`
	InSync      []int32 `json:"in_sync"`
	StartOffset int64   `json:"start_offset"`
	EndOffset   int64   `json:"end_offset"`
	SizeBytes   int64   `json:"size_bytes"`
}

// InSync returns a partition's ISR without the unreachable replicas, which stay in the ISR for a while.
func InSync(p kadm.PartitionDetail) []int32 {
	return slices.DeleteFunc(list(p.ISR), func(id int32) bool { return slices.Contains(p.OfflineReplicas, id) })
}

// Summarize sums up a topic's metadata. Its size is unknown unless sizes has every partition.
func Summarize(t kadm.TopicDetail, sizes map[TopicPartition]int64) Topic {
	out := Topic{Name: t.Topic, Internal: t.IsInternal, PartitionCount: len(t.Partitions), SizeBytes: -1, Records: -1}
	total, sized := int64(0), 0
	for _, p := range t.Partitions {
		out.ReplicationFactor = max(out.ReplicationFactor, len(p.Replicas))
		if p.Leader < 0 {
			out.Offline++
		}
		if len(InSync(p)) < len(p.Replicas) {
			out.UnderReplicated++
		}
		if size, ok := sizes[TopicPartition{t.Topic, p.Partition}]; ok {
			total, sized = total+size, sized+1
		}
	}
	if sized > 0 && sized == len(t.Partitions) {
		out.SizeBytes = total
	}
	return out
}

// RecordCount has the fields of the same names in Topic.
type RecordCount struct{ Records, Waiting int64 }

// RecordCounts counts the records of some topics.
func (svc *TopicService) RecordCounts(ctx context.Context, topics kadm.TopicDetails) map[string]RecordCount {
	bounds := svc.client.Records.bounds(ctx, topics, partitionsOf(topics.TopicsSet()))
	waiting, out := svc.client.Offsets.countWaiting(ctx, bounds), map[string]RecordCount{}
	for name, t := range topics {
		out[name] = RecordCount{countRecords(t, bounds), waiting[name]}
	}
	return out
}

// countRecords returns Topic.Records.
func countRecords(t kadm.TopicDetail, bounds map[TopicPartition]span) (total int64) {
	if len(t.Partitions) == 0 { // its metadata has an error
		return -1
	}
	for p := range t.Partitions {
		s, ok := bounds[TopicPartition{t.Topic, p}]
		if !ok || s.end < 0 {
			return -1
		}
		total += max(s.end-s.start, 0)
	}
	return total
}

// sizes returns the sizes of the given partitions, omitting those that no node reports.
func (svc *TopicService) sizes(ctx context.Context, only kadm.TopicsSet) map[TopicPartition]int64 {
	ctx, cancel := context.WithTimeout(ctx, detailTimeout)
	defer cancel()
	if svc.client.Access.DeniesOnCluster(ctx, acl.Describe) {
		usage, _ := svc.Usage(ctx, only.Topics())
		return usage.Sizes()
	}
	if len(only) > usageChunk { // asking for all is cheaper than naming so many
		only = nil
	}
	nodes, _ := svc.client.adm.DescribeAllLogDirs(ctx, only)
	out := map[TopicPartition]int64{}
	for _, dirs := range nodes {
		addSizes(out, dirs)
	}
	return out
}

// SizesAt returns the sizes of one node's replicas of the given partitions.
func (svc *TopicService) SizesAt(ctx context.Context, node int32, only kadm.TopicsSet) (map[TopicPartition]int64, error) {
	dirs, err := svc.client.adm.DescribeBrokerLogDirs(ctx, node, only)
	out := map[TopicPartition]int64{}
	addSizes(out, dirs)
	return out, err
}

func addSizes(largest map[TopicPartition]int64, dirs kadm.DescribedLogDirs) {
	dirs.EachPartition(func(p kadm.DescribedLogDirPartition) {
		key := TopicPartition{p.Topic, p.Partition}
		largest[key] = max(largest[key], p.Size)
	})
}

// Names returns the sorted names of all topics. It takes one request.
func (svc *TopicService) Names(ctx context.Context) ([]string, error) {
	m, err := svc.client.Metadata(ctx)
	return sortedKeys(m.Topics), err
}

// List returns the topics, or those with the given names that exist, sorted by name.
func (svc *TopicService) List(ctx context.Context, internal bool, names ...string) ([]Topic, error) {
	m, err := svc.client.Metadata(ctx)
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(m.Topics, func(_ string, t kadm.TopicDetail) bool {
		if len(names) > 0 {
			return !slices.Contains(names, t.Topic)
		}
		return t.IsInternal && !internal
	})
	var sizes map[TopicPartition]int64
	var sizing sync.WaitGroup
	sizing.Go(func() { sizes = svc.sizes(ctx, m.Topics.TopicsSet()) })
	bounds := svc.client.Records.bounds(ctx, m.Topics, partitionsOf(m.Topics.TopicsSet()))
	sizing.Wait()
	out := []Topic{}
	for _, t := range m.Topics.Sorted() {
		topic := Summarize(t, sizes)
		topic.Records = countRecords(t, bounds)
		out = append(out, topic)
	}
	return out, nil
}

// Describe returns a topic. Its configs are empty if the user may not read them.
func (svc *TopicService) Describe(ctx context.Context, name string) (*TopicDescription, error) {
	t, err := svc.client.topic(ctx, name)
	if err != nil {
		return nil, err
	}
	configs, err := svc.client.Configs.ofTopicIfAllowed(ctx, name)
	if err != nil && !errors.Is(err, kerr.TopicAuthorizationFailed) {
		return nil, err
	}
	topics := kadm.TopicDetails{name: t}
	sizes, bounds := svc.sizes(ctx, topics.TopicsSet()), svc.client.Records.bounds(ctx, topics, partitionsOf(topics.TopicsSet()))
	out := &TopicDescription{Topic: Summarize(t, sizes), Partitions: []Partition{}, Configs: list(configs)}
	out.Records = countRecords(t, bounds)
	if slices.ContainsFunc(configs, func(x Config) bool { return x.Name == config.DeliveryDelay }) {
		out.Waiting = svc.client.Offsets.countWaiting(ctx, bounds)[name]
	}
	for _, p := range t.Partitions.Sorted() {
		key := TopicPartition{name, p.Partition}
		size, ok := sizes[key]
		if !ok {
			size = -1
		}
		out.Partitions = append(out.Partitions,
			Partition{p.Partition, p.Leader, list(p.Replicas), InSync(p), bounds[key].start, bounds[key].end, size})
	}
	return out, nil
}

// NewTopic is a topic to create. Zero for a number means the cluster's default.
type NewTopic struct {
	Name              string
	Partitions        int32
	ReplicationFactor int16
	Configs           map[string]string
}

// Create creates a topic. If it exists, the error wraps kerr.TopicAlreadyExists.
func (svc *TopicService) Create(ctx context.Context, t NewTopic) (Topic, error) {
	configs, err := t.plainConfigs()
	if err != nil {
		return Topic{}, fmt.Errorf("cannot create topic %q: %w", t.Name, err)
	}
	r, err := svc.client.adm.CreateTopic(ctx, cmp.Or(t.Partitions, -1), cmp.Or(t.ReplicationFactor, -1), configs, t.Name)
	if err != nil {
		return Topic{}, fmt.Errorf("cannot create topic %q: %w", t.Name, explain(err, r.ErrMessage))
	}
	svc.awaitPartitions(ctx, t.Name, func(n int) bool { return n > 0 })
	if r.NumPartitions < 0 { // withheld from a user who may not read configs
		if d, err := svc.client.topic(ctx, t.Name); err == nil {
			return Summarize(d, nil), nil
		}
	}
	return Topic{Name: t.Name, PartitionCount: int(r.NumPartitions), ReplicationFactor: int(r.ReplicationFactor)}, nil
}

// plainConfigs returns the configs without units, as kadm takes them.
func (t NewTopic) plainConfigs() (map[string]*string, error) {
	plain, err := plainValues(t.Configs)
	configs := map[string]*string{}
	for name, value := range plain {
		configs[name] = &value
	}
	return configs, err
}

func (svc *TopicService) awaitPartitions(ctx context.Context, topic string, ready func(count int) bool) {
	svc.client.awaitNodes(ctx, func(ctx context.Context, node *kgo.Broker) (bool, error) {
		req := kmsg.NewPtrMetadataRequest()
		req.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
		resp, err := req.RequestWith(ctx, node)
		return err == nil && len(resp.Topics) == 1 && ready(len(resp.Topics[0].Partitions)), err
	})
}

// AddPartitions adds partitions to a topic.
func (svc *TopicService) AddPartitions(ctx context.Context, name string, add int32) (Growth, error) {
	return svc.growBy(ctx, name, add, svc.Grow)
}

// CheckAddPartitions returns what AddPartitions would do.
func (svc *TopicService) CheckAddPartitions(ctx context.Context, name string, add int32) (Growth, error) {
	return svc.growBy(ctx, name, add, svc.CheckGrow)
}

func (svc *TopicService) growBy(ctx context.Context, name string, add int32, grow func(context.Context, string, int) (Growth, error)) (Growth, error) {
	t, err := svc.userTopic(ctx, name, "add partitions to")
	if err != nil {
		return Growth{}, err
	}
	total := len(t.Partitions) + int(add)
	if add < 1 || total != int(int32(total)) {
		return Growth{}, fail(ErrInvalid, "cannot add %d partitions to a topic that has %d", add, len(t.Partitions))
	}
	return grow(ctx, name, total)
}

// CheckDelete returns an error if a topic does not exist, is internal, or has deletion protection.
func (svc *TopicService) CheckDelete(ctx context.Context, name string) error {
	if _, err := svc.userTopic(ctx, name, "delete"); err != nil {
		return err
	}
	return svc.checkUnprotected(ctx, name)
}

// checkUnprotected returns the error that the broker would return for a topic with deletion protection, so that a command
// can fail before it prompts or deletes anything.
func (svc *TopicService) checkUnprotected(ctx context.Context, name string) error {
	configs, _ := svc.client.Configs.ofTopicIfAllowed(ctx, name) // deleting does not need the right to read them; the broker decides
	own := map[string]string{}
	for _, x := range configs {
		if x.Source == "topic" && x.Value != nil {
			own[x.Name] = *x.Value
		}
	}
	if err := config.CheckDeletable(name, own); err != nil {
		return fail(kerr.PolicyViolation, "%v", err)
	}
	return nil
}

// userTopic is like Client.topic, but rejects internal topics, where a change could lose offsets or transactions.
func (svc *TopicService) userTopic(ctx context.Context, name, verb string) (kadm.TopicDetail, error) {
	t, err := svc.client.topic(ctx, name)
	if err == nil && t.IsInternal {
		err = fail(ErrInvalid, "cannot %s topic %q: it is internal", verb, name)
	}
	return t, err
}

// Delete deletes a topic with its records.
func (svc *TopicService) Delete(ctx context.Context, name string) error {
	if err := svc.CheckDelete(ctx, name); err != nil {
		return err
	}
	r, err := svc.client.adm.DeleteTopic(ctx, name)
	switch {
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		return fail(ErrNotFound, "topic %q does not exist", name)
	case err != nil:
		return fmt.Errorf("cannot delete topic %q: %w", name, explain(err, r.ErrMessage))
	}
	svc.awaitPartitions(ctx, name, func(n int) bool { return n == 0 })
	return nil
}

// OffsetChange moves the start of a partition, or a group's offset in it.
type OffsetChange struct {
	TopicPartition
	Current   int64 `json:"current"`
	New       int64 `json:"new"`
	EndOffset int64 `json:"end_offset"`
}

func newOffsets(changes []OffsetChange) (out kadm.Offsets) {
	for _, x := range changes {
		out.AddOffset(x.Topic, x.Partition, x.New, -1)
	}
	return out
}
