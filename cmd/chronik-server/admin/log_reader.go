package admin

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

const (
	// A logReader fetches readerFetchBytes at a time, and decodes about readerPageBytes of them. It leaves out the records
	// above largestReadRecord.
	readerFetchBytes, readerPageBytes, largestReadRecord = 256 << 10, 4 << 20, 16 << 20
)

// logReader reads the records of a topic by offset, in bounded memory.
type logReader struct {
	client    *Client
	timeout   time.Duration // of each read
	topic     kadm.TopicDetail
	committed bool
	// spans holds each partition's offset range as of the reader's creation.
	spans map[TopicPartition]span

	// page holds the decoded records of partition in [from, next).
	page       []batch.Record
	partition  int32
	from, next int64
}

func (svc *RecordService) newLogReader(ctx context.Context, topic string, isolation int8, timeout time.Duration,
) (_ *logReader, err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	r := &logReader{client: svc.client, timeout: timeout, committed: isolation == readCommitted}
	if r.topic, err = svc.client.topic(ctx, topic); err != nil {
		return nil, err
	}
	parts, _ := selectPartitions(r.topic, nil)
	r.spans, err = svc.locate(ctx, parts, Start(), isolation)
	return r, err
}

// span returns a partition's offset range, which is empty if the partition does not exist.
func (r *logReader) span(partition int32) span {
	return r.spans[TopicPartition{r.topic.Topic, partition}]
}

// each visits the records in [from, to).
func (r *logReader) each(ctx context.Context, partition int32, from, to int64, visit func(*batch.Record) error) error {
	for ; from < to; from = r.next {
		if err := r.load(ctx, partition, from); err != nil {
			return err
		}
		for i := 0; i < len(r.page) && int64(r.page[i].Offset) < to; i++ {
			if err := visit(&r.page[i]); err != nil {
				return err
			}
		}
	}
	return nil
}

// at returns the record at an offset within the partition's span, or nil.
func (r *logReader) at(ctx context.Context, partition int32, offset int64) (*batch.Record, error) {
	if partition != r.partition || offset < r.from || offset >= r.next {
		if err := r.load(ctx, partition, offset); err != nil {
			return nil, err
		}
	}
	i, found := slices.BinarySearchFunc(r.page, offset, func(x batch.Record, offset int64) int { return cmp.Compare(int64(x.Offset), offset) })
	if !found {
		return nil, nil
	}
	return new(r.page[i]), nil
}

// load reads the page that begins at an offset.
func (r *logReader) load(ctx context.Context, partition int32, from int64) error {
	ctx, cancel := context.WithTimeout(ctx, r.timeout)
	defer cancel()
	r.page, r.partition = nil, partition
	r.from, r.next = from, from
	var fetched *kmsg.FetchResponseTopicPartition
	err := Retry(ctx, retryInterval, func() (_ bool, err error) {
		fetched, err = r.fetch(ctx)
		if transient(err) {
			if t, err := r.client.topic(ctx, r.topic.Topic); err == nil && t.ID == r.topic.ID {
				r.topic = t
			}
		}
		return transient(err), err
	})
	if err == nil && hasBatches(*fetched) {
		err = r.decode(fetched)
	}
	if err != nil {
		r.next = from
		return fmt.Errorf("cannot read offset %d of %s: %w", from, TopicPartition{r.topic.Topic, partition}, err)
	}
	return nil
}

// errEmptyFetch reports an empty response at an offset that is not a proven gap. It is retried.
var errEmptyFetch = errors.New("the leader sent no records, perhaps for lack of memory; try again")

// fetch returns the batches from the page's first offset on, or extends the page over a proven gap.
func (r *logReader) fetch(ctx context.Context) (*kmsg.FetchResponseTopicPartition, error) {
	leader := r.topic.Partitions[r.partition].Leader
	if leader < 0 {
		return nil, kerr.LeaderNotAvailable
	}
	results, err := r.client.Records.FetchAt(ctx, leader, Fetch{
		Topic: r.topic, Partitions: []int32{r.partition}, Committed: r.committed,
		Offsets: map[int32]int64{r.partition: r.from}, MaxBytes: readerFetchBytes, PartitionBytes: readerFetchBytes})
	if err != nil || len(results) != 1 {
		return nil, cmp.Or[error](err, kerr.UnknownServerError)
	}
	p := &results[0]
	if p.ErrorCode != 0 || hasBatches(*p) {
		return p, kerr.ErrorForCode(p.ErrorCode)
	}
	r.next, err = r.client.Records.GapEnd(ctx, r.topic, r.partition, r.from)
	switch {
	case r.next > r.from:
		return p, nil
	case err != nil && !errors.Is(err, kerr.UnsupportedVersion):
		return nil, err
	}
	return nil, errEmptyFetch
}

func (r *logReader) decode(p *kmsg.FetchResponseTopicPartition) error {
	var filter batch.AbortFilter
	for _, a := range p.AbortedTransactions {
		filter.Add(kafka.ProducerID(a.ProducerID), kafka.Offset(a.FirstOffset))
	}
	size := 0
	for h, raw := range batch.Split(p.RecordBatches) {
		if aborted := filter.Aborted(&h, raw); !aborted && !h.Control() {
			for record, err := range batch.SmallRecords(raw, largestReadRecord) {
				if err != nil {
					return err
				}
				if int64(record.Offset) < r.from {
					continue
				}
				r.page, r.next = append(r.page, cloneRecord(record)), int64(record.Offset)+1
				size += batchOverhead + recordSize(&record)
				if size >= readerPageBytes {
					return nil
				}
			}
		}
		r.next = max(r.next, int64(h.NextOffset()))
	}
	if r.next == r.from {
		return kerr.CorruptMessage
	}
	return nil
}

func cloneRecord(r batch.Record) batch.Record {
	r.Key, r.Value = bytes.Clone(r.Key), bytes.Clone(r.Value)
	r.Headers = slices.Clone(r.Headers)
	for i := range r.Headers {
		r.Headers[i].Value = bytes.Clone(r.Headers[i].Value)
	}
	return r
}
