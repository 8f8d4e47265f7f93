package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/extension"
)

// TopicPartition names a partition.
type TopicPartition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
}

func (p TopicPartition) String() string { return fmt.Sprintf("%s-%d", p.Topic, p.Partition) }

func (p TopicPartition) compare(q TopicPartition) int {
	return cmp.Or(cmp.Compare(p.Topic, q.Topic), cmp.Compare(p.Partition, q.Partition))
}

func partitionsOf(set kadm.TopicsSet) []TopicPartition {
	out := []TopicPartition{}
	set.Each(func(t string, p int32) { out = append(out, TopicPartition{t, p}) })
	slices.SortFunc(out, TopicPartition.compare)
	return out
}

// selectPartitions returns the given partitions of a topic, or all of them.
func selectPartitions(t kadm.TopicDetail, only []int32) ([]TopicPartition, error) {
	if len(only) == 0 {
		only = t.Partitions.Numbers()
	}
	var set kadm.TopicsSet
	for _, p := range only {
		if _, ok := t.Partitions[p]; !ok {
			return nil, fail(ErrNotFound, "topic %q has no partition %d; its partitions are 0 to %d",
				t.Topic, p, len(t.Partitions)-1)
		}
		set.Add(t.Topic, p)
	}
	return partitionsOf(set), nil
}

// Position is a place in each partition. The zero value is the end.
type Position struct {
	kind  positionKind
	value int64
}

type positionKind int

const (
	atEnd positionKind = iota
	atStart
	atOffset
	atTime
)

// Start is the oldest record that is retained.
func Start() Position { return Position{kind: atStart} }

// End is the next record to be written.
func End() Position { return Position{} }

// AtOffset is an offset, clamped to the partition's range. A negative one counts back from the end.
func AtOffset(offset int64) Position { return Position{atOffset, offset} }

// AtTime is the first record with a timestamp at or after t, or else the end.
func AtTime(t time.Time) Position { return Position{atTime, max(t.UnixMilli(), 0)} }

// Time returns the time of a position created by AtTime. ok is false for other positions.
func (p Position) Time() (t time.Time, ok bool) { return time.UnixMilli(p.value), p.kind == atTime }

// absolute reports whether a position does not depend on where the partition ends.
func (p Position) absolute() bool { return p.kind != atEnd && p.value >= 0 }

// Special timestamps and isolation levels of ListOffsets.
const (
	latest, earliest, latestTiered = -1, -2, -5
	readUncommitted, readCommitted = 0, 1
)

// listOffsets returns the offsets that it could get, and the first error.
func (svc *RecordService) listOffsets(ctx context.Context, parts []TopicPartition, timestamp int64,
	isolation int8) (map[TopicPartition]int64, error) {
	found, err := svc.askOffsets(ctx, parts, timestamp, isolation)
	out := map[TopicPartition]int64{}
	// Apache Kafka ignores the isolation level for the Undelayed replica id. So ask again as a consumer, and keep the first
	// result only for delayed partitions, whose response carries the delay in its timestamp field.
	if svc.client.replica == extension.Undelayed && timestamp == latest && err == nil {
		out, err = New(svc.client.kafka).Records.listOffsets(ctx, parts, timestamp, isolation)
		maps.DeleteFunc(found, func(_ TopicPartition, x kmsg.ListOffsetsResponseTopicPartition) bool { return x.Timestamp <= 0 })
	}
	for p, x := range found {
		out[p] = x.Offset
	}
	return out, err
}

// askOffsets sends ListOffsets, and returns the full response of each partition that succeeded, and the first error.
func (svc *RecordService) askOffsets(ctx context.Context, parts []TopicPartition, timestamp int64,
	isolation int8) (map[TopicPartition]kmsg.ListOffsetsResponseTopicPartition, error) {
	out := map[TopicPartition]kmsg.ListOffsetsResponseTopicPartition{}
	if len(parts) == 0 {
		return out, nil
	}
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID, req.IsolationLevel = svc.client.replica, isolation
	for i, p := range parts {
		if i == 0 || parts[i-1].Topic != p.Topic {
			req.Topics = append(req.Topics, kmsg.ListOffsetsRequestTopic{Topic: p.Topic})
		}
		rp := kmsg.NewListOffsetsRequestTopicPartition()
		rp.Partition, rp.Timestamp = p.Partition, timestamp
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, rp)
	}
	var first error
	for _, shard := range svc.client.kafka.RequestSharded(ctx, req) {
		first = cmp.Or(first, shard.Err)
		if shard.Err != nil {
			continue
		}
		for _, t := range shard.Resp.(*kmsg.ListOffsetsResponse).Topics {
			for _, p := range t.Partitions {
				first = cmp.Or(first, kerr.ErrorForCode(p.ErrorCode))
				if p.ErrorCode == 0 {
					out[TopicPartition{t.Topic, p.Partition}] = p
				}
			}
		}
	}
	for _, p := range parts {
		if _, ok := out[p]; !ok {
			return out, fmt.Errorf("cannot read the offsets of %s: %w", p,
				cmp.Or[error](first, kerr.LeaderNotAvailable))
		}
	}
	return out, nil
}

// span is a partition's range of offsets, and a position in it.
type span struct{ start, at, end int64 }

