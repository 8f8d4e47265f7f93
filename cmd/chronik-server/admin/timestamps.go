package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

// franz-go converts timestamps to nanoseconds, which overflow after maxTimestamp, in the year 2262. Producers that
// send microseconds by mistake are beyond that. This file reads and writes such records without the conversion.
const maxTimestamp = math.MaxInt64 / int64(time.Millisecond)

// searchTimeout bounds the search for such records, so that one stopped node does not hold up the other partitions.
const searchTimeout = 2 * time.Second

func (r *Record) overflows() bool {
	return r.Timestamp != nil && (*r.Timestamp > maxTimestamp || *r.Timestamp < -maxTimestamp)
}

// looksWrapped reports whether r's timestamp appears to have overflowed. It misses one in 31,250 overflows.
func looksWrapped(r *kgo.Record) bool {
	nanos := r.Timestamp.UnixNano()
	return nanos <= 0 || nanos%int64(time.Millisecond) != 0
}

// TimestampRepair corrects the timestamps of one consumer's records.
type TimestampRepair struct {
	client *Client
	exact  map[TopicPartition]int64 // no timestamp below this offset exceeds maxTimestamp
}

// NewTimestampRepair returns a TimestampRepair for one goroutine.
func (svc *RecordService) NewTimestampRepair() *TimestampRepair {
	return &TimestampRepair{svc.client, map[TopicPartition]int64{}}
}

// Apply corrects, in place, the timestamps that may have overflowed, by fetching their batches again.
func (t *TimestampRepair) Apply(ctx context.Context, fetches kgo.Fetches) (err error) {
	var unknown []TopicPartition
	fetches.EachPartition(func(p kgo.FetchTopicPartition) {
		if key := (TopicPartition{p.Topic, p.Partition}); len(p.Records) > 0 && p.Records[len(p.Records)-1].Offset >= t.exact[key] {
			unknown = append(unknown, key)
		}
	})
	probe, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	first, _ := t.client.Records.listOffsets(probe, unknown, maxTimestamp+1, readUncommitted) // without it, looksWrapped decides
	fetches.EachPartition(func(p kgo.FetchTopicPartition) {
		key := TopicPartition{p.Topic, p.Partition}
		offset, answered := first[key]
		found := answered && offset >= 0
		if found {
			t.exact[key] = offset
		} else if answered {
			t.exact[key] = p.HighWatermark
		}
		from := slices.IndexFunc(p.Records, func(r *kgo.Record) bool { return looksWrapped(r) || (found && r.Offset >= offset) })
		if from >= 0 && err == nil {
			err = t.reread(ctx, key, p.Records[from:])
		}
	})
	return err
}

func (t *TimestampRepair) reread(ctx context.Context, p TopicPartition, records []*kgo.Record) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	err := Retry(ctx, retryInterval, func() (bool, error) {
		topic, err := t.client.topic(ctx, p.Topic)
		for err == nil && len(records) > 0 {
			var got kmsg.FetchResponseTopicPartition
			got, err = t.client.Records.fetchOne(ctx, fetchOf(topic, p.Partition, records[0].Offset, maxFetchBytes, false))
			before := len(records)
			records = restoreTimestamps(records, got.RecordBatches)
			if len(records) == before {
				err = cmp.Or[error](err, kerr.OffsetNotAvailable)
			}
		}
		return transient(err), err
	})
	if err != nil {
		return fmt.Errorf("cannot read the exact timestamps of %s: %w", p, err)
	}
	return nil
}

// restoreTimestamps sets the records' timestamps from the raw batches, and returns the records that lie beyond those
// batches. A record that compaction has just removed gets no timestamp.
func restoreTimestamps(records []*kgo.Record, batches []byte) []*kgo.Record {
	for _, b := range batch.Split(batches) {
		for stored, err := range batch.Records(b) {
			if err != nil || len(records) == 0 {
				return records
			}
			for ; len(records) > 0 && records[0].Offset <= int64(stored.Offset); records = records[1:] {
				records[0].Timestamp = time.UnixMilli(int64(kafka.NoTimestamp))
				if records[0].Offset == int64(stored.Offset) {
					records[0].Timestamp = time.UnixMilli(int64(stored.Timestamp))
				}
			}
		}
	}
	return records
}

// transient reports whether an error is anything but a final refusal.
func transient(err error) bool {
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		return code.Retriable
	}
	return err != nil && !errors.Is(err, ErrNotFound)
}

// batchWriter writes each record as a batch of its own, idempotently. It must not be used after an error.
type batchWriter struct {
	client   *Client
	topic    string
	producer *batchProducer
	placer   kgo.TopicPartitioner
}

func (svc *RecordService) newBatchWriter(topic string) *batchWriter {
	return &batchWriter{client: svc.client, topic: topic, placer: kgo.StickyKeyPartitioner(nil).ForTopic(topic)}
}

func (w *batchWriter) write(ctx context.Context, r Record) (partition int32, offset int64, err error) {
	err = Retry(ctx, retryInterval, func() (bool, error) {
		t, err := w.client.topic(ctx, w.topic)
		if err == nil && w.producer == nil {
			w.producer, err = newBatchProducer(ctx, w.client, nil, 0)
		}
		if err != nil {
			return transient(err), err
		}
		if r.Partition == nil {
			r.Partition = new(int32(w.placer.Partition(&kgo.Record{Key: r.Key}, len(t.Partitions))))
		}
		partition = *r.Partition
		offset, err = w.producer.send(ctx, t, partition, w.encode(r))
		return transient(err), err
	})
	return partition, offset, err
}

func (w *batchWriter) encode(r Record) []byte {
	record := batch.Record{Timestamp: kafka.Timestamp(*r.Timestamp), Key: r.Key, Value: r.Value}
	for _, h := range r.Headers {
		record.Headers = append(record.Headers, batch.RecordHeader{Key: string(h.Key), Value: h.Value})
	}
	p := TopicPartition{w.topic, *r.Partition}
	plain := batch.Build(w.producer.nextBatch(p, batch.Uncompressed), []batch.Record{record})
	if packed := batch.Build(w.producer.nextBatch(p, batch.Snappy), []batch.Record{record}); len(packed) < len(plain) {
		return packed
	}
	return plain
}
