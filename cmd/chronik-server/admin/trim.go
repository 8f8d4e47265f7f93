package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/api/admincall"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/config"
)

// TrimRequest selects the records before a position.
type TrimRequest struct {
	Topic      string
	Partitions []int32 // empty: all
	Before     Position
	// CancelWaiting includes the records of a delayed topic that are not due yet. They are never delivered.
	CancelWaiting bool
}

// TrimPlan is what a trim would delete.
type TrimPlan struct {
	Changes []OffsetChange `json:"changes"`
	// Bytes is -1 if the cluster cannot tell.
	admincall.Amount
	// Cancelled counts the deleted records that are not due yet. Kept counts the selected records that are retained because
	// they are not due yet.
	Cancelled int64 `json:"cancelled"`
	Kept      int64 `json:"kept"`
	// Undated counts the records that a trim by time keeps because they, or records before them, have no timestamp.
	Undated int64 `json:"undated,omitempty"`
	// PastUndated has the trims by offset that would delete those records.
	PastUndated []OffsetChange `json:"-"`
}

// ErrNotDue is returned for a trim offset that would delete records that are not due yet, unless TrimRequest.CancelWaiting
// is set. It wraps ErrConflict.
var ErrNotDue = fmt.Errorf("%w: records are not due yet", ErrConflict)

// PlanTrim plans a trim. It fails if the cluster is known to refuse it.
func (svc *TopicService) PlanTrim(ctx context.Context, r TrimRequest) (*TrimPlan, error) {
	t, err := svc.userTopic(ctx, r.Topic, "trim")
	if err == nil {
		err = svc.checkUnprotected(ctx, r.Topic)
	}
	if err != nil {
		return nil, err
	}
	parts, err := selectPartitions(t, r.Partitions)
	if err != nil {
		return nil, err
	}
	// In this order, a record that becomes due in between is not taken for a waiting one.
	delayed, err := svc.locateDelayed(ctx, parts, r.Before)
	if err != nil {
		return nil, err
	}
	due, err := svc.client.Records.locate(ctx, parts, r.Before, readUncommitted)
	if err != nil {
		return nil, err
	}
	plan := &TrimPlan{}
	ends, errs := make([]int64, len(parts)), make([]error, len(parts))
	parallel(len(parts), concurrency, func(i int) { ends[i], errs[i] = svc.trimEnd(ctx, t, parts[i], r.Before, due[parts[i]]) })
	if err := cmp.Or(errs...); err != nil {
		return nil, err
	}
	for i, p := range parts {
		selected, whole := due[p], delayed[p]
		if ends[i] < selected.at {
			plan.Undated += selected.at - ends[i]
			plan.PastUndated = append(plan.PastUndated, OffsetChange{p, ends[i], selected.at, selected.end})
			selected.at, whole.at = ends[i], ends[i]
		}
		if err := plan.add(r, p, selected, whole); err != nil {
			return nil, err
		}
	}
	return plan, svc.measureTrim(ctx, r.Topic, plan)
}

// locateDelayed is locate for the partitions that have a delay, with the records that are not due yet.
func (svc *TopicService) locateDelayed(ctx context.Context, parts []TopicPartition, at Position) (map[TopicPartition]span, error) {
	var ends map[TopicPartition]kmsg.ListOffsetsResponseTopicPartition
	err := retry(ctx, func() (err error) {
		ends, err = svc.client.undelayed().Records.askOffsets(ctx, parts, latest, readUncommitted)
		return err
	})
	if err != nil {
		return nil, err
	}
	parts = slices.DeleteFunc(slices.Clone(parts), func(p TopicPartition) bool { return ends[p].Timestamp <= 0 })
	return svc.client.undelayed().Records.locate(ctx, parts, at, readUncommitted)
}

