package console

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/node/budget"
	"chronik/cmd/chronik-server/admin"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

const (
	fetchBytes = 1 << 20
	// The timestamps with which ListOffsets asks for the ends of a log, and the last offset in the object store.
	latest, earliest, latestTiered = -1, -2, -5
)

// position is a scan's progress in a partition: the log start, next, last stable and end offsets.
type position struct {
	start, next, stable, end int64
	failed                   bool
}

// scan reads partitions of a topic with plain Fetch requests. Unlike a consumer it reads nothing ahead, holds one
// decompressed record at a time, and sees aborted records.
type scan struct {
	c     *call
	topic kadm.TopicDetail
	parts map[int32]*position
	bytes int // read so far, decompressed
	// partitionBytes, unless it is 0, replaces fetchBytes.
	partitionBytes int32
	denied         error // set if the user may not read the topic, or there is no memory for it
	large          bool  // whether a batch needs all of the memory for reading
	received       bool  // whether the last round has brought any batch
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
	return s, c.reserve()
}

// bounds returns a scan that knows where partitions start and end.
func (c *call) bounds(t kadm.TopicDetail, indexes []int32) *scan {
	s := &scan{c: c, topic: t, parts: map[int32]*position{}}
	for _, index := range indexes {
		s.parts[index] = &position{}
	}
	starts, ends := s.offsets(earliest), s.offsets(latest)
	for index, p := range s.parts {
		p.start = starts[index]
		p.end = ends[index]
		p.stable = ends[index]
	}
	return s
}

func (s *scan) fail(index int32, err error) {
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		s.denied = explained(err, "reading records needs Read on the topic")
	}
	s.parts[index].failed = true
	s.c.noteMissing(fmt.Sprintf("partition %d", index), err)
}

func (s *scan) byLeader(indexes []int32) map[int32][]int32 {
	out := map[int32][]int32{}
	for _, index := range indexes {
		if p, ok := s.topic.Partitions[index]; !ok || p.Leader < 0 {
			s.fail(index, errors.New("it has no leader"))
		} else if !s.parts[index].failed {
			out[p.Leader] = append(out[p.Leader], index)
		}
	}
	return out
}

