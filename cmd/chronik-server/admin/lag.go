package admin

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"sync"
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

func lag(offset, start, end int64) int64 { return max(end-max(offset, start), 0) }

// LagSeconds returns PartitionLag.LagSeconds for the timestamp of the first unconsumed record.
func LagSeconds(first, now time.Time) float64 {
	if first.UnixMilli() < 0 { // the record has no timestamp
		return -1
	}
	return float64(max(now.UnixMilli()-first.UnixMilli(), 0)) / 1000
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
	m, _ := c.Metadata(ctx, set.Topics()...) // without it, the lag is unknown
	parts := partitionsOf(set)
	bounds := c.bounds(ctx, m.Topics, parts)
	for _, p := range parts {
		x := PartitionLag{p, -1, bounds[p].end, -1, -1, list(owners[p])}
		if o, ok := offsets[p]; ok && o.offset >= 0 {
			if x.Offset, x.Lag = o.offset, o.lag; o.lag < 0 && x.EndOffset >= 0 {
				x.Lag = lag(o.offset, bounds[p].start, x.EndOffset)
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
		case err == nil:
			x.LagSeconds = LagSeconds(first.Timestamp, time.Now())
		}
	})
	for _, x := range d.Offsets {
		d.Lag, d.LagSeconds = d.Lag+max(x.Lag, 0), max(d.LagSeconds, x.LagSeconds)
	}
	return nil
}

// Lags returns the total lag of those groups for which it is known, with or without an error. It takes a few requests
// for all of them, where describing each group would take several for each.
func (c *Client) Lags(ctx context.Context, groups []Group) (map[string]int64, error) {
	var shares, others []string
	for _, g := range groups {
		if g.Type == "share" {
			shares = append(shares, g.Name)
		} else {
			others = append(others, g.Name)
		}
	}
	lags, shareLags := map[string]int64{}, map[string]int64{}
	var err, shareErr error
	var all sync.WaitGroup
	if len(others) > 0 {
		all.Go(func() { err = c.addLags(ctx, others, lags) })
	}
	if len(shares) > 0 {
		all.Go(func() { shareErr = c.addShareLags(ctx, shares, shareLags) })
	}
	all.Wait()
	maps.Copy(lags, shareLags)
	return lags, cmp.Or(err, shareErr)
}

func (c *Client) addLags(ctx context.Context, names []string, lags map[string]int64) error {
	committed := c.adm.FetchManyOffsets(ctx, names...)
	topics := committed.CommittedPartitions().Topics()
	if len(topics) == 0 {
		return committed.Error()
	}
	starts, startErr := c.adm.ListStartOffsets(ctx, topics...)
	ends, endErr := c.adm.ListEndOffsets(ctx, topics...)
	for name, offsets := range committed {
		sum, known := int64(0), offsets.Err == nil && len(offsets.Fetched) > 0
		offsets.Fetched.Each(func(o kadm.OffsetResponse) {
			start, hasStart := starts.Lookup(o.Topic, o.Partition)
			end, hasEnd := ends.Lookup(o.Topic, o.Partition)
			known = known && hasStart && hasEnd && cmp.Or(o.Err, start.Err, end.Err) == nil
			if o.At >= 0 {
				sum += lag(o.At, start.Offset, end.Offset)
			}
		})
		if known {
			lags[name] = sum
		}
	}
	return cmp.Or(committed.Error(), startErr, endErr)
}

// addShareLags is addLags for share groups, whose lag the brokers know.
func (c *Client) addShareLags(ctx context.Context, names []string, lags map[string]int64) error {
	groups, err := c.adm.DescribeShareGroupOffsets(ctx, names...)
	for _, name := range names {
		g := groups[name]
		if failed := cmp.Or(g.Err, g.Offsets.Error()); failed != nil {
			err = cmp.Or(err, failed)
			continue
		}
		g.Offsets.Each(func(o kadm.ShareOffset) {
			if o.Lag >= 0 {
				lags[name] += o.Lag
			}
		})
	}
	return err
}
