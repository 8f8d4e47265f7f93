package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// MaxRecordBytes is the most that a broker decompresses, whatever the topic allows.
	MaxRecordBytes = 1 << 30
	// batchBytes is the size of a batch of several records, unless the topic allows less.
	batchBytes    = 1_000_012
	minBatchBytes = 512 // the lowest limit that franz-go takes
	// Upper bounds on the encoding overhead of a single-record batch, and of each header.
	batchOverhead, headerOverhead = 128, 10
	// DeliveryTimeout is the usual timeout of a Producer.
	DeliveryTimeout = time.Minute
)

// Producer writes records to one topic, idempotently and with acks=all. Only Acknowledged may be called concurrently.
type Producer struct {
	admin *Client
	kafka *kgo.Client
	// single sends each record that exceeds a batch on its own. The topic's limit applies after compression, so only
	// the broker can judge it.
	single     *kgo.Client
	exact      *batchWriter // for timestamps that overflow in franz-go
	untimed    bool         // the latest record had no timestamp
	limit      int          // max.message.bytes, or 0 if the user may not read it
	topic      string
	partitions int32
	timeout    time.Duration
	failed     context.Context // ends with the first failure as its cause
	fail       context.CancelCauseFunc
	invalid    recordErrors
	// refused is the error of a rejected batch, saved until the callback of its invalid record runs. It makes Flush fail
	// even if that callback never runs.
	refused atomic.Pointer[error]

	mu                 sync.Mutex
	sent, acknowledged int64
	// stalled is the delivery timeout, which runs while records are in flight. The client's own timeout would count from a
	// record's timestamp.
	stalled *time.Timer
}

// partitioner honours a record's partition, and otherwise places keys as the Java client does.
type partitioner struct{ kgo.TopicPartitioner }

func (partitioner) ForTopic(topic string) kgo.TopicPartitioner {
	return partitioner{kgo.StickyKeyPartitioner(nil).ForTopic(topic)}
}

// explicitPartition is the key of a record's own partition in its context. The client overwrites Record.Partition.
type explicitPartition struct{}

func (p partitioner) RequiresConsistency(r *kgo.Record) bool {
	return r.Key != nil || r.Context.Value(explicitPartition{}) != nil
}

func (p partitioner) Partition(r *kgo.Record, n int) int {
	if partition, ok := r.Context.Value(explicitPartition{}).(int32); ok {
		return int(partition)
	}
	return p.TopicPartitioner.Partition(r, n)
}

func (p partitioner) OnNewBatch() { p.TopicPartitioner.(kgo.TopicPartitionerOnNewBatch).OnNewBatch() }

// NewProducer returns a producer for an existing topic. ctx applies only to this call. The producer gives up when
// no record is acknowledged for timeout.
func (svc *RecordService) NewProducer(ctx context.Context, topic string, timeout time.Duration) (*Producer, error) {
	t, err := svc.client.topic(ctx, topic)
	if err != nil {
		return nil, err
	}
	p := &Producer{admin: svc.client, exact: svc.newBatchWriter(topic), topic: topic, timeout: timeout,
		partitions: int32(len(t.Partitions))}
	configs, _ := svc.client.Configs.ofTopicIfAllowed(ctx, topic)
	if i := slices.IndexFunc(configs, func(x Config) bool { return x.Name == "max.message.bytes" }); i >= 0 {
		p.limit, _ = strconv.Atoi(deref(configs[i].Value))
	}
	opts := []kgo.Opt{kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(partitioner{}), kgo.BrokerMaxWriteBytes(MaxRecordBytes)}
	opts = append(opts, p.invalid.options(svc.client.kafka)...)
	p.kafka, err = svc.client.clone(append(opts, kgo.MaxBufferedBytes(64*batchBytes), kgo.ProducerLinger(5*time.Millisecond),
		kgo.ProducerBatchMaxBytes(int32(max(p.batchBytes(), minBatchBytes))))...)
	if err != nil {
		return nil, err
	}
	p.single, err = svc.client.clone(append(opts, kgo.ProducerLinger(0), kgo.ProducerBatchMaxBytes(MaxRecordBytes))...)
	if err != nil {
		p.kafka.Close()
		return nil, err
	}
	p.failed, p.fail = context.WithCancelCause(context.Background())
	p.stalled = time.AfterFunc(timeout, func() {
		p.fail(fmt.Errorf("no record was acknowledged for %v; check that topic %q has leaders, "+
			"and that no record exceeds socket.request.max.bytes", timeout, topic))
	})
	p.stalled.Stop()
	return p, nil
}

