//go:build e2e

package bench

import (
	"bytes"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/cmd/internal/e2e"
)

const (
	plainTopic, compactedTopic = "events", "state"
	checkedRecordBytes         = 16_000
	keysPerPartition           = 8
)

// checkedLoad writes to the partitions of two topics in turn. A record's content follows from its partition and offset,
// so gigabytes can be checked without a history. Partitions are numbered through, the compacted ones last.
type checkedLoad struct {
	t                 *testing.T
	addrs             []string
	plain, partitions int64
	random            []byte
	producer          *kgo.Client
	sent              int64
	acknowledged      atomic.Int64
	failure           sync.Once
}

func newCheckedLoad(t *testing.T, addrs []string, partitions int64) *checkedLoad {
	l := &checkedLoad{t: t, addrs: addrs, plain: partitions - partitions/10, partitions: partitions, random: e2e.Payload(1, 16<<20)}
	e2e.CreateTopic(t, addrs, plainTopic, int32(l.plain), 3, nil)
	e2e.CreateTopic(t, addrs, compactedTopic, int32(partitions-l.plain), 3,
		map[string]*string{"cleanup.policy": new("compact"), "segment.ms": new("20000")})
	l.producer = e2e.Client(t, addrs, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(5*time.Millisecond),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MaxBufferedBytes(32<<20))
	t.Cleanup(func() {
		l.failure.Do(func() {}) // closing fails the buffered records, perhaps after the test has ended
		l.producer.Close()
	})
	return l
}

func (l *checkedLoad) recordAt(partition, offset int64) *kgo.Record {
	from := (offset*l.partitions + partition) % int64(len(l.random)-checkedRecordBytes)
	r := &kgo.Record{Topic: plainTopic, Partition: int32(partition), Key: []byte{byte(offset % keysPerPartition)},
		Value: l.random[from : from+checkedRecordBytes]}
	if partition >= l.plain {
		r.Topic, r.Partition = compactedTopic, int32(partition-l.plain)
	}
	return r
}

// send produces the next record. It blocks while the client's buffer is full.
func (l *checkedLoad) send() {
	offset := l.sent / l.partitions
	l.producer.Produce(l.t.Context(), l.recordAt(l.sent%l.partitions, offset), func(r *kgo.Record, err error) {
		if err != nil || r.Offset != offset {
			l.failure.Do(func() { l.t.Errorf("%s-%d: record %d got offset %d: %v", r.Topic, r.Partition, offset, r.Offset, err) })
			return
		}
		l.acknowledged.Add(1)
	})
	l.sent++
}

// fill writes at least size more bytes at full speed, and returns the end offset that all partitions then have.
func (l *checkedLoad) fill(size int64) (end int64) {
	for last := l.sent + size/checkedRecordBytes; l.sent < last || l.sent%l.partitions != 0; {
		l.send()
	}
	if err := l.producer.Flush(l.t.Context()); err != nil {
		l.t.Fatal(err)
	}
	return l.sent / l.partitions
}

// offer produces at a steady rate. It skips records that are over a second late, so a later burst cannot hide a stall.
func (l *checkedLoad) offer(ctx context.Context, bytesPerSecond int64) {
	interval := time.Second * checkedRecordBytes / time.Duration(bytesPerSecond)
	due := time.Now()
	for tick := time.Tick(5 * time.Millisecond); ctx.Err() == nil; <-tick {
		for ; time.Since(due) >= 0 && ctx.Err() == nil; due = due.Add(interval) {
			if time.Since(due) < time.Second {
				l.send()
			}
		}
	}
}

// rateDuring returns the MB/s that are acknowledged while work runs.
func (l *checkedLoad) rateDuring(work func()) float64 {
	before, began := l.acknowledged.Load(), time.Now()
	work()
	return float64(l.acknowledged.Load()-before) * checkedRecordBytes / 1e6 / time.Since(began).Seconds()
}

// check reads the partitions below a number from their start to at least end, and returns how many records it has compared.
// If that includes compacted partitions, end must be their end offset.
func (l *checkedLoad) check(ctx context.Context, partitions, end int64) (records int64, err error) {
	topics := []string{plainTopic}
	if partitions > l.plain {
		topics = append(topics, compactedTopic)
	}
	cl := e2e.Client(l.t, l.addrs, kgo.ConsumeTopics(topics...))
	defer cl.Close()
	next := make([]int64, partitions)
	for unfinished := partitions; unfinished > 0; {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return records, fmt.Errorf("%d partitions are not read to their end: %w", unfinished, err)
		}
		for _, r := range fetches.Records() {
			partition, overwrittenBelow := int64(r.Partition), int64(0)
			if r.Topic == compactedTopic {
				partition, overwrittenBelow = partition+l.plain, end-keysPerPartition
			}
			if r.Offset < next[partition] || r.Offset > max(next[partition], overwrittenBelow) {
				return records, fmt.Errorf("%s-%d: got offset %d, want %d", r.Topic, r.Partition, r.Offset, next[partition])
			}
			if want := l.recordAt(partition, r.Offset); !bytes.Equal(r.Key, want.Key) || !bytes.Equal(r.Value, want.Value) {
				return records, fmt.Errorf("%s-%d: offset %d has the wrong content", r.Topic, r.Partition, r.Offset)
			}
			records++
			next[partition] = r.Offset + 1
			if next[partition] == end {
				unfinished--
			}
		}
	}
	return records, nil
}
