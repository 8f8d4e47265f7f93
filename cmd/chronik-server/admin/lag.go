package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/protocol/acl"
	"chronik/protocol/lag"
)

// PartitionLag is a group's progress in one partition.
type PartitionLag struct {
	TopicPartition
	// Offset is the committed offset, or a share group's start offset.
	Offset      int64 `json:"offset"`
	StartOffset int64 `json:"log_start_offset"`
	EndOffset   int64 `json:"end_offset"`
	// Lag is the number of retained offsets that the group has yet to consume; -1 if unknown.
	Lag int64 `json:"lag"`
	// LagSeconds is the age of the first such record, by its timestamp; -1 if unknown.
	LagSeconds float64 `json:"lag_seconds"`
	// Waiting is the number of offsets after EndOffset that the topic's delivery.delay.ms, DelayMs, still holds back,
	// plus a share group's records that wait for a retry. They are not lag.
	Waiting int64 `json:"waiting,omitempty"`
	DelayMs int64 `json:"delay_ms,omitempty"`
	// UndelayedEnd is the end of the log if DelayMs is set.
	UndelayedEnd int64 `json:"-"`
	// OnlyMarkers is set if the lag is known to consist of transaction markers.
	OnlyMarkers bool `json:"-"`
	// Members are the ids of the members that the partition is assigned to.
	Members []string `json:"members"`
}

// LagSeconds returns PartitionLag.LagSeconds for the timestamp of the first unconsumed record.
func LagSeconds(first, now time.Time) float64 {
	if first.UnixMilli() < 0 { // the record has no timestamp
		return -1
	}
	return float64(max(now.UnixMilli()-first.UnixMilli(), 0)) / 1000
}

// committed is a group's offset in a partition. The broker knows the lag only for share groups.
type committed struct{ offset, lag, waiting int64 }

func (svc *OffsetService) committed(ctx context.Context, g Group) (map[TopicPartition]committed, error) {
	out := map[TopicPartition]committed{}
	err := svc.client.retryRead(ctx, func() error {
		if g.Type == "share" {
			groups, err := svc.shareOffsets(ctx, g.Name)
			out = groups[g.Name]
			return err
		}
		offsets, err := svc.client.adm.FetchOffsets(ctx, g.Name)
		offsets.Each(func(o kadm.OffsetResponse) { out[TopicPartition{o.Topic, o.Partition}] = committed{o.At, -1, 0} })
		return cmp.Or(err, offsets.Error())
	})
	if err != nil {
		return nil, fmt.Errorf("cannot read the offsets of group %q: %w", g.Name, err)
	}
	return out, nil
}

// measureLag fills in d's offsets and lag, for the partitions that have a committed offset or are assigned.
func (svc *OffsetService) measureLag(ctx context.Context, d *GroupDescription, readRecords bool) error {
	offsets, err := svc.committed(ctx, d.Group)
	if err != nil {
		return err
	}
	var set kadm.TopicsSet
	for p := range offsets {
		set.Add(p.Topic, p.Partition)
	}
	owners := map[TopicPartition][]string{}
	for _, m := range d.Members {
		for _, p := range m.Assignment {
			set.Add(p.Topic, p.Partition)
			owners[p] = append(owners[p], m.ID)
		}
	}
	d.Offsets = []PartitionLag{}
	logs := svc.logRanges(ctx, set)
	parts := slices.DeleteFunc(partitionsOf(set), logs.deleted)
	for _, p := range parts {
		x := PartitionLag{TopicPartition: p, Offset: -1, StartOffset: logs.bounds[p].start, EndOffset: logs.bounds[p].end,
			Lag: lag.Unknown, LagSeconds: lag.Unknown, Members: list(owners[p])}
		if o, ok := offsets[p]; ok && o.offset >= 0 {
			x.Offset, x.Lag = o.offset, o.lagIn(logs.bounds[p])
			x.Waiting = o.waiting
		}
		d.Offsets = append(d.Offsets, x)
	}
	ctx, cancel := context.WithTimeout(ctx, detailTimeout)
	defer cancel()
	svc.addDelays(ctx, d.Offsets)
	readable := map[string]bool{}
	for _, x := range d.Offsets {
		if _, asked := readable[x.Topic]; readRecords && x.Lag > 0 && !asked {
			readable[x.Topic] = !svc.client.Access.Denies(ctx, acl.Read, acl.Topic, x.Topic)
		}
	}
	parallel(len(parts), concurrency, func(i int) {
		x := &d.Offsets[i]
		if x.Lag == 0 {
			x.LagSeconds = 0
		}
		if x.Lag <= 0 || x.EndOffset < 0 || !readable[x.Topic] {
			return
		}
		from := max(x.Offset, logs.bounds[x.TopicPartition].start)
		switch first, err := svc.client.Records.peek(ctx, logs.topics[x.Topic], x.Partition, from, x.EndOffset, readUncommitted); {
		case err == nil && first == nil:
			x.LagSeconds, x.OnlyMarkers = 0, true
		case err == nil:
			x.SetAge(first.Timestamp, time.Now())
		}
	})
	d.SumLag()
	return nil
}

// SumLag sets the group's lag from that of its partitions.
func (d *GroupDescription) SumLag() {
	var total lag.Total
	var ages []float64
	d.Waiting = 0
	for _, x := range d.Offsets {
		d.Waiting += x.Waiting
		if x.Offset >= 0 {
			total.Add(x.Offset, x.Lag)
			ages = append(ages, x.LagSeconds)
		}
	}
	d.Lag, d.LagSeconds = total.Records(), lag.Unknown
	if len(ages) > 0 && slices.Min(ages) >= 0 {
		d.LagSeconds = slices.Max(ages)
	}
}

func (o committed) lagIn(log span) int64 {
	retained := lag.Of(o.offset, log.start, log.end)
	switch {
	case o.lag < 0:
		return retained
	case retained >= 0 && o.offset < log.start: // an idle share group has not noticed the new log start
		return min(o.lag, retained)
	}
	return o.lag
}

// logRanges holds the metadata, and the start and end offsets, of some partitions.
type logRanges struct {
	topics kadm.TopicDetails
	bounds map[TopicPartition]span
}

func (svc *OffsetService) logRanges(ctx context.Context, set kadm.TopicsSet) logRanges {
	if len(set) == 0 {
		return logRanges{}
	}
	m, _ := svc.client.Metadata(ctx, set.Topics()...) // without it, the lag is unknown
	return logRanges{m.Topics, svc.client.Records.bounds(ctx, m.Topics, partitionsOf(set))}
}

// deleted is also true without a name, as in the assignment of a topic whose id no longer exists.
func (l logRanges) deleted(p TopicPartition) bool {
	return p.Topic == "" || errors.Is(l.topics[p.Topic].Err, kerr.UnknownTopicOrPartition)
}