func (p *Producer) batchBytes() int { return min(cmp.Or(p.limit, batchBytes), batchBytes) }

// MaxRecordBytes returns the size beyond which the broker refuses a record, however well it compresses.
func (p *Producer) MaxRecordBytes() int {
	return min(max(16*cmp.Or(p.limit, MaxRecordBytes), 128<<20), MaxRecordBytes)
}

func (p *Producer) fitsBatch(r Record) bool {
	size := batchOverhead + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += headerOverhead + len(h.Key) + len(h.Value)
	}
	return max(size, minBatchBytes) <= p.batchBytes()
}

// checkPartition returns an error if a partition does not exist. If it was added after the producer started, checkPartition
// flushes and recreates the clients.
func (p *Producer) checkPartition(partition int32) error {
	if partition >= 0 && partition < p.partitions {
		return nil
	}
	ctx, cancel := context.WithTimeout(p.failed, p.timeout)
	defer cancel()
	t, err := p.admin.topic(ctx, p.topic)
	if err != nil {
		return err
	}
	if _, ok := t.Partitions[partition]; !ok {
		return fail(ErrInvalid, "topic %q has no partition %d; its partitions are 0 to %d",
			p.topic, partition, len(t.Partitions)-1)
	}
	if err := p.Flush(p.failed); err != nil {
		return err
	}
	// New clients know the new partitions.
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, cl := range []**kgo.Client{&p.kafka, &p.single} {
		if err := context.Cause(p.failed); err != nil {
			return err
		}
		fresh, err := kgo.NewClient((*cl).Opts()...)
		if err != nil {
			return err
		}
		(*cl).Close()
		*cl = fresh
	}
	p.partitions = int32(len(t.Partitions))
	return nil
}

func (p *Producer) clients() []*kgo.Client {
	p.mu.Lock()
	defer p.mu.Unlock()
	return []*kgo.Client{p.kafka, p.single}
}

// Write queues a record, and blocks while the queue is full. It fails once any earlier record has failed.
func (p *Producer) Write(r Record) error {
	if r.Partition != nil {
		if err := p.checkPartition(*r.Partition); err != nil {
			return err
		}
	}
	// A batch expires by its largest timestamp, so records without one get batches of their own.
	if untimed := r.Timestamp != nil && *r.Timestamp < 0; untimed != p.untimed {
		p.untimed = untimed
		if err := p.Flush(p.failed); err != nil {
			return err
		}
	}
	if p.fitsBatch(r) && !r.overflows() {
		return p.send(p.kafka, r)
	}
	if err := p.Flush(p.failed); err != nil { // the two clients must not overtake each other
		return err
	}
	if err := p.send(p.single, r); err != nil {
		return err
	}
	return p.Flush(p.failed)
}

func (p *Producer) send(cl *kgo.Client, r Record) error {
	record := r.kafka()
	if err := context.Cause(p.failed); err != nil {
		return err
	}
	record.Context = p.failed
	if r.Partition != nil {
		record.Context = context.WithValue(p.failed, explicitPartition{}, *r.Partition)
	}
	p.mu.Lock()
	if p.sent == p.acknowledged {
		p.stalled.Reset(p.timeout)
	}
	p.sent++
	number := p.sent
	p.mu.Unlock()
	if r.overflows() {
		_, _, err := p.exact.write(p.failed, r)
		p.finished(number, err)
		return nil
	}
	cl.Produce(p.failed, record, func(r *kgo.Record, err error) {
		if later, err := p.invalid.explain(r.Partition, err); later {
			p.refused.Store(new(err))
		} else {
			p.finished(number, err)
		}
	})
	return nil
}

