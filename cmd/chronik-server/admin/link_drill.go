package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"chronik/actors/api/admincall"
)

// WrittenSincePromotion counts, by topic, the offsets written since each topic was promoted. The topics must have been
// described with their partitions.
func (svc *LinkService) WrittenSincePromotion(ctx context.Context, topics []admincall.LinkTopicInfo) (map[string]int64, error) {
	var parts []TopicPartition
	promotedAt := map[TopicPartition]int64{}
	for _, t := range topics {
		for _, p := range t.Partitions {
			part := TopicPartition{t.Name, p.Partition}
			parts = append(parts, part)
			promotedAt[part] = max(int64(p.End), 0) // unknown for a partition that was added since
		}
	}
	ends, err := svc.client.undelayed().Records.listOffsets(ctx, parts, latest, readUncommitted)
	if err != nil {
		return nil, fmt.Errorf("cannot count the records: %w", err)
	}
	written := map[string]int64{}
	for part, end := range ends {
		written[part.Topic] += max(end-promotedAt[part], 0)
	}
	return written, nil
}

// Readers returns the groups whose members are assigned a partition of one of the sorted topics.
func (svc *GroupService) Readers(ctx context.Context, topics []string) (names []string, err error) {
	groups, err := svc.List(ctx)
	if err != nil {
		return nil, err
	}
	groups = slices.DeleteFunc(groups, func(g Group) bool { return g.State == "Empty" || g.State == "Dead" })
	members, errs := make([][]Member, len(groups)), make([]error, len(groups))
	parallel(len(groups), concurrency, func(i int) { members[i], errs[i] = svc.members(ctx, groups[i]) })
	selected := func(p TopicPartition) bool {
		_, found := slices.BinarySearch(topics, p.Topic)
		return found
	}
	for i, g := range groups {
		if slices.ContainsFunc(members[i], func(m Member) bool { return slices.ContainsFunc(m.Assignment, selected) }) {
			names = append(names, g.Name)
		}
	}
	return names, cmp.Or(errs...)
}
