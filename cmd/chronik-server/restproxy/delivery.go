package restproxy

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/ask"
	"chronik/actors/cluster"
	"chronik/actors/peerlink"
	"chronik/protocol/batch"
	"chronik/protocol/extension"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

const (
	// produceTimeout is for one attempt. No attempt begins after deliveryTimeout.
	produceTimeout  = 5 * time.Second
	deliveryTimeout = 10 * time.Second
	// maxBatch fits the default of max.message.bytes, and maxProduce bounds the batches of one Kafka request.
	maxBatch   = 1_000_000
	maxProduce = 4 << 20
	// A leader names about maxNamed invalid records in a response, and leaves out the rest.
	maxNamed = 100

	anyPartition = -1
	noTimestamp  = -1
)

// record holds one record of a request and its result. After delivery, a nil failure means that it is durable.
type record struct {
	key, value []byte
	headers    []batch.RecordHeader
	timestamp  kafka.Timestamp
	partition  int32

	offset  int64
	failure *failure
}

// size returns an upper bound on the record's encoded size in a batch.
func (r *record) size() int {
	n := 32 + len(r.key) + len(r.value)
	for _, h := range r.headers {
		n += 10 + len(h.Key) + len(h.Value)
	}
	return n
}

// javaPartitioner hashes keys with murmur2. It has no state for records with a key.
var javaPartitioner = kgo.StickyKeyPartitioner(nil).ForTopic("")

// produce writes the records that have not failed yet, and sets the result of each. It returns a failure only if it has sent
// nothing.
func (c *call) produce(records []*record) *failure {
	if slices.ContainsFunc(records, func(r *record) bool { return r.failure == nil }) {
		if f := c.deliver(records); f != nil {
			return f
		}
	}
	var refused, unknown int
	for _, r := range records {
		switch {
		case r.failure == nil:
		case r.failure.unknown:
			unknown++
		default:
			refused++
		}
	}
	c.durable.Add(len(records) - refused - unknown)
	c.refused.Add(refused)
	c.unknown.Add(unknown)
	if refused > 0 {
		c.setRetryAfter()
	}
	return nil
}

// deliver partitions the records and sends them to their leaders. It returns a failure only if it has sent nothing.
func (c *call) deliver(records []*record) *failure {
	deadline := time.Now().Add(deliveryTimeout)
	ctx, cancel := context.WithDeadline(c.r.Context(), deadline)
	defer cancel()
	topic, f := c.awaitTopic(ctx)
	if f != nil {
		return f
	}
	queues := c.partition(topic, records)
	if len(queues) == 0 {
		return nil
	}
	// Writing a part would only cause duplicates, since the client repeats the request until the upgrade.
	for _, q := range queues {
		if err := c.checkLevel(c.leaderOf(topic, q.partition)); err != nil {
			return retriable("%v", err)
		}
	}
	p, f := c.takeProducer(ctx)
	if f != nil {
		return f
	}
	for _, q := range queues {
		q.next = p.at(c.topic, q.partition)
	}
	d := delivery{topic: c.topic, maxProduce: maxProduce,
		request: func(to wal.ReplicaID, req kmsg.Request, size int) (kmsg.Response, *extension.Error) {
			return c.request(deadline, to, req, size)
		},
		leaderOf: func(partition int32) wal.ReplicaID { return c.leaderOf(c.node.View.Image().Topics[c.topic], partition) }}
	if limit := c.node.Config().RequestMaxBytes; limit > 0 {
		d.maxProduce = min(maxProduce, limit/2)
	}
	d.run(ctx, slices.Clone(queues))
	if !slices.ContainsFunc(queues, func(q *queue) bool { return q.next.Epoch > lastEpoch }) {
		c.producers.put(p)
	}
	return nil
}

// awaitTopic returns the call's topic. It auto-creates a missing one if the cluster's settings and the caller's ACLs allow
// that.
func (c *call) awaitTopic(ctx context.Context) (*cluster.Topic, *failure) {
	for t := c.node.View.Image().Topics[c.topic]; ; {
		if t != nil {
			return t, nil
		}
		_, f := c.metadata(true)
		if f != nil && *f == *c.noTopic() {
			c.awaitCreation(ctx)
		}
		t = c.node.View.Image().Topics[c.topic] // the response may be older than the creation
		f = cmp.Or(f, errNoLeader)
		if t == nil && (!f.temporary() || !sleep(ctx, 20*time.Millisecond)) {
			return nil, f
		}
	}
}