// locate resolves a position in every partition, or fails.
func (svc *RecordService) locate(ctx context.Context, parts []TopicPartition, at Position,
	isolation int8) (map[TopicPartition]span, error) {
	timestamps := []int64{earliest, latest}
	if at.kind == atTime {
		// Look up the time after the end offset. A lookup without a match falls back to the end, which in the other order
		// would skip a record that arrived between the two requests.
		timestamps = append(timestamps, at.value)
	}
	found := make([]map[TopicPartition]int64, len(timestamps))
	for i, timestamp := range timestamps {
		err := retry(ctx, func() (err error) {
			found[i], err = svc.listOffsets(ctx, parts, timestamp, isolation)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	out := map[TopicPartition]span{}
	for _, p := range parts {
		s := span{start: found[0][p], at: found[1][p], end: found[1][p]}
		switch {
		case at.kind == atStart:
			s.at = s.start
		case at.kind == atOffset && at.value < 0:
			s.at = s.end + at.value
		case at.kind == atOffset:
			s.at = at.value
		case at.kind == atTime && found[2][p] >= 0:
			s.at = found[2][p]
		}
		s.at = max(s.start, min(s.at, s.end))
		out[p] = s
	}
	return out, nil
}

// bounds returns the start and end offsets of partitions, with -1 for those that are unavailable.
func (svc *RecordService) bounds(ctx context.Context, topics kadm.TopicDetails,
	parts []TopicPartition) map[TopicPartition]span {
	return svc.boundsAt(ctx, topics, parts, readUncommitted)
}

// boundsAt is bounds at an isolation level.
func (svc *RecordService) boundsAt(ctx context.Context, topics kadm.TopicDetails, parts []TopicPartition,
	isolation int8) map[TopicPartition]span {
	ctx, cancel := context.WithTimeout(ctx, detailTimeout)
	defer cancel()
	led := slices.DeleteFunc(slices.Clone(parts), func(p TopicPartition) bool {
		d, ok := topics[p.Topic].Partitions[p.Partition]
		return !ok || d.Leader < 0
	})
	var found [2]map[TopicPartition]int64
	parallel(2, 2, func(i int) { found[i], _ = svc.listOffsets(ctx, led, []int64{earliest, latest}[i], isolation) })
	out := map[TopicPartition]span{}
	for _, p := range parts {
		start, hasStart := found[0][p]
		end, hasEnd := found[1][p]
		out[p] = (span{start: start, end: end})
		if !hasStart || !hasEnd {
			out[p] = span{start: -1, end: -1}
		}
	}
	return out
}

// peek returns the first record in [from, end) that a consumer would see, or nil. Transaction markers, aborted
// records and compaction leave offsets without one.
func (svc *RecordService) peek(ctx context.Context, t kadm.TopicDetail, partition int32, from, end int64,
	isolation int8) (*kgo.Record, error) {
	opts := kgo.ProcessFetchPartitionOpts{Topic: t.Topic, Partition: partition, IsolationLevel: kgo.ReadUncommitted()}
	if isolation == readCommitted {
		opts.IsolationLevel = kgo.ReadCommitted()
	}
	for from < end {
		fetch := fetchOf(t, partition, from, 16<<10, isolation == readCommitted)
		fetch.failIfThrottled = true
		raw, err := svc.fetchOne(ctx, fetch)
		if err != nil {
			return nil, err
		}
		opts.Offset = from
		fetched, next := kgo.ProcessFetchPartition(opts, &raw, kgo.DefaultDecompressor(), nil)
		switch {
		case fetched.Err != nil:
			return nil, fetched.Err
		case len(fetched.Records) > 0 && fetched.Records[0].Offset < end:
			restoreTimestamps(fetched.Records[:1], raw.RecordBatches)
			return fetched.Records[0], nil
		case next <= from && (raw.HighWatermark < end || (isolation == readCommitted && raw.LastStableOffset < end)):
			return nil, kerr.OffsetNotAvailable
		case next <= from:
			again, err := svc.awaitTiered(ctx, TopicPartition{t.Topic, partition}, from)
			if err != nil {
				return nil, err
			}
			if again {
				continue
			}
			return nil, svc.confirmGap(ctx, t, partition, span{start: from, end: end})
		}
		from = max(from, next)
	}
	return nil, nil
}

// confirmGap returns an error unless a range is proven to have no records: a node that is short of memory sends none
// either. Kafka cannot give that proof, and passes without it.
func (svc *RecordService) confirmGap(ctx context.Context, t kadm.TopicDetail, partition int32, gap span) error {
	gapEnd, err := svc.GapEnd(ctx, t, partition, gap.start)
	switch {
	case errors.Is(err, kerr.UnsupportedVersion): // Kafka cannot prove a gap
		return nil
	case err == nil && gapEnd < gap.end:
		return kerr.OffsetNotAvailable
	}
	return err
}

// awaitTiered reports whether offset is tiered, so that an empty fetch may only mean an unfinished download. If so, it
// pauses before the caller retries.
func (svc *RecordService) awaitTiered(ctx context.Context, p TopicPartition, offset int64) (again bool, err error) {
	tiered, err := svc.listOffsets(ctx, []TopicPartition{p}, latestTiered, readUncommitted)
	switch {
	case errors.Is(err, kerr.UnsupportedVersion):
		return false, nil
	case err != nil || tiered[p] < offset:
		return false, err
	}
	select {
	case <-ctx.Done():
		return false, fmt.Errorf("offset %d is still being read from the object store: %w", offset, ctx.Err())
	case <-time.After(retryInterval):
		return true, nil
	}
}