func (p *Producer) finished(number int64, err error) {
	if errors.Is(err, kerr.MessageTooLarge) {
		err = fail(err, "it exceeds max.message.bytes of topic %q", p.topic)
	}
	if errors.Is(err, kerr.InvalidTimestamp) {
		err = fmt.Errorf("%w; use milliseconds since 1970, within the topic's message.timestamp.{before,after}.max.ms", err)
	}
	if err != nil {
		err = p.admin.Records.explainDeniedWrite(p.failed, p.topic, err)
		p.fail(fmt.Errorf("cannot write record %d: %w", number, err))
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.acknowledged++
	if p.acknowledged == p.sent {
		p.stalled.Stop()
	} else {
		p.stalled.Reset(p.timeout)
	}
}

// Failed is closed when a record has failed. Flush then returns the cause.
func (p *Producer) Failed() <-chan struct{} { return p.failed.Done() }

// Acknowledged returns the number of records that are known to be stored.
func (p *Producer) Acknowledged() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.acknowledged
}

// Flush returns nil once every record is acknowledged.
func (p *Producer) Flush(ctx context.Context) error {
	stop := context.AfterFunc(ctx, func() { p.fail(context.Cause(ctx)) })
	defer stop()
	for _, cl := range p.clients() {
		_ = cl.Flush(p.failed) // it fails only with its context
	}
	if err := p.refused.Load(); err != nil {
		p.fail(*err)
	}
	return context.Cause(p.failed)
}

// Close abandons the records that are not flushed.
func (p *Producer) Close() {
	p.fail(kgo.ErrClientClosed)
	for _, cl := range p.clients() {
		cl.Close()
	}
	p.stalled.Stop()
}

// ProduceOne writes one record of at most maxBytes, and sets its partition and offset. partition may be nil. If ctx
// ends first, the record may or may not be written, and must not be used any more.
func (svc *RecordService) ProduceOne(ctx context.Context, r *kgo.Record, partition *int32, maxBytes int32, more ...kgo.Opt) error {
	opts := []kgo.Opt{kgo.ProducerBatchMaxBytes(maxBytes), kgo.BrokerMaxWriteBytes(MaxRecordBytes), kgo.ProducerLinger(0)}
	if partition != nil {
		r.Partition, opts = *partition, append(opts, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	}
	var invalid recordErrors
	opts = append(opts, invalid.options(svc.client.kafka)...)
	// A new client has fresh topic metadata, and closing it discards the record if that is still unsent.
	cl, err := svc.client.clone(append(opts, more...)...)
	if err != nil {
		return err
	}
	defer cl.Close()
	result := make(chan error, 1)
	cl.Produce(ctx, r, func(_ *kgo.Record, err error) { result <- err })
	select {
	case err := <-result:
		_, err = invalid.explain(r.Partition, err)
		return svc.explainDeniedWrite(ctx, r.Topic, err)
	case <-ctx.Done():
		return ctx.Err()
	}
}

// ProduceParsed is ProduceOne for a parsed record. It returns where the record was stored.
func (svc *RecordService) ProduceParsed(ctx context.Context, topic string, r Record) (partition int32, offset int64, err error) {
	if r.overflows() {
		partition, offset, err = svc.newBatchWriter(topic).write(ctx, r)
		return partition, offset, svc.explainDeniedWrite(ctx, topic, err)
	}
	record := r.kafka()
	record.Topic = topic
	if err := svc.ProduceOne(ctx, record, r.Partition, MaxRecordBytes); err != nil {
		return 0, 0, err
	}
	return record.Partition, record.Offset, nil
}
