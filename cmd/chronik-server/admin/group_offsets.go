package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// selectOffsets returns a group and its committed offsets in topics, which is as for PlanReset. It fails if a named topic or
// partition has no committed offset.
func (svc *OffsetService) selectOffsets(ctx context.Context, name string,
	topics map[string][]int32) (Group, map[TopicPartition]committed, error) {
	g, err := svc.client.Groups.Find(ctx, name)
	if err != nil {
		return g, nil, err
	}
	offsets, err := svc.committed(ctx, g)
	if err != nil {
		return g, nil, err
	}
	maps.DeleteFunc(offsets, func(p TopicPartition, x committed) bool {
		only, named := topics[p.Topic]
		selected := len(topics) == 0 || (named && (len(only) == 0 || slices.Contains(only, p.Partition)))
		return !selected || x.offset < 0
	})
	found := byTopic(offsets)
	for _, topic := range sortedKeys(topics) {
		if len(found[topic]) == 0 {
			return g, nil, fail(ErrNotFound, "group %q has no offset in the given partitions of topic %q", name, topic)
		}
		for _, p := range topics[topic] {
			if !slices.Contains(found[topic], p) {
				return g, nil, fail(ErrNotFound, "group %q has no offset in %s", name, TopicPartition{topic, p})
			}
		}
	}
	if len(offsets) == 0 {
		return g, nil, fail(ErrNotFound, "group %q has no offsets", name)
	}
	return g, offsets, nil
}

func byTopic[V committed | int64](offsets map[TopicPartition]V) map[string][]int32 {
	out := map[string][]int32{}
	for p := range offsets {
		out[p.Topic] = append(out[p.Topic], p.Partition)
	}
	return out
}

// PlanShift is like PlanReset, but moves the offsets that the group has by a distance, within each partition's range.
func (svc *OffsetService) PlanShift(ctx context.Context, name string, topics map[string][]int32, by int64) (*ResetPlan, error) {
	_, offsets, err := svc.selectOffsets(ctx, name, topics)
	if err != nil {
		return nil, err
	}
	plan, err := svc.PlanReset(ctx, name, byTopic(offsets), Start())
	if err != nil {
		return nil, err
	}
	for i, x := range plan.Changes {
		// The distance is clamped, since the sum could overflow.
		plan.Changes[i].New = x.Current + max(x.New-x.Current, min(by, x.EndOffset-x.Current))
	}
	return plan, svc.addSkipped(ctx, plan, topics, name)
}

// PlanCopy is like PlanReset, but copies the offsets of the group from, clamped to each partition's range. The source group
// may be active.
func (svc *OffsetService) PlanCopy(ctx context.Context, name string, topics map[string][]int32, from string) (*ResetPlan, error) {
	if from == name {
		return nil, fail(ErrInvalid, "cannot copy the offsets of group %q to itself", name)
	}
	source, offsets, err := svc.selectOffsets(ctx, from, topics)
	if err != nil {
		return nil, err
	}
	plan, err := svc.PlanReset(ctx, name, byTopic(offsets), Start())
	if err != nil {
		return nil, err
	}
	if source.Type == "share" && !plan.Exists { // the commit would create a group that no share consumer can join
		return nil, fail(ErrNotFound, "group %q does not exist; to copy a share group, start and stop a consumer of it first", name)
	}
	for i, x := range plan.Changes {
		plan.moveTo(i, offsets[x.TopicPartition].offset)
	}
	return plan, svc.addSkipped(ctx, plan, topics, from)
}

// PlanOffsets is like PlanReset, but sets the given offsets, clamped to each partition's range.
func (svc *OffsetService) PlanOffsets(ctx context.Context, name string, offsets map[TopicPartition]int64) (*ResetPlan, error) {
	if len(offsets) == 0 {
		return nil, fail(ErrNotFound, "no offsets are given for group %q", name)
	}
	plan, err := svc.PlanReset(ctx, name, byTopic(offsets), Start())
	if err != nil {
		return nil, err
	}
	for i, x := range plan.Changes {
		plan.moveTo(i, offsets[x.TopicPartition])
	}
	m, err := svc.client.Metadata(ctx, sortedKeys(byTopic(offsets))...)
	if err != nil {
		return nil, err
	}
	plan.skip(m.Topics.TopicsSet(), "no offset is given for it")
	return plan, nil
}

// moveTo sets the new offset of a change that was planned with Start, and notes if it is clamped.
func (p *ResetPlan) moveTo(i int, offset int64) {
	x := &p.Changes[i]
	start := x.New
	x.New = max(start, min(offset, x.EndOffset))
	if x.New != offset {
		p.Notes = append(p.Notes, fmt.Sprintf("offset %d is outside %s, which has %d to %d; using %d",
			offset, x.TopicPartition, start, x.EndOffset, x.New))
	}
}

