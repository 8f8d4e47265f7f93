package actortest

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/batch"
	"chronik/protocol/kerror"
	"chronik/wal"
)

const (
	// pause is the time before a client repeats a request.
	pause = 100 * time.Millisecond
	// committers is the number of groups that commit offsets.
	committers = 2
)

// Workload is the work of a simulation's clients, and the responses that they got. It has idempotent
// producers of unique values, and a consumer for every partition.
type Workload struct {
	Topic string
	Acked int // records
	Read  int // records, by the consumers that run during the faults
	// Nearby counts the responses with records from a replica that the leader had preferred.
	Nearby int

	c          *Cluster
	partitions int
	producers  []*Producer
	consumers  []*Consumer
	committers []*Committer
	mover      *Mover
	group      *Group
	consuming  *ConsumerGroup
	table      *Table
	again      *Rereader
	ledger     *Ledger
	sharing    *Sharing           // nil: this seed has no share group
	registrar  *Registrar         // nil: this seed registers no schemas
	seen       []map[int64]string // per partition: everything that was ever read at an offset
	acked      []map[int64]string // per partition: everything that was acknowledged at an offset
	stopped    bool
	looked     time.Duration // when Settled was last called
}

// CreateTopic creates a topic and then calls then.
func (c *Client) CreateTopic(topic string, partitions int32, replicas int16, then func()) {
	c.CreateTopicWith(topic, partitions, replicas, nil, then)
}

// CreateTopicWith is CreateTopic with topic configs.
func (c *Client) CreateTopicWith(topic string, partitions int32, replicas int16, configs map[string]string, then func()) {
	configs = c.cluster.withStore(configs)
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Version, req.TimeoutMillis = 5, 3000
	t := kmsg.NewCreateTopicsRequestTopic()
	t.Topic, t.NumPartitions, t.ReplicationFactor = topic, partitions, replicas
	// Segments are as small as possible, so that they roll, and are copied and deleted during a run.
	small := "1048576"
	cfg := kmsg.NewCreateTopicsRequestTopicConfig()
	cfg.Name, cfg.Value = "segment.bytes", &small
	t.Configs = append(t.Configs, cfg)
	cfg.Name, cfg.Value = "segment.ms", &c.cluster.Knobs.SegmentMillis
	t.Configs = append(t.Configs, cfg)
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		cfg, value := kmsg.NewCreateTopicsRequestTopicConfig(), configs[name]
		cfg.Name, cfg.Value = name, &value
		t.Configs = append(t.Configs, cfg)
	}
	req.Topics = append(req.Topics, t)
	again := func() {
		c.cluster.After(pause, func() { c.CreateTopicWith(topic, partitions, replicas, configs, then) })
	}
	c.Ask(c.anyBroker(), req, func(r kmsg.Response, err error) {
		if err != nil {
			again()
			return
		}
		switch code := kerror.Code(r.(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode); code {
		case kerror.None, kerror.TopicAlreadyExists:
			then()
		default:
			if code == kerror.InvalidConfig || code == kerror.InvalidRequest {
				c.cluster.Fail("creating %s: %v", topic, code)
			}
			again()
		}
	})
}

// Commits returns the number of acknowledged offset commits.
func (w *Workload) Commits() (n int) {
	for _, c := range w.committers {
		n += c.Commits
	}
	return n
}

// Rebalances returns the number of generations of the classic group, and of epochs of the consumer group.
func (w *Workload) Rebalances() int { return w.group.Rebalances + len(w.consuming.owners) }

// KeepThree makes every partition keep three replicas from now on.
func (w *Workload) KeepThree() {
	w.mover.All = true
	if w.ledger.mover != nil {
		w.ledger.mover.All = true
	}
}

// Transactions returns the number of transactions of which a client knows the outcome.
func (w *Workload) Transactions() int { return w.ledger.Commits + w.ledger.Aborts }

// Moves returns the number of reassignments that the metadata log has accepted.
func (w *Workload) Moves() int { return w.mover.Moves }

// NewWorkload starts producers, one consumer per partition and several groups on an existing topic.
func NewWorkload(c *Cluster, topic string, partitions, producers int) *Workload {
	w := &Workload{Topic: topic, c: c, partitions: partitions}
	for range partitions {
		w.seen = append(w.seen, map[int64]string{})
		w.acked = append(w.acked, map[int64]string{})
	}
	for i := range producers {
		p := &Producer{w: w, client: c.NewClient(fmt.Sprintf("producer-%d", i)), name: i, id: -1}
		w.producers = append(w.producers, p)
		p.init()
	}
	for i := range partitions {
		w.consumers = append(w.consumers, newConsumer(w, int32(i)))
	}
	for i := range committers {
		w.committers = append(w.committers, NewCommitter(w, fmt.Sprintf("group-%d", i)))
	}
	w.mover = NewMover(w)
	w.group = NewGroup(w)
	w.consuming = NewConsumerGroup(w)
	w.table = NewTable(w)
	w.again = NewRereader(w)
	w.ledger = NewLedger(w)
	if c.Knobs.Shares {
		w.sharing = NewSharing(w)
	}
	if c.Knobs.Schemas {
		w.registrar = NewRegistrar(w, pause)
		startValidatedProducer(w)
	}
	NewEnds(w)
	return w
}

