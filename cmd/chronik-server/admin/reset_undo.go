package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/actors/api/admincall"
	"chronik/protocol/acl"
	"chronik/protocol/extension"
	"chronik/protocol/must"
)

// recordReset stores the current offsets of some changes in the cluster.
func (svc *OffsetService) recordReset(ctx context.Context, plan *ResetPlan, changes []OffsetChange) error {
	if !utf8.ValidString(plan.Group) { // JSON would change it
		return errors.New("the group's name is not UTF-8")
	}
	// A reset works without the metadata leader, so leave it time.
	timeout := detailTimeout
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline)/2)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	req := admincall.OffsetReset{Group: plan.Group, Share: plan.Type == "share"}
	for i, x := range changes {
		if i == 0 || changes[i-1].Topic != x.Topic {
			req.Topics = append(req.Topics, admincall.ResetTopic{Name: x.Topic})
		}
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, x.Partition)
		t.Offsets = append(t.Offsets, x.Current)
	}
	var tooLarge error
	if len(must.JSON(req)) > admincall.RecordReset.Limit {
		req.Topics = nil // an undo must not return to the offsets before an earlier reset
		tooLarge = fmt.Errorf("%d offsets are too many to record", len(changes))
	}
	_, err := onAnyNode(ctx, svc.client, admincall.RecordReset, req)
	if refusal, ok := errors.AsType[*extension.Error](err); ok && refusal.NotChronik {
		return errors.New("the cluster does not record resets")
	}
	return cmp.Or(tooLarge, err)
}

// PlanUndo plans to return to the offsets before a group's last Reset. Where the group had no offset, the new one is -1.
// The error wraps ErrNotFound if no reset is recorded.
func (svc *OffsetService) PlanUndo(ctx context.Context, group string) (*ResetPlan, error) {
	last, err := onAnyNode(ctx, svc.client, admincall.LastReset, admincall.LastResetRequest{Group: group})
	switch {
	case errors.Is(err, kerr.ResourceNotFound), err == nil && last.Group != group:
		return nil, fail(ErrNotFound, "group %q has no reset to undo; only those by chronik-server and its console are recorded", group)
	case err != nil:
		return nil, fmt.Errorf("cannot read the last reset of group %q: %w", group, err)
	}
	offsets := map[TopicPartition]int64{}
	var skipped []SkippedPartition
	for _, t := range last.Topics {
		for i, index := range t.Partitions {
			switch p := (TopicPartition{t.Name, index}); {
			case t.Deleted:
				skipped = append(skipped, SkippedPartition{p, "its topic was deleted after the reset"})
			case last.Share && t.Offsets[i] < 0:
				skipped = append(skipped, SkippedPartition{p, "it had no offset, and a share group can only delete those of a whole topic"})
			default:
				offsets[p] = t.Offsets[i]
			}
		}
	}
	if len(offsets) == 0 { // a recorded reset has at least one partition
		return nil, fail(ErrConflict, "cannot undo the last reset of group %q in any partition, such as %s: %s",
			group, skipped[0].TopicPartition, skipped[0].Reason)
	}
	plan, err := svc.PlanReset(ctx, group, byTopic(offsets), Start())
	if err != nil {
		return nil, err
	}
	if !plan.Exists || last.Share != (plan.Type == "share") {
		return nil, fail(ErrConflict, "cannot undo the last reset of group %q: the group was deleted since", group)
	}
	plan.Skipped = skipped
	plan.Notes = []string{fmt.Sprintf("the new offsets are those before the reset of %s by %s",
		time.UnixMilli(last.TimeMs).Format(time.RFC3339), last.Principal)}
	for i, x := range plan.Changes {
		if before := offsets[x.TopicPartition]; before >= 0 {
			plan.moveTo(i, before)
		} else {
			plan.Changes[i].New = -1
		}
	}
	return plan, nil
}

// ApplyUndo applies the changes that PlanUndo has returned. It fails with ErrConflict, and changes nothing, if the plan
// would be different now. An undo is a reset, and can itself be undone.
func (svc *OffsetService) ApplyUndo(ctx context.Context, group string, shown []OffsetChange) (*ResetPlan, error) {
	plan, err := svc.PlanUndo(ctx, group)
	if err != nil {
		return nil, err
	}
	if err := plan.Check(); err != nil {
		return nil, err
	}
	same := func(a, b OffsetChange) bool {
		return a.TopicPartition == b.TopicPartition && a.Current == b.Current && a.New == b.New
	}
	if !slices.EqualFunc(plan.Changes, shown, same) {
		return nil, fail(ErrConflict, "nothing was changed: group %q or its topics have changed since the plan was made; plan it again", group)
	}
	// Unlike a reset, an undo is recorded afterwards: if the commit fails, the next attempt needs the present record.
	if err := svc.commit(ctx, plan); err != nil {
		return nil, err
	}
	svc.offerUndo(ctx, plan, plan.Changes)
	// Consumers take -1 for no offset, so it may stay if the user lacks Delete on the group.
	unset := slices.DeleteFunc(slices.Clone(plan.Changes), func(x OffsetChange) bool { return x.New >= 0 })
	if len(unset) > 0 && len(svc.client.Groups.permitted(ctx, acl.Delete, Group{Name: group})) > 0 {
		_ = svc.deleteOffsets(ctx, plan, newOffsets(unset).TopicsSet())
	}
	return plan, nil
}

// offerUndo records the current offsets of some changes, and notes the outcome in the plan. A reset that moves nothing,
// such as a repeated one, leaves the earlier record.
func (svc *OffsetService) offerUndo(ctx context.Context, plan *ResetPlan, changes []OffsetChange) {
	if plan.Members > 0 || !slices.ContainsFunc(changes, func(x OffsetChange) bool { return x.New != x.Current }) {
		return
	}
	err := svc.recordReset(ctx, plan, changes)
	hadOffsets := slices.ContainsFunc(changes, func(x OffsetChange) bool { return x.Current >= 0 })
	if err == nil && plan.Type == "share" && !hadOffsets {
		err = errors.New("the share group had no offsets; delete the new ones instead")
	}
	plan.Undoable = err == nil
	if err != nil {
		plan.NoUndo = err.Error()
	}
}
