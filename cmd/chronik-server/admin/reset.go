package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// ResetPlan is a change of a group's offsets.
type ResetPlan struct {
	Group string `json:"group"`
	Type  string `json:"type"`
	// Exists is false if applying the plan creates the group.
	Exists bool `json:"exists"`
	// Members must be 0 when the plan is applied.
	Members int            `json:"members"`
	Changes []OffsetChange `json:"changes"`
	// Skipped has the partitions that the request covers, but whose offsets stay.
	Skipped []SkippedPartition `json:"skipped,omitempty"`
	Notes   []string           `json:"notes,omitempty"`
	// Applying a plan that moves an offset sets either Undoable, or NoUndo to the reason.
	Undoable bool   `json:"undoable,omitempty"`
	NoUndo   string `json:"no_undo,omitempty"`
}

// SkippedPartition is a partition that a reset leaves out.
type SkippedPartition struct {
	TopicPartition
	Reason string `json:"reason"`
}

// Lines returns the plan's notes and skipped partitions as text.
func (p *ResetPlan) Lines() []string {
	lines := slices.Clone(p.Notes)
	for _, x := range p.Skipped {
		lines = append(lines, fmt.Sprintf("skipping %s: %s", x.TopicPartition, x.Reason))
	}
	return lines
}

// PlanReset plans to move a group's offsets. topics lists the partitions of each topic, or none for all of them. If
// topics is empty, the plan covers all partitions of the topics in which the group has offsets.
func (svc *OffsetService) PlanReset(ctx context.Context, name string, topics map[string][]int32,
	to Position) (*ResetPlan, error) {
	plan := &ResetPlan{Group: name, Type: "classic"}
	var current map[TopicPartition]committed
	switch g, err := svc.client.Groups.Find(ctx, name); {
	case errors.Is(err, ErrNotFound) && len(topics) > 0:
	case err != nil:
		return nil, err
	default:
		members, err := svc.client.Groups.members(ctx, g)
		if err != nil {
			return nil, err
		}
		if current, err = svc.committed(ctx, g); err != nil {
			return nil, err
		}
		plan.Type = g.Type
		plan.Exists = true
		plan.Members = len(members)
	}
	if len(topics) == 0 {
		topics = map[string][]int32{}
		for p := range current {
			topics[p.Topic] = nil
		}
	}
	var set kadm.TopicsSet
	for topic, only := range topics {
		t, err := svc.client.topic(ctx, topic)
		if err != nil {
			return nil, err
		}
		parts, err := selectPartitions(t, only)
		if err != nil {
			return nil, err
		}
		for _, p := range parts {
			set.Add(topic, p.Partition)
		}
	}
	if len(set) == 0 {
		return nil, fail(ErrConflict, "group %q has no offsets; name the topics to reset", name)
	}
	parts := partitionsOf(set)
	if err := svc.awaitLeaders(ctx, set); err != nil {
		return nil, err
	}
	spans, err := svc.client.Records.locate(ctx, parts, to, readUncommitted)
	if err != nil {
		return nil, err
	}
	for _, p := range parts {
		change := OffsetChange{p, -1, spans[p].at, spans[p].end}
		if o, ok := current[p]; ok {
			change.Current = o.offset
		}
		plan.Changes = append(plan.Changes, change)
	}
	return plan, nil
}

// awaitLeaders waits for elections and restarts until ctx ends, and then names a partition that has no leader.
func (svc *OffsetService) awaitLeaders(ctx context.Context, set kadm.TopicsSet) error {
	var offline error
	return retry(ctx, func() error {
		m, err := svc.client.Metadata(ctx, set.Topics()...)
		if err != nil {
			return offline // ctx may end during a request; other failures recur when the offsets are listed
		}
		for _, p := range partitionsOf(set) {
			if d, ok := m.Topics[p.Topic].Partitions[p.Partition]; ok && d.Leader < 0 {
				offline = explain(kerr.LeaderNotAvailable,
					fmt.Sprintf("partition %s is offline; start its nodes, or reset only other partitions", p))
				return offline
			}
		}
		return nil
	})
}

// Check returns an error if the group had members when the plan was made.
func (p *ResetPlan) Check() error {
	if p.Members > 0 {
		return errActive(p.Group)
	}
	return nil
}

// Reset records the current offsets for PlanUndo, and applies a plan. The coordinator rejects it if the group has members.
func (svc *OffsetService) Reset(ctx context.Context, plan *ResetPlan) error {
	svc.offerUndo(ctx, plan, plan.Changes)
	return svc.commit(ctx, plan)
}

func (svc *OffsetService) commit(ctx context.Context, plan *ResetPlan) error {
	err := retry(ctx, func() error {
		if plan.Type == "share" {
			results, err := svc.client.adm.AlterShareGroupOffsets(ctx, plan.Group, newOffsets(plan.Changes))
			return cmp.Or(err, results.Error())
		}
		results, err := svc.client.adm.CommitOffsets(ctx, plan.Group, newOffsets(plan.Changes))
		return cmp.Or(err, results.Error())
	})
	switch {
	case rebalanced(err) || errors.Is(err, kerr.NonEmptyGroup):
		return errActive(plan.Group)
	case err != nil:
		return fmt.Errorf("cannot reset the offsets of group %q: %w", plan.Group, err)
	}
	return nil
}

// ApplyReset commits exactly the new offsets of a plan that was shown earlier, and returns it with the present end
// offsets. It fails with ErrConflict, and changes nothing, if the group has committed since or an offset is gone.
func (svc *OffsetService) ApplyReset(ctx context.Context, group string, shown []OffsetChange) (*ResetPlan, error) {
	topics, wanted := map[string][]int32{}, map[TopicPartition]OffsetChange{}
	for _, x := range shown {
		topics[x.Topic], wanted[x.TopicPartition] = append(topics[x.Topic], x.Partition), x
	}
	if len(shown) == 0 || len(wanted) != len(shown) {
		return nil, fail(ErrInvalid, "the plan is empty or repeats a partition; pass its changes as they were shown")
	}
	plan, err := svc.PlanReset(ctx, group, topics, Start())
	if err != nil {
		return nil, err
	}
	if err := plan.Check(); err != nil {
		return nil, err
	}
	for i, now := range plan.Changes {
		x, start := wanted[now.TopicPartition], now.New
		switch {
		case now.Current != x.Current && now.Current != x.New: // the latter is a retry
			return nil, fail(ErrConflict, "nothing was changed: the offset of group %q in %s has moved from %d to %d "+
				"since the plan was made; plan the reset again", group, x.TopicPartition, x.Current, now.Current)
		case x.New < start || x.New > now.EndOffset:
			return nil, fail(ErrConflict, "nothing was changed: offset %d is outside %s, which now has %d to %d; "+
				"plan the reset again", x.New, x.TopicPartition, start, now.EndOffset)
		}
		plan.Changes[i].New = x.New
	}
	svc.offerUndo(ctx, plan, shown) // an earlier attempt may have moved some offsets
	return plan, svc.commit(ctx, plan)
}