func (w *Workload) ack(partition int32, offset int64, value string) {
	w.Acked++
	if g, end := w.committedEnd(partition); offset >= end {
		w.c.Fail("partition %d: offset %d of group %d is acknowledged, and only what lies below %d is committed", partition, offset, g, end)
	}
	if old, ok := w.acked[partition][offset]; ok {
		w.c.Fail("partition %d: offset %d was acknowledged for %q and for %q", partition, offset, old, value)
	}
	w.acked[partition][offset] = value
	w.observe(partition, offset, value)
}

// observe checks that an offset always holds the same record.
func (w *Workload) observe(partition int32, offset int64, value string) {
	if old, ok := w.seen[partition][offset]; ok && old != value {
		w.c.Fail("partition %d: offset %d held %q and now holds %q", partition, offset, old, value)
	}
	w.seen[partition][offset] = value
}

// Consumer reads one partition from its beginning.
type Consumer struct {
	w         *Workload
	client    *Client
	partition int32
	offset    int64
	values    []string
	addr      string
	preferred bool // addr is that of a preferred replica
	high      int64
}

func newConsumer(w *Workload, partition int32) *Consumer {
	c := &Consumer{w: w, client: w.c.NewClient(fmt.Sprintf("consumer-%d", partition)), partition: partition}
	if w.c.Knobs.Racks {
		c.client.MoveToRack(int(partition) % racks)
	}
	c.fetch()
	return c
}

func (c *Consumer) again() {
	c.addr, c.preferred = "", false
	c.w.c.After(pause, c.fetch)
}

// idle pauses after an empty response.
func (c *Consumer) idle() {
	if c.preferred {
		c.w.c.After(pause, c.fetch)
	} else {
		c.again()
	}
}

func (c *Consumer) fetch() {
	if c.addr == "" {
		c.client.leader(c.w.Topic, c.partition, func(addr string) {
			if c.addr = addr; addr == "" {
				c.again()
				return
			}
			c.fetch()
		})
		return
	}
	req := kmsg.NewPtrFetchRequest()
	req.Version, req.MaxWaitMillis, req.MinBytes, req.MaxBytes, req.SessionEpoch = 11, int32(c.w.c.Knobs.FetchWait.Milliseconds()), 1, 1<<20, -1
	t := kmsg.NewFetchRequestTopic()
	t.Topic = c.w.Topic
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.FetchOffset, p.PartitionMaxBytes, p.CurrentLeaderEpoch = c.partition, c.offset, c.w.c.Knobs.FetchBytes, -1
	t.Partitions = append(t.Partitions, p)
	req.Topics = append(req.Topics, t)
	c.client.Ask(c.addr, req, func(r kmsg.Response, err error) {
		if err != nil {
			c.again()
			return
		}
		topics := r.(*kmsg.FetchResponse).Topics
		if len(topics) == 0 {
			c.again()
			return
		}
		c.answered(topics[0].Partitions[0])
	})
}

func (c *Consumer) answered(p kmsg.FetchResponseTopicPartition) {
	switch code := kerror.Code(p.ErrorCode); {
	case code == kerror.None:
	case code.Retriable():
		c.again()
		return
	default:
		c.w.c.Fail("consumer of partition %d at offset %d: %v", c.partition, c.offset, code)
		return
	}
	c.high = max(c.high, p.HighWatermark)
	if p.PreferredReadReplica >= 0 { // it never expires here, so a follower that falls behind must send its consumers back
		c.addr, c.preferred = KafkaAddr(int(p.PreferredReadReplica)), true
		c.fetch()
		return
	}
	if c.preferred && len(p.RecordBatches) > 0 {
		c.w.Nearby++
	}
	if len(p.RecordBatches) == 0 && c.w.c.Knobs.FetchWait == 0 {
		c.idle()
		return
	}
	if err := c.take(p.RecordBatches); err != nil {
		c.w.c.Fail("consumer of partition %d at offset %d: %v", c.partition, c.offset, err)
		return
	}
	c.fetch()
}

