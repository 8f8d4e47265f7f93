package console

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	fetchBytes = 1 << 20
	// The timestamps with which ListOffsets asks for the ends of a log.
	latest, earliest = -1, -2
)

// position is how far a partition has been read. Transactions from stable on may still be open.
type position struct {
	start, next, stable, end int64
	failed                   bool
}

// scan reads partitions of a topic with plain Fetch requests. Unlike a consumer it reads nothing ahead, holds one
// decompressed batch at a time, and sees aborted records.
type scan struct {
	c      *call
	topic  kadm.TopicDetail
	parts  map[int32]*position
	bytes  int   // read so far, decompressed
	denied error // set if the user may not read the topic
}

func (c *call) newScan(partition string) (*scan, error) {
	t, err := c.topic()
	if err != nil {
		return nil, err
	}
	indexes := t.Partitions.Numbers()
	if partition != "" {
		index, err := number("partition", partition, 32)
		if err == nil {
			err = hasPartition(t, int32(index))
		}
		if err != nil {
			return nil, err
		}
		indexes = []int32{int32(index)}
	}
	if len(indexes) > maxBrowsed {
		return nil, invalid("the topic has more than %d partitions; choose one", maxBrowsed)
	}
	s := c.bounds(t, indexes)
	return s, c.take(c.console.readers)
}

// bounds returns a scan that knows where partitions start and end.
func (c *call) bounds(t kadm.TopicDetail, indexes []int32) *scan {
	s := &scan{c: c, topic: t, parts: map[int32]*position{}}
	for _, index := range indexes {
		s.parts[index] = &position{}
	}
	starts, ends := s.offsets(earliest), s.offsets(latest)
	for index, p := range s.parts {
		p.start, p.end, p.stable = starts[index], ends[index], ends[index]
	}
	return s
}

func (s *scan) fail(index int32, err error) {
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		s.denied = explained(err, "reading records needs Read on the topic")
	}
	s.parts[index].failed = true
	s.c.lacks(fmt.Sprintf("partition %d", index), err)
}

func (s *scan) byLeader(indexes []int32) map[int32][]int32 {
	out := map[int32][]int32{}
	for _, index := range indexes {
		if leader := s.topic.Partitions[index].Leader; leader < 0 {
			s.fail(index, errors.New("it has no leader"))
		} else if !s.parts[index].failed {
			out[leader] = append(out[leader], index)
		}
	}
	return out
}

// offsets returns each partition's first offset at or after a timestamp.
func (s *scan) offsets(timestamp int64) map[int32]int64 {
	ctx, cancel := s.c.brief()
	defer cancel()
	var mu sync.Mutex
	var all sync.WaitGroup
	out := map[int32]int64{}
	for leader, indexes := range s.byLeader(slices.Collect(maps.Keys(s.parts))) {
		req := kmsg.NewPtrListOffsetsRequest()
		req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: s.topic.Topic}}
		for _, index := range indexes {
			p := kmsg.NewListOffsetsRequestTopicPartition()
			p.Partition, p.Timestamp = index, timestamp
			req.Topics[0].Partitions = append(req.Topics[0].Partitions, p)
		}
		all.Go(func() {
			resp, err := req.RequestWith(ctx, s.c.cl.Broker(int(leader)))
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				s.failAll(indexes, leader, err)
				return
			}
			for _, t := range resp.Topics {
				for _, p := range t.Partitions {
					if out[p.Partition] = p.Offset; p.ErrorCode != 0 {
						s.fail(p.Partition, kerr.ErrorForCode(p.ErrorCode))
					}
				}
			}
		})
	}
	all.Wait()
	return out
}

func (s *scan) failAll(indexes []int32, leader int32, err error) {
	for _, index := range indexes {
		s.fail(index, fmt.Errorf("node %d: %w", leader, err))
	}
}

// behind returns the partitions that have more to read.
func (s *scan) behind() (indexes []int32) {
	for index, p := range s.parts {
		if !p.failed && p.next < p.end {
			indexes = append(indexes, index)
		}
	}
	slices.Sort(indexes)
	return indexes
}