// creationWait bounds the wait for an auto-created topic, since a refusal by a rule or a limit is not reported.
const creationWait = 3 * time.Second

// awaitCreation waits for a topic that may be being auto-created. Metadata calls it unknown until the creation is committed.
func (c *call) awaitCreation(ctx context.Context) {
	if !c.node.Config().AutoCreateTopics || c.node.View.Image().AwaitsMirror(c.topic) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, creationWait)
	defer cancel()
	for ctx.Err() == nil && c.node.View.Image().Topics[c.topic] == nil {
		sleep(ctx, 20*time.Millisecond)
	}
}

// leaderOf returns a partition's leader, or 0 if the partition has none or no longer exists.
func (c *call) leaderOf(t *cluster.Topic, partition int32) wal.ReplicaID {
	if t == nil || int(partition) >= len(t.Partitions) {
		return 0
	}
	return peerlink.LeaderOf(c.node, t.Partitions[partition].Group)
}

// checkLevel returns an error if the cluster's feature level does not allow requests to a leader.
func (c *call) checkLevel(leader wal.ReplicaID) error {
	if leader == 0 || leader == c.node.Self() {
		return nil
	}
	return c.node.View.Image().Require(peerlink.ClientRequest.Level, "writing to a partition that another node leads")
}

// partition sorts records into queues. Those with neither a key nor a partition stay together.
func (c *call) partition(t *cluster.Topic, records []*record) (queues []*queue) {
	now, count := kafka.Timestamp(time.Now().UnixMilli()), len(t.Partitions)
	byPartition := map[int32]*queue{}
	keyed := &kgo.Record{}
	sticky := c.nextPartition(t)
	for _, r := range records {
		switch {
		case r.failure != nil:
			continue
		case int(r.partition) >= count:
			r.failure = c.noPartition(r.partition)
			continue
		case r.partition != anyPartition:
		case r.key != nil:
			keyed.Key = r.key
			r.partition = int32(javaPartitioner.Partition(keyed, count))
		default:
			r.partition = sticky
		}
		if r.timestamp == noTimestamp {
			r.timestamp = now
		}
		q := byPartition[r.partition]
		if q == nil {
			q = &queue{partition: r.partition, maxBatch: maxBatch}
			byPartition[r.partition] = q
			queues = append(queues, q)
		}
		q.records = append(q.records, r)
	}
	return queues
}

// nextPartition returns the next partition in turn, and skips those without a reachable leader.
func (c *call) nextPartition(t *cluster.Topic) int32 {
	count := uint32(len(t.Partitions))
	first := c.turn.Add(1) % count
	for i := range count {
		p := t.Partitions[(first+i)%count]
		leader := c.node.View.Leader(p.Group).Leader
		if leader != kafka.NoNode && c.node.View.Online(leader) && c.checkLevel(peerlink.LeaderOf(c.node, p.Group)) == nil {
			return int32(p.Index)
		}
	}
	return int32(first)
}

func (c *call) noPartition(partition int32) *failure {
	return fail(codeNoPartition, "topic %q has no partition %d", c.topic, partition)
}

func (c *call) takeProducer(ctx context.Context) (*producer, *failure) {
	principal := c.caller.Subject.Principal
	if p := c.producers.take(principal); p != nil {
		return p, nil
	}
	req := kmsg.NewPtrInitProducerIDRequest()
	req.Version = 4
	for {
		resp, f := c.ask(req)
		if r, ok := resp.(*kmsg.InitProducerIDResponse); ok {
			if r.ErrorCode == 0 {
				return &producer{principal, kafka.ProducerID(r.ProducerID), map[kafka.TopicPartition]*batch.Producer{}}, nil
			}
			code := kerror.Code(r.ErrorCode)
			if code == kerror.ClusterAuthorizationFailed { // the user may write to no topic at all
				return nil, kafkaFailure(kerror.TopicAuthorizationFailed, fmt.Sprintf("you may not write to topic %q", c.topic))
			}
			f = kafkaFailure(code, "")
		}
		if !f.temporary() || !sleep(ctx, 50*time.Millisecond) {
			return nil, f
		}
	}
}