func (c *Consumer) take(raw []byte) error {
	for len(raw) > 0 {
		h, ok := batch.ParseHeader(raw)
		if !ok || h.Size > len(raw) {
			return fmt.Errorf("a batch that does not parse")
		}
		one := raw[:h.Size]
		raw = raw[h.Size:]
		if batch.Checksum(one) != h.CRC {
			return fmt.Errorf("the batch at %d does not verify", h.BaseOffset)
		}
		for r, err := range batch.Records(one) {
			if err != nil {
				return err
			}
			if int64(r.Offset) < c.offset {
				continue
			}
			if int64(r.Offset) != c.offset {
				return fmt.Errorf("offset %d follows %d", r.Offset, c.offset-1)
			}
			if g, end := c.w.committedEnd(c.partition); c.offset >= end {
				return fmt.Errorf("offset %d of group %d was given out, and only what lies below %d is committed", c.offset, g, end)
			}
			c.offset++
			c.w.Read++
			c.values = append(c.values, string(r.Value))
			c.w.observe(c.partition, int64(r.Offset), string(r.Value))
		}
	}
	return nil
}

// committedEnd returns the Raft group of a partition, and the end of what is known to be committed there.
func (w *Workload) committedEnd(partition int32) (wal.GroupID, int64) {
	for _, n := range w.c.Nodes {
		if v := n.View(); v != nil {
			if p := v.Image().Topics[w.Topic].Partition(partition); p != nil {
				return p.Group, w.c.committed[p.Group]
			}
		}
	}
	return 0, 1 << 62
}

// Stop makes the producers finish what is in flight and begin nothing new.
func (w *Workload) Stop() {
	w.stopped = true
	w.ledger.stop()
	w.readFromStart()
}

// Settled reports whether everything that was begun has been acknowledged and read. It returns false when
// it is called again at the same virtual time, in which there may be many steps.
func (w *Workload) Settled() bool {
	if w.looked == w.c.Now {
		return false
	}
	w.looked = w.c.Now
	for _, p := range w.producers {
		if p.id < 0 || p.inFlight > 0 {
			return false
		}
	}
	for i, c := range w.consumers {
		if int(c.offset) < len(w.acked[i]) {
			return false
		}
	}
	for _, c := range w.committers {
		if c.waiting {
			return false
		}
	}
	return w.mover.stuck() == "" && w.group.stuck() == "" && w.consuming.stuck() == "" && w.table.stuck() == "" && w.ledger.stuck() == "" && w.sharingStuck() == ""
}

func (w *Workload) sharingStuck() string {
	if w.sharing == nil {
		return ""
	}
	return w.sharing.stuck()
}

// Verify compares what was read with what was acknowledged: each acknowledged record must be at its offset,
// no value may occur twice, and each producer's values must be in order.
func (w *Workload) Verify() {
	w.ledger.verify()
	if w.registrar != nil {
		w.registrar.verify()
	}
	for i, c := range w.consumers {
		where := map[string]int64{}
		last := map[int]int{} // by producer
		for o, v := range c.values {
			if first, twice := where[v]; twice {
				w.c.Fail("partition %d: %q is at offset %d and at %d", i, v, first, o)
			}
			where[v] = int64(o)
			name, partition, n, ok := produced(v)
			if !ok || partition != i {
				w.c.Fail("partition %d holds %q", i, v)
			}
			if before, ok := last[name]; ok && n != before+1 {
				w.c.Fail("partition %d: value %d of producer %d follows %d", i, n, name, before)
			}
			last[name] = n
		}
		for o, v := range w.acked[i] {
			if where[v] != o || o >= int64(len(c.values)) {
				w.c.Fail("partition %d: %q was acknowledged at offset %d and is not there", i, v, o)
			}
		}
	}
}

// Stuck returns what is not settled.
func (w *Workload) Stuck() (out []string) {
	for _, p := range w.producers {
		for _, x := range p.parts {
			if len(x.flying) > 0 {
				out = append(out, fmt.Sprintf("producer %d waits for sequence %d of partition %d from %q", p.name, x.flying[0].sequence, x.partition, x.addr))
			}
		}
	}
	for _, c := range w.committers {
		if s := c.stuck(); s != "" {
			out = append(out, s)
		}
	}
	for _, s := range []string{w.mover.stuck(), w.group.stuck(), w.consuming.stuck(), w.table.stuck(), w.ledger.stuck(), w.sharingStuck()} {
		if s != "" {
			out = append(out, s)
		}
	}
	for i, c := range w.consumers {
		if int(c.offset) < len(w.acked[i]) {
			out = append(out, fmt.Sprintf("the consumer of partition %d is at %d of %d, at %q", i, c.offset, len(w.acked[i]), c.addr))
		}
	}
	return out
}