// add plans one partition. due is its span for consumers; whole includes waiting records, and is zero without a delay.
func (p *TrimPlan) add(r TrimRequest, part TopicPartition, due, whole span) error {
	x, waiting := OffsetChange{part, due.start, due.at, due.end}, max(whole.at-due.end, 0)
	switch {
	case !r.CancelWaiting:
		p.Kept += waiting
	case waiting > 0:
		p.Cancelled += waiting
		x.New, x.EndOffset = whole.at, whole.end
	default:
		x.EndOffset = max(due.end, whole.end)
	}
	if offset := r.Before.value; r.Before.kind == atOffset && offset > x.EndOffset {
		if offset <= whole.end {
			return fail(ErrNotDue, "the records of %s from offset %d on are not due yet", part, due.end)
		}
		// A typing error must not empty the partition.
		return fail(ErrConflict, "offset %d is beyond the end of %s, which is %d", offset, part, max(due.end, whole.end))
	}
	p.Changes = append(p.Changes, x)
	p.Records += x.New - x.Current
	return nil
}

// measureTrim asks the leaders how many bytes a plan deletes, and fails if they would refuse it. A plan that deletes nothing
// is never refused.
func (svc *TopicService) measureTrim(ctx context.Context, topic string, plan *TrimPlan) error {
	const partitionsPerRequest = 2000
	for changes := range slices.Chunk(moving(plan.Changes), partitionsPerRequest) {
		starts := map[int32]int64{}
		for _, x := range changes {
			starts[x.Partition] = x.New
		}
		req := admincall.PreviewRequest{Trims: map[string]map[int32]int64{topic: starts}}
		sum := svc.client.Retention.askLeaders(ctx, []admincall.PreviewRequest{req}).topics[topic]
		switch {
		case sum != nil && sum.Refused:
			return trimRefusal(topic)
		case sum == nil || !sum.complete():
			plan.Bytes = -1
			return svc.checkNotCompacted(ctx, topic)
		}
		plan.Bytes += sum.Bytes
		plan.UpTo = plan.UpTo || sum.UpTo
	}
	return nil
}

// checkNotCompacted rejects a trim of a compact-only topic. It is the fallback for brokers that cannot preview a trim.
func (svc *TopicService) checkNotCompacted(ctx context.Context, topic string) error {
	configs, _ := svc.client.Configs.ofTopicIfAllowed(ctx, topic) // trimming does not need the right to read them; the broker decides
	if config.CanonicalValue(ValuesOf(configs)["cleanup.policy"]) == "compact" {
		return trimRefusal(topic)
	}
	return nil
}

func trimRefusal(topic string) error {
	return fail(kerr.PolicyViolation, "cannot trim topic %q: its cleanup.policy does not include delete, it has %s=true, "+
		"or a cluster link has made it read-only", topic, config.DeletionProtection)
}

// moving returns the changes that delete records.
func moving(changes []OffsetChange) []OffsetChange {
	return slices.DeleteFunc(slices.Clone(changes), func(x OffsetChange) bool { return x.New <= x.Current })
}

// Trim applies the changes of a TrimPlan. After an error, some partitions may be trimmed.
func (svc *TopicService) Trim(ctx context.Context, changes []OffsetChange) error {
	changes = moving(changes)
	if len(changes) == 0 {
		return nil
	}
	results, err := svc.client.adm.DeleteRecords(ctx, newOffsets(changes))
	if err != nil {
		return fmt.Errorf("cannot trim: %w", err)
	}
	var failed []string
	for _, r := range results.Sorted() {
		if errors.Is(r.Err, kerr.PolicyViolation) {
			return trimRefusal(r.Topic)
		}
		if r.Err != nil {
			failed, err = append(failed, TopicPartition{r.Topic, r.Partition}.String()), r.Err
		}
	}
	if err == nil {
		return nil
	}
	const named = 10
	if len(failed) > named {
		failed = append(failed[:named], "and "+term.Plural(len(failed)-named, "more partition"))
	}
	return fmt.Errorf("cannot trim %s: %w", strings.Join(failed, ", "), err)
}