// delivery sends queues to their leaders.
type delivery struct {
	topic      string
	maxProduce int
	leaderOf   func(partition int32) wal.ReplicaID
	request    func(to wal.ReplicaID, req kmsg.Request, size int) (kmsg.Response, *extension.Error)
}

var errNoLeader = retriable("the partition has no leader; see `chronik-server cluster doctor`")

// run sends the queues, with retries, until every record has a result. Each leader is served concurrently, and failing
// partitions separately from healthy ones, so that none delays another.
func (d *delivery) run(ctx context.Context, queues []*queue) {
	type lane struct {
		leader  wal.ReplicaID
		failing bool
	}
	var backoff ask.Backoff
	for len(queues) > 0 && ctx.Err() == nil {
		var l lane
		lanes := map[lane][]*queue{}
		for _, q := range queues {
			l = lane{d.leaderOf(q.partition), q.cause != nil}
			lanes[l] = append(lanes[l], q)
		}
		if len(lanes) > 1 {
			var all sync.WaitGroup
			for _, part := range lanes {
				all.Go(func() { d.run(ctx, part) })
			}
			all.Wait()
			return
		}
		if !d.attempt(l.leader, queues) {
			sleep(ctx, backoff.Next(10*time.Millisecond, 250*time.Millisecond))
		}
		queues = append(queues[1:], queues[0]) // they may not all fit into one request
		queues = slices.DeleteFunc(queues, func(q *queue) bool { return len(q.records) == 0 })
	}
	for _, q := range queues {
		q.giveUp()
	}
}

// attempt sends one request, and reports whether that has made progress.
func (d *delivery) attempt(leader wal.ReplicaID, queues []*queue) (progress bool) {
	if leader == 0 {
		for _, q := range queues {
			q.cause = errNoLeader
		}
		return false
	}
	topic, size := kmsg.ProduceRequestTopic{Topic: d.topic}, 0
	for _, q := range queues {
		n := q.fill(d.maxProduce)
		if size > 0 && size+n > d.maxProduce {
			break
		}
		size += n
		topic.Partitions = append(topic.Partitions, kmsg.ProduceRequestTopicPartition{Partition: q.partition, Records: q.build(n)})
	}
	resp, refusal := d.request(leader, &kmsg.ProduceRequest{Version: 12, Acks: -1,
		TimeoutMillis: int32(produceTimeout.Milliseconds()), Topics: []kmsg.ProduceRequestTopic{topic}}, size)
	results := map[int32]*kmsg.ProduceResponseTopicPartition{}
	if refusal == nil {
		for _, t := range resp.(*kmsg.ProduceResponse).Topics {
			for i := range t.Partitions {
				results[t.Partitions[i].Partition] = &t.Partitions[i]
			}
		}
		refusal = &extension.Error{Code: kerror.UnknownServerError, Message: "the response lacks the partition"}
	}
	failed := &kmsg.ProduceResponseTopicPartition{ErrorCode: int16(refusal.Code), ErrorMessage: &refusal.Message}
	for _, q := range queues[:len(topic.Partitions)] {
		if q.answered(cmp.Or(results[q.partition], failed)) {
			progress = true
		}
	}
	return progress
}

// queue holds one partition's records that have no result yet.
type queue struct {
	partition int32
	records   []*record
	next      *batch.Producer
	maxBatch  int

	count, size int      // of the batch at the head
	uncertain   bool     // an attempt may have written that batch, so it must not change
	cause       *failure // of the last attempt
}

// fill chooses the next batch, and returns its size. A record above the limit gets a batch of its own.
func (q *queue) fill(limit int) int {
	if q.uncertain {
		return q.size
	}
	q.count, q.size = 0, batch.HeaderSize
	for _, r := range q.records {
		if q.count > 0 && q.size+r.size() > min(limit, q.maxBatch) {
			break
		}
		q.count++
		q.size += r.size()
	}
	return q.size
}