// visitor gets each record, with the state of its transaction if it has one. If it returns false, the record counts
// as unread and its partition gets no further in this fetch.
type visitor func(r *kgo.Record, transaction string) bool

// fetch reads once from each leader. It reports whether another round can get further.
func (s *scan) fetch(indexes []int32, visit visitor) (progressed bool) {
	ctx, cancel := s.c.brief()
	defer cancel()
	for leader, indexes := range s.byLeader(indexes) {
		// Only read_committed tells which transactions were aborted, but it stops at the first open one.
		for _, committed := range []bool{true, false} {
			wanted := slices.DeleteFunc(slices.Clone(indexes), func(index int32) bool {
				p := s.parts[index]
				return p.failed || p.next >= p.end || committed != (p.next < p.stable)
			})
			if len(wanted) > 0 && s.fetchFrom(ctx, leader, wanted, committed, visit) {
				progressed = true
			}
		}
	}
	return progressed
}

func (s *scan) fetchFrom(ctx context.Context, leader int32, indexes []int32, committed bool, visit visitor) bool {
	req := kmsg.NewPtrFetchRequest()
	if req.MaxBytes, req.SessionEpoch = 4*fetchBytes, -1; committed {
		req.IsolationLevel = 1
	}
	req.Topics = []kmsg.FetchRequestTopic{{Topic: s.topic.Topic, TopicID: s.topic.ID}}
	for _, index := range indexes {
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.FetchOffset, p.PartitionMaxBytes = index, s.parts[index].next, fetchBytes
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, p)
	}
	resp, err := req.RequestWith(ctx, s.c.cl.Broker(int(leader)))
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		s.failAll(indexes, leader, err)
		return false
	}
	progressed := false
	for _, t := range resp.Topics {
		for _, fetched := range t.Partitions {
			p := s.parts[fetched.Partition]
			before := *p
			if err := s.read(p, fetched, committed, visit); err != nil {
				s.fail(fetched.Partition, err)
			}
			progressed = progressed || *p != before
		}
	}
	return progressed
}

func (s *scan) read(p *position, fetched kmsg.FetchResponseTopicPartition, committed bool, visit visitor) error {
	if err := kerr.ErrorForCode(fetched.ErrorCode); err != nil {
		return err
	}
	if committed {
		p.stable = fetched.LastStableOffset
	}
	const lengthEnd = 12 // a batch starts with its offset and its length
	aborted, rest := fetched.AbortedTransactions, fetched.RecordBatches
	for len(rest) >= lengthEnd && s.bytes < scanBytes {
		size := lengthEnd + int(binary.BigEndian.Uint32(rest[8:]))
		if size > len(rest) {
			break
		}
		fetched.RecordBatches, rest = rest[:size], rest[size:]
		batch, next := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{KeepControlRecords: true,
			Offset: p.next, Topic: s.topic.Topic, Partition: fetched.Partition}, &fetched, kgo.DefaultDecompressor(),
			func(m kgo.FetchBatchMetrics) { s.bytes += m.UncompressedBytes })
		if batch.Err != nil {
			return batch.Err
		}
		for _, r := range batch.Records {
			covers := func(a kmsg.FetchResponseTopicPartitionAbortedTransaction) bool {
				return a.ProducerID == r.ProducerID && a.FirstOffset <= r.Offset
			}
			state := ""
			switch {
			case r.Attrs.IsControl():
				aborted = slices.DeleteFunc(aborted, covers)
				continue
			case !r.Attrs.IsTransactional():
			case !committed:
				state = "unstable"
			case slices.ContainsFunc(aborted, covers):
				state = "aborted"
			default:
				state = "committed"
			}
			if !visit(r, state) {
				p.next = r.Offset
				return nil
			}
		}
		p.next = max(p.next, next)
	}
	return nil
}

func contains(r *kgo.Record, text string) bool {
	needle := []byte(text)
	return bytes.Contains(r.Value, needle) || bytes.Contains(r.Key, needle) ||
		slices.ContainsFunc(r.Headers, func(h kgo.RecordHeader) bool {
			return bytes.Contains([]byte(h.Key), needle) || bytes.Contains(h.Value, needle)
		})
}
