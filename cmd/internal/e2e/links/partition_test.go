//go:build e2e

package links

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/cmd/internal/e2e"
)

// Bits of a batch's attributes.
const (
	controlBit       = 0x20
	deleteHorizonBit = 0x40
)

type rawBatch struct {
	kmsg.RecordBatch
	bytes []byte
}

type logOffsets struct{ start, stable, end int64 }

// partitionLog is what a leader serves of a partition. It is read without any of Chronik's code.
type partitionLog struct {
	logOffsets
	batches []rawBatch
	// committed has the records that a read_committed consumer gets.
	committed []*kgo.Record
}

// readTopic returns a topic's id, and its logs by partition.
func (s side) readTopic(topic string) (kadm.TopicID, []partitionLog, error) {
	cl := e2e.Client(s, s.Addrs) // a new one has no stale metadata
	defer cl.Close()
	admin, ctx := kadm.NewClient(cl), e2e.Within(s.T)
	topics, err := admin.ListTopics(ctx, topic)
	starts, listErr := admin.ListStartOffsets(ctx, topic)
	detail := topics[topic]
	if err = cmp.Or(err, detail.Err, listErr, starts.Error()); err != nil {
		return detail.ID, nil, err
	}
	logs := make([]partitionLog, len(detail.Partitions))
	for id, p := range detail.Partitions {
		err := logs[id].read(starts[topic][id].Offset, func(offset int64, isolation int8) (*fetched, error) {
			req, part := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
			part.Partition = id
			part.FetchOffset = offset
			part.PartitionMaxBytes = 1 << 20
			req.IsolationLevel = isolation
			req.Topics = []kmsg.FetchRequestTopic{{Topic: topic, TopicID: detail.ID, Partitions: []kmsg.FetchRequestTopicPartition{part}}}
			resp, err := req.RequestWith(ctx, cl.Broker(int(p.Leader)))
			if err != nil || len(resp.Topics) == 0 {
				return nil, fmt.Errorf("fetch: %+v, %v", resp, err)
			}
			got := &resp.Topics[0].Partitions[0]
			return got, kerr.ErrorForCode(got.ErrorCode)
		})
		if err != nil {
			return detail.ID, nil, fmt.Errorf("%s-%d at %s: %w", topic, id, s.bootstrap(), err)
		}
	}
	return detail.ID, logs, nil
}

type fetched = kmsg.FetchResponseTopicPartition

func (l *partitionLog) read(start int64, fetch func(offset int64, isolation int8) (*fetched, error)) error {
	for next, before := start, int64(-1); next > before; {
		got, err := fetch(next, 0)
		if err != nil {
			return err
		}
		before, l.logOffsets = next, logOffsets{start, got.LastStableOffset, got.HighWatermark}
		for rest := got.RecordBatches; len(rest) >= 12; {
			size := 12 + int(binary.BigEndian.Uint32(rest[8:]))
			if size > len(rest) {
				break
			}
			b := rawBatch{bytes: rest[:size]}
			if err := b.ReadFrom(b.bytes); err != nil {
				return err
			}
			l.batches = append(l.batches, b)
			rest = rest[size:]
			next = b.FirstOffset + int64(b.LastOffsetDelta) + 1
		}
	}
	for next := start; next < l.stable; {
		got, err := fetch(next, 1)
		if err != nil {
			return err
		}
		options := kgo.ProcessFetchPartitionOpts{Offset: next, IsolationLevel: kgo.ReadCommitted()}
		p, after := kgo.ProcessFetchPartition(options, got, kgo.DefaultDecompressor(), nil)
		if p.Err != nil || after <= next {
			return fmt.Errorf("read_committed is stuck at offset %d of %d: %v", next, l.stable, p.Err)
		}
		l.committed, next = append(l.committed, p.Records...), after
	}
	return nil
}

func (l partitionLog) compare(want partitionLog) error {
	if l.logOffsets != want.logOffsets || len(l.batches) != len(want.batches) {
		return fmt.Errorf("%+v with %d batches, want %+v with %d", l.logOffsets, len(l.batches), want.logOffsets, len(want.batches))
	}
	for i, b := range want.batches {
		if !bytes.Equal(l.batches[i].bytes, b.bytes) {
			return fmt.Errorf("the batch at offset %d is\n%.100x, want\n%.100x", b.FirstOffset, l.batches[i].bytes, b.bytes)
		}
	}
	if !slices.EqualFunc(l.committed, want.committed, func(a, b *kgo.Record) bool { return a.Offset == b.Offset }) {
		return fmt.Errorf("read_committed returns other records: %d, want %d", len(l.committed), len(want.committed))
	}
	return nil
}

// awaitEqual waits until mirrors have the ids, partitions, offsets and bytes of their source.
func (c *clusters) awaitEqual(topics ...string) {
	c.Helper()
	for _, topic := range topics {
		c.await("an exact copy of "+topic, func() error {
			gotID, got, err := c.target.readTopic(topic)
			if err != nil {
				return err
			}
			wantID, want, err := c.source.readTopic(topic)
			if err != nil || gotID != wantID || len(got) != len(want) {
				return cmp.Or(err, fmt.Errorf("id %v with %d partitions, want %v with %d", gotID, len(got), wantID, len(want)))
			}
			for p := range want {
				if err := got[p].compare(want[p]); err != nil {
					return fmt.Errorf("partition %d: %w", p, err)
				}
			}
			return nil
		})
	}
}

func (c *clusters) logs(s side, topic string) (logs []partitionLog) {
	c.Helper()
	c.await("reading "+topic, func() (err error) {
		_, logs, err = s.readTopic(topic)
		return err
	})
	return logs
}
