package admin

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
)

// PartitionLag is a group's progress in one partition.
type PartitionLag struct {
	TopicPartition
	// Offset is the committed offset, or a share group's start offset.
	Offset    int64 `json:"offset"`
	EndOffset int64 `json:"end_offset"`
	// Lag is the number of retained offsets that the group has yet to consume; -1 if unknown.
	Lag int64 `json:"lag"`
	// LagSeconds is the age of the first such record, by its timestamp; -1 if unknown.
	LagSeconds float64 `json:"lag_seconds"`
	// Members are the ids of the members that the partition is assigned to.
	Members []string `json:"members"`
}

// committed is a group's offset in a partition. The broker knows the lag only for share groups.
type committed struct{ offset, lag int64 }

func (c *Client) committed(ctx context.Context, g Group) (map[TopicPartition]committed, error) {
	out := map[TopicPartition]committed{}
	err := retry(ctx, func() error {
		if g.Type == "share" {
			groups, err := c.adm.DescribeShareGroupOffsets(ctx, g.Name)
			offsets := groups[g.Name].Offsets
			offsets.Each(func(o kadm.ShareOffset) {
				out[TopicPartition{o.Topic, o.Partition}] = committed{o.StartOffset, o.Lag}
			})
			return cmp.Or(err, groups[g.Name].Err, offsets.Error())
		}
		offsets, err := c.adm.FetchOffsets(ctx, g.Name)
		offsets.Each(func(o kadm.OffsetResponse) { out[TopicPartition{o.Topic, o.Partition}] = committed{o.At, -1} })
		return cmp.Or(err, offsets.Error())
	})
	if err != nil {
		return nil, fmt.Errorf("cannot read the offsets of group %q: %w", g.Name, err)
	}
	return out, nil
}

// measureLag fills in the partitions that have an offset or are assigned.
func (c *Client) measureLag(ctx context.Context, d *GroupDescription, readRecords bool) error {
	offsets, err := c.committed(ctx, d.Group)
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
	if d.Offsets = []PartitionLag{}; len(set) == 0 {
		return nil
	}
	m, _ := c.metadata(ctx, set.Topics()...) // without it, the lag is unknown
	parts := partitionsOf(set)
	bounds := c.bounds(ctx, m.Topics, parts)
	for _, p := range parts {
		x := PartitionLag{p, -1, bounds[p].end, -1, -1, list(owners[p])}
		if o, ok := offsets[p]; ok && o.offset >= 0 {
			if x.Offset, x.Lag = o.offset, o.lag; o.lag < 0 && x.EndOffset >= 0 {
				x.Lag = max(x.EndOffset-max(o.offset, bounds[p].start), 0)
			}
		}
		d.Offsets = append(d.Offsets, x)
	}
	ctx, cancel := context.WithTimeout(ctx, detailTimeout)
	defer cancel()
	parallel(len(parts), concurrency, func(i int) {
		x := &d.Offsets[i]
		if x.Lag == 0 {
			x.LagSeconds = 0
		}
		if x.Lag <= 0 || x.EndOffset < 0 || !readRecords {
			return
		}
		from := max(x.Offset, bounds[x.TopicPartition].start)
		switch first, err := c.peek(ctx, m.Topics[x.Topic], x.Partition, from, x.EndOffset, readUncommitted); {
		case err == nil && first == nil:
			x.LagSeconds = 0
		case err == nil && first.Timestamp.UnixMilli() >= 0:
			x.LagSeconds = float64(max(time.Since(first.Timestamp).Milliseconds(), 0)) / 1000
		}
	})
	for _, x := range d.Offsets {
		d.Lag, d.LagSeconds = d.Lag+max(x.Lag, 0), max(d.LagSeconds, x.LagSeconds)
	}
	return nil
}