func (q *queue) build(size int) []byte {
	b := batch.NewBuilder(batch.Params{Producer: q.next})
	b.Grow(size)
	for _, r := range q.records[:q.count] {
		b.Add(r.timestamp, r.key, r.value, r.headers...)
	}
	return b.Build()
}

// answered applies the result of an attempt, and reports whether the next one can follow at once.
func (q *queue) answered(p *kmsg.ProduceResponseTopicPartition) bool {
	code := kerror.Code(p.ErrorCode)
	if code == kerror.None {
		q.acknowledge(p.BaseOffset, p.LogAppendTime)
		return true
	}
	q.cause = kafkaFailure(code, textOf(p.ErrorMessage))
	switch {
	case code == kerror.ThrottlingQuotaExceeded: // the throttle time ends after the deadline
		if q.uncertain {
			q.abandonBatch()
		}
		q.failFirst(len(q.records), q.cause)
	case code == kerror.BrokerNotAvailable, code == kerror.NotEnoughReplicas, code == kerror.UnknownTopicOrPartition:
		// These are refused before the append.
		return false
	case code.Retriable(), code == kerror.UnknownServerError:
		q.uncertain = true
		return false
	case q.uncertain:
		q.abandonBatch()
	case code == kerror.OutOfOrderSequenceNumber, code == kerror.UnknownProducerID, code == kerror.InvalidProducerEpoch:
		q.newEpoch()
		return false
	case q.count > 1 && q.cause.invalid && len(p.ErrorRecords) == 0: // some of the records may be valid
		q.maxBatch = q.size / 2
	case !q.refuseNamed(code, p.ErrorRecords):
		q.failFirst(q.count, q.cause)
	}
	q.cause = nil
	return true
}

func textOf(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

func (q *queue) acknowledge(offset, appendTime int64) {
	for i, r := range q.records[:q.count] {
		r.offset = offset + int64(i)
		if appendTime >= 0 {
			r.timestamp = kafka.Timestamp(appendTime)
		}
	}
	q.next.Sequence = kafka.Sequence((int64(q.next.Sequence) + int64(q.count)) & math.MaxInt32)
	q.records = q.records[q.count:]
	q.uncertain, q.cause = false, nil
	q.maxBatch = min(q.maxBatch+q.maxBatch/4, maxBatch) // recovers from a refusal
}

// refuseNamed removes the records for which the leader has refused the batch, and reports whether there were any.
func (q *queue) refuseNamed(code kerror.Code, named []kmsg.ProduceResponseTopicPartitionErrorRecord) bool {
	for _, e := range named {
		if e.RelativeOffset >= 0 && int(e.RelativeOffset) < q.count {
			q.records[e.RelativeOffset].failure = kafkaFailure(code, textOf(e.ErrorMessage))
		}
	}
	if len(named) >= maxNamed { // more may be invalid, so send only about as many records as the leader can name
		q.maxBatch = q.size / q.count * (int(named[len(named)-1].RelativeOffset) + 1)
	}
	before := len(q.records)
	q.records = slices.DeleteFunc(q.records, func(r *record) bool { return r.failure != nil })
	return len(q.records) < before
}

func (q *queue) failFirst(n int, f *failure) {
	for _, r := range q.records[:n] {
		r.failure = f
	}
	q.records = q.records[n:]
}

// newEpoch bumps the producer epoch and resets the sequence. This also keeps a delayed batch from being written after a
// later one.
func (q *queue) newEpoch() {
	q.next.Epoch++
	q.next.Sequence = 0
}

// abandonBatch fails the head batch with an unknown outcome, and starts a new epoch.
func (q *queue) abandonBatch() {
	f := retriable("the record may or may not have been written: %s", q.cause.message)
	f.unknown = true
	q.failFirst(q.count, f)
	q.uncertain = false
	q.newEpoch()
}

func (q *queue) giveUp() {
	if q.uncertain {
		q.abandonBatch()
	}
	why := "earlier records took too long; send fewer at a time"
	if q.cause != nil {
		why = q.cause.message
	}
	q.failFirst(len(q.records), retriable("the record was not written: %s", why))
}