// addSkipped lists the partitions that a plan lacks because the group source has no offset in them: those of its topics,
// and unless topics are named, those in which the plan's group has offsets.
func (svc *OffsetService) addSkipped(ctx context.Context, plan *ResetPlan, topics map[string][]int32, source string) error {
	planned := newOffsets(plan.Changes).TopicsSet()
	m, err := svc.client.Metadata(ctx, planned.Topics()...)
	if err != nil {
		return err
	}
	covered := m.Topics.TopicsSet()
	maps.DeleteFunc(covered, func(topic string, _ map[int32]struct{}) bool { return len(topics[topic]) > 0 })
	if plan.Exists && len(topics) == 0 {
		own, err := svc.committed(ctx, Group{Name: plan.Group, Type: plan.Type})
		if err != nil {
			return err
		}
		for p := range own {
			covered.Add(p.Topic, p.Partition)
		}
	}
	plan.skip(covered, fmt.Sprintf("group %q has no offset there", source))
	return nil
}

// skip lists the partitions of covered that the plan does not change.
func (p *ResetPlan) skip(covered kadm.TopicsSet, reason string) {
	planned := newOffsets(p.Changes).TopicsSet()
	for _, x := range partitionsOf(covered) {
		if !planned.Lookup(x.Topic, x.Partition) {
			p.Skipped = append(p.Skipped, SkippedPartition{x, reason})
		}
	}
}

// PlanDelete plans to delete a group's offsets in topics, which is as for PlanReset. The new offsets are -1.
func (svc *OffsetService) PlanDelete(ctx context.Context, name string, topics map[string][]int32) (*ResetPlan, error) {
	g, offsets, err := svc.selectOffsets(ctx, name, topics)
	if err != nil {
		return nil, err
	}
	for topic, only := range topics {
		if g.Type == "share" && len(only) > 0 {
			return nil, fail(ErrInvalid, "a share group's offsets can only be deleted for a whole topic; name %q without partitions", topic)
		}
	}
	members, err := svc.client.Groups.members(ctx, g)
	if err != nil {
		return nil, err
	}
	plan := &ResetPlan{Group: name, Type: g.Type, Exists: true, Members: len(members)}
	parts := slices.SortedFunc(maps.Keys(offsets), TopicPartition.compare)
	m, _ := svc.client.Metadata(ctx, sortedKeys(byTopic(offsets))...) // without it, the end offsets are unknown
	bounds := svc.client.Records.bounds(ctx, m.Topics, parts)
	for _, p := range parts {
		plan.Changes = append(plan.Changes, OffsetChange{p, offsets[p].offset, -1, bounds[p].end})
	}
	return plan, nil
}

// Delete applies the plan that PlanDelete returned for topics. It fails with ErrConflict, and changes
// nothing, if the group has committed since. The coordinator refuses the topics that members read.
func (svc *OffsetService) Delete(ctx context.Context, shown *ResetPlan, topics map[string][]int32) error {
	now, err := svc.PlanDelete(ctx, shown.Group, topics)
	if err != nil {
		return err
	}
	same := func(a, b OffsetChange) bool { return a.TopicPartition == b.TopicPartition && a.Current == b.Current }
	if !slices.EqualFunc(now.Changes, shown.Changes, same) {
		return fail(ErrConflict, "nothing was changed: group %q has committed since the plan was made; plan it again", now.Group)
	}
	set := newOffsets(now.Changes).TopicsSet()
	switch err := svc.deleteOffsets(ctx, now, set); {
	case errors.Is(err, kerr.NonEmptyGroup):
		return errActive(now.Group)
	case errors.Is(err, kerr.GroupSubscribedToTopic):
		return fail(ErrConflict, "group %q keeps its offsets in the topics that its members read; any other offsets "+
			"in the plan were deleted; stop the members to delete the rest", now.Group)
	case err != nil:
		return fmt.Errorf("cannot delete all these offsets of group %q: %w", now.Group, err)
	}
	return nil
}

func (svc *OffsetService) deleteOffsets(ctx context.Context, plan *ResetPlan, set kadm.TopicsSet) error {
	if plan.Type == "share" {
		results, err := svc.client.adm.DeleteShareGroupOffsets(ctx, plan.Group, set.Topics()...)
		results.EachError(func(_ string, failure error) { err = cmp.Or(err, failure) })
		return err
	}
	results, err := svc.client.adm.DeleteOffsets(ctx, plan.Group, set)
	results.EachError(func(_ string, _ int32, failure error) { err = cmp.Or(err, failure) })
	return err
}
