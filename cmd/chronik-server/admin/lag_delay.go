package admin

import (
	"context"
	"slices"
	"time"
)

// addDelays fills in DelayMs and Waiting. A partition that does not answer has an unknown lag anyway.
func (svc *OffsetService) addDelays(ctx context.Context, offsets []PartitionLag) {
	var parts []TopicPartition
	for _, x := range offsets {
		if x.EndOffset >= 0 {
			parts = append(parts, x.TopicPartition)
		}
	}
	slices.SortFunc(parts, TopicPartition.compare) // the offsets may be those of several groups
	ends, _ := svc.client.undelayed().Records.askOffsets(ctx, slices.Compact(parts), latest, readUncommitted)
	for i := range offsets {
		if x, end := &offsets[i], ends[offsets[i].TopicPartition]; end.Timestamp > 0 {
			x.DelayMs, x.UndelayedEnd = end.Timestamp, end.Offset
			x.Waiting += max(end.Offset-max(x.EndOffset, x.Offset), 0)
		}
	}
}

// countWaiting returns, by topic, the number of records known to be not due yet: those beyond the end offsets that consumers
// see.
func (svc *OffsetService) countWaiting(ctx context.Context, bounds map[TopicPartition]span) map[string]int64 {
	var ends []PartitionLag
	for p, s := range bounds {
		ends = append(ends, PartitionLag{TopicPartition: p, EndOffset: s.end})
	}
	svc.addDelays(ctx, ends)
	records := map[string]int64{}
	for _, x := range ends {
		records[x.Topic] += x.Waiting
	}
	return records
}

// SetAge sets LagSeconds from the timestamp of the first unconsumed record. The delay does not count.
func (x *PartitionLag) SetAge(first, now time.Time) {
	x.LagSeconds = LagSeconds(first, now.Add(-time.Duration(x.DelayMs)*time.Millisecond))
}
