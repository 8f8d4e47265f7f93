package admin

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"chronik/protocol/lag"
)

// groupOffsets maps group names to committed offsets.
type groupOffsets map[string]map[TopicPartition]committed

// committedByGroup returns the groups whose offsets it could read, and the first error.
func (svc *OffsetService) committedByGroup(ctx context.Context, groups []Group) (groupOffsets, error) {
	ctx, cancel := context.WithTimeout(ctx, detailTimeout)
	defer cancel()
	var shares, others []string
	for _, g := range groups {
		if g.Type == "share" {
			shares = append(shares, g.Name)
		} else {
			others = append(others, g.Name)
		}
	}
	out := groupOffsets{}
	var first error
	if len(others) > 0 {
		for name, g := range svc.client.adm.FetchManyOffsets(ctx, others...) {
			if err := cmp.Or(g.Err, g.Fetched.Error()); err != nil {
				first = cmp.Or(first, err)
				continue
			}
			out[name] = map[TopicPartition]committed{}
			g.Fetched.Each(func(o kadm.OffsetResponse) {
				out[name][TopicPartition{o.Topic, o.Partition}] = committed{o.At, lag.Unknown, 0}
			})
		}
	}
	if len(shares) > 0 {
		described, err := svc.shareOffsets(ctx, shares...)
		first = cmp.Or(first, err)
		maps.Copy(out, described)
	}
	return out, first
}

// totals returns each group's lag. The error names an unavailable partition, which makes a lag unknown.
func (svc *OffsetService) totals(ctx context.Context, groups []Group, offsets groupOffsets) (lags map[string]int64, err error) {
	var set kadm.TopicsSet
	for _, own := range offsets {
		for p := range own {
			set.Add(p.Topic, p.Partition)
		}
	}
	logs := svc.logRanges(ctx, set)
	lags = map[string]int64{}
	for _, g := range groups {
		var total lag.Total
		for p, o := range offsets[g.Name] {
			if logs.deleted(p) {
				continue
			}
			total.Add(o.offset, o.lagIn(logs.bounds[p]))
			if err == nil && logs.bounds[p].end < 0 {
				err = fmt.Errorf("partition %s is unavailable", p)
			}
		}
		lags[g.Name] = total.Records()
	}
	return lags, err
}

// groupsAtOnce is the number of groups whose offsets are in memory at a time.
const groupsAtOnce = 1000

// inChunks passes groups to read, those with members first, until detailTimeout has passed. A cluster may have more idle
// groups than can be read in that time.
func inChunks(groups []Group, read func([]Group) error) (err error) {
	var running, empty []Group
	for _, g := range groups {
		if g.State == "Empty" {
			empty = append(empty, g)
		} else {
			running = append(running, g)
		}
	}
	began, left := time.Now(), len(groups)
	for chunk := range slices.Chunk(append(running, empty...), groupsAtOnce) {
		if time.Since(began) > detailTimeout {
			return cmp.Or(err, fmt.Errorf("%d of %d groups were not read in time", left, len(groups)))
		}
		err = cmp.Or(err, read(chunk))
		left -= len(chunk)
	}
	return err
}

// Lags returns each group's total lag, or -1 if unknown. The map is valid even with an error. It sends a few requests for
// many groups, whereas describing them would need several per group.
func (svc *OffsetService) Lags(ctx context.Context, groups []Group) (map[string]int64, error) {
	all := map[string]int64{}
	for _, g := range groups {
		all[g.Name] = lag.Unknown
	}
	err := inChunks(groups, func(chunk []Group) error {
		offsets, err := svc.committedByGroup(ctx, chunk)
		lags, unavailable := svc.totals(ctx, chunk, offsets)
		maps.Copy(all, lags)
		return cmp.Or(err, unavailable)
	})
	return all, err
}

// TopicConsumer is a group's use of one topic. Unknown numbers are -1.
type TopicConsumer struct {
	Group
	// MemberCount counts the members to which partitions of the topic are assigned.
	MemberCount int   `json:"member_count"`
	Lag         int64 `json:"lag"`
}

// TopicConsumers returns those of the groups that have offsets or assignments in a topic. With an error, it returns
// those that it found.
func (svc *OffsetService) TopicConsumers(ctx context.Context, topic string, groups []Group) ([]TopicConsumer, error) {
	all := []TopicConsumer{}
	err := inChunks(groups, func(chunk []Group) error {
		found, err := svc.topicConsumers(ctx, topic, chunk)
		all = append(all, found...)
		return err
	})
	slices.SortFunc(all, func(a, b TopicConsumer) int { return cmp.Compare(a.Name, b.Name) })
	return all, err
}

func (svc *OffsetService) topicConsumers(ctx context.Context, topic string, groups []Group) ([]TopicConsumer, error) {
	offsets, err := svc.committedByGroup(ctx, groups)
	for _, own := range offsets {
		maps.DeleteFunc(own, func(p TopicPartition, _ committed) bool { return p.Topic != topic })
	}
	lags, unavailable := svc.totals(ctx, groups, offsets)
	ctx, cancel := context.WithTimeout(ctx, detailTimeout)
	defer cancel()
	all, errs := make([]TopicConsumer, len(groups)), make([]error, len(groups))
	parallel(len(groups), concurrency, func(i int) {
		all[i] = TopicConsumer{Group: groups[i], Lag: lags[groups[i].Name]}
		if groups[i].State == "Empty" {
			return
		}
		members, err := svc.client.Groups.members(ctx, groups[i])
		if err != nil {
			all[i].MemberCount, errs[i] = -1, err
		}
		for _, m := range members {
			if slices.ContainsFunc(m.Assignment, func(p TopicPartition) bool { return p.Topic == topic }) {
				all[i].MemberCount++
			}
		}
	})
	all = slices.DeleteFunc(all, func(g TopicConsumer) bool { return g.MemberCount <= 0 && len(offsets[g.Name]) == 0 })
	return all, cmp.Or(err, unavailable, cmp.Or(errs...))
}