// offsets returns each partition's first offset at or after a timestamp.
func (s *scan) offsets(timestamp int64) map[int32]int64 {
	ctx, cancel := s.c.partContext()
	defer cancel()
	var mu sync.Mutex
	var all sync.WaitGroup
	out := map[int32]int64{}
	for leader, indexes := range s.byLeader(slices.Collect(maps.Keys(s.parts))) {
		all.Go(func() {
			found, err := s.c.admin.Records.OffsetsAt(ctx, leader, s.topic.Topic, indexes, timestamp)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				s.failAll(indexes, leader, err)
				return
			}
			for _, p := range found {
				out[p.Partition] = p.Offset
				if p.ErrorCode != 0 {
					s.fail(p.Partition, kerr.ErrorForCode(p.ErrorCode))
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

// record is a fetched record with its partition and the state of its transaction, if any.
type record struct {
	batch.Record
	partition   int32
	transaction string
}

// visitor is called for each record. If it returns false, the record counts as unread, and this fetch stops reading its
// partition.
type visitor func(r *record) bool

// fetch reads once from each leader, and again with all the read memory after a large batch. It reports whether it made progress.
func (s *scan) fetch(indexes []int32, visit visitor) (progressed bool) {
	s.large = s.large || s.c.console.allowsLargeBatches(s.topic.Topic)
	for {
		if s.large && !s.c.exclusive && len(indexes) > 0 {
			if err := s.c.reserveAll(); err != nil {
				s.denied = err
				return false
			}
		}
		progressed = s.fetchTiered(indexes, visit) || progressed
		if !s.large || s.c.exclusive || len(indexes) == 0 {
			return progressed
		}
	}
}

func (s *scan) fetchRound(indexes []int32, visit visitor) (progressed bool) {
	ctx, cancel := s.c.partContext()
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
	f := admin.Fetch{Topic: s.topic, Partitions: indexes, Offsets: map[int32]int64{}, Committed: committed,
		MaxBytes: responseBytes, PartitionBytes: cmp.Or(s.partitionBytes, fetchBytes)}
	for _, index := range indexes {
		f.Offsets[index] = s.parts[index].next
	}
	all, err := s.c.admin.Records.FetchAt(ctx, leader, f)
	if err != nil {
		s.failAll(indexes, leader, err)
		return false
	}
	progressed := false
	for _, fetched := range all {
		p := s.parts[fetched.Partition]
		before := *p
		if err := s.read(p, fetched, committed, visit); err == errLarge {
			s.large = true
		} else if err != nil {
			s.fail(fetched.Partition, err)
		}
		progressed = progressed || *p != before
	}
	return progressed
}

func (s *scan) read(p *position, fetched kmsg.FetchResponseTopicPartition, committed bool, visit visitor) error {
	if err := kerr.ErrorForCode(fetched.ErrorCode); err != nil {
		return err
	}
	if len(fetched.RecordBatches) == 0 && fetched.HighWatermark < p.end {
		return kerr.OffsetNotAvailable
	}
	if committed {
		p.stable = fetched.LastStableOffset
	}
	s.received = s.received || len(fetched.RecordBatches) > 0
	var filter batch.AbortFilter
	for _, a := range fetched.AbortedTransactions {
		filter.Add(kafka.ProducerID(a.ProducerID), kafka.Offset(a.FirstOffset))
	}
	for h, b := range batch.Split(fetched.RecordBatches) {
		r := record{partition: fetched.Partition}
		switch {
		case int64(h.BaseOffset) >= p.end:
			p.next = max(p.next, p.end)
			return nil
		case s.bytes >= scanBytes:
			return nil
		case !batch.Intact(b):
			return kerr.CorruptMessage
		case filter.Aborted(&h, b):
			r.transaction = "aborted"
		case h.Control():
			p.next = max(p.next, int64(h.NextOffset()))
			continue
		case !h.Transactional():
		case !committed:
			r.transaction = "unstable"
		default:
			r.transaction = "committed"
		}
		whole, err := s.readBatch(p, b, &r, visit)
		if errors.Is(err, batch.ErrLargeRecord) {
			if !s.c.exclusive {
				s.bytes = 0 // so that the retry reaches this batch within scanBytes
				return errLarge
			}
			return fmt.Errorf("a record needs more than %s of memory; read it with a Kafka client, or continue at "+
				"offset %d", budget.Size(int64(s.c.largestRecord())), h.NextOffset())
		}
		if !whole {
			return err
		}
		p.next = max(p.next, int64(h.NextOffset()))
	}
	return nil
}

// readBatch visits a batch's records from p.next on, and reports whether the visitor accepted them all.
func (s *scan) readBatch(p *position, b []byte, r *record, visit visitor) (bool, error) {
	largest := s.c.largestRecord()
	if (len(b) > responseBytes && !s.c.exclusive) || batch.WorkingMemory(b) > int64(largest) {
		return false, batch.ErrLargeRecord
	}
	for decoded, err := range batch.RecordsUpTo(b, largest) {
		if err != nil {
			return false, err
		}
		r.Record = decoded
		s.bytes += r.size()
		if int64(r.Offset) < p.next {
			continue
		}
		p.next = int64(r.Offset)
		if !visit(r) {
			return false, nil
		}
		p.next++
	}
	return true, nil
}

func (r *record) size() int {
	const overhead = 7 // the size of an empty record; also covers a header's framing
	n := overhead + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		n += overhead + len(h.Key) + len(h.Value)
	}
	return n
}

func (r *record) contains(needle []byte) bool {
	return admin.ContainsText(r.Value, needle) || admin.ContainsText(r.Key, needle) ||
		slices.ContainsFunc(r.Headers, func(h batch.RecordHeader) bool {
			return bytes.Contains([]byte(h.Key), needle) || admin.ContainsText(h.Value, needle)
		})
}
