package admin

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/actors/link/logdiff"
	"chronik/actors/message"
	"chronik/protocol/batch"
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
	req := message.LinkReadRequest{Partition: partition, Offset: from, Records: true}
	err := Retry(ctx, retryInterval, func() (bool, error) {
		chunk, err := r.client.Records.readChunk(ctx, r.topic, req, readerFetchBytes, r.committed)
		switch {
		case err == nil && chunk.Next > from:
			return false, r.decode(chunk)
		case err == nil:
			err = errEmptyFetch
		case !transient(err), errors.Is(err, ErrConflict):
			return false, err
		}
		refreshLeaders(ctx, r.client, &r.topic)
		return true, err
	})
	if err != nil {
		r.next = from
		return fmt.Errorf("cannot read offset %d of %s: %w", from, TopicPartition{r.topic.Topic, partition}, err)
	}
	return nil
}

// errEmptyFetch reports an empty response at an offset that is not a proven gap. It is retried.
var errEmptyFetch = errors.New("the leader sent no records, perhaps for lack of memory; try again")

func (r *logReader) decode(chunk message.LogChunk) error {
	size := 0
	for b := range batchesOf(chunk) {
		if !b.aborted && !b.Control() {
			for record, err := range batch.SmallRecords(b.raw, largestReadRecord) {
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
	}
	r.next = max(r.next, chunk.Next)
	return nil
}

// readChunk fetches once, checks the CRCs, and skips a proven gap. A corrupt first batch is an ErrConflict.
func (svc *RecordService) readChunk(ctx context.Context, t kadm.TopicDetail, req message.LinkReadRequest, maxBytes int32, committed bool,
) (chunk message.LogChunk, err error) {
	p, err := svc.fetchOne(ctx, fetchOf(t, req.Partition, req.Offset, maxBytes, committed))
	if err != nil {
		return chunk, err
	}
	chunk, err = logdiff.ChunkFor(&p, req)
	if err != nil {
		return chunk, fail(ErrConflict, "%v", err)
	}
	if stalled(chunk, req.Offset, committed) {
		chunk.Next, err = svc.GapEnd(ctx, t, req.Partition, req.Offset)
	}
	if errors.Is(err, kerr.UnsupportedVersion) { // Kafka cannot prove a gap, so the caller must retry
		return chunk, nil
	}
	return chunk, err
}

// storedBatch is a batch read from the log. It shares the memory of its chunk.
type storedBatch struct {
	batch.Header
	raw     []byte
	aborted bool
}

// batchesOf yields a chunk's batches, and marks those of aborted transactions.
func batchesOf(chunk message.LogChunk) iter.Seq[*storedBatch] {
	return func(yield func(*storedBatch) bool) {
		var filter batch.AbortFilter
		for _, a := range chunk.Aborted {
			filter.Add(a.Producer, a.First)
		}
		for h, raw := range batch.Split(chunk.Batches) {
			if !yield(&storedBatch{h, raw, filter.Aborted(&h, raw)}) {
				return
			}
		}
	}
}

func cloneRecord(r batch.Record) batch.Record {
	r.Key, r.Value = bytes.Clone(r.Key), bytes.Clone(r.Value)
	r.Headers = slices.Clone(r.Headers)
	for i := range r.Headers {
		r.Headers[i].Value = bytes.Clone(r.Headers[i].Value)
	}
	return r
}
