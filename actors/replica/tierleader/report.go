package tierleader

import (
	"errors"
	"fmt"
	"strings"

	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/tiering/loss"
	"chronik/wal/remote"
)

// reportedFailures is the number of consecutive failed tasks after which a store outage counts as persistent.
const reportedFailures = 3

// reporter owns the health conditions of a tiered partition.
type reporter struct {
	conditions *health.Conditions
	name       string
	failures   int // consecutive failed tasks
}

// report raises the condition of a task that has failed.
func (t *reporter) report(p *Plan, task *message.TierTask, err error) {
	problem, advice := objectstore.SplitAdvice(err, "check the object store and this node's log; the leader keeps trying")
	c := health.Condition{Subject: t.name, Problem: t.name + " keeps its segments on disk: " + problem, Advice: advice}
	lost := func(o *remote.Object) health.Condition {
		return c.Advise("%s", loss.Of(p.Image.ByGroup[task.Dir.Group], p.Tier, p.Start, o).Advice())
	}
	t.failures++
	switch {
	case errors.Is(err, objectstore.ErrUnavailable) && t.failures < reportedFailures:
	case task.Adopting:
		t.reportHeld(p, task, problem, remedy.Advice{Text: advice})
	case task.Inherit != nil && loss.Is(err):
		c.Problem = t.name + " cannot copy its tiered history: " + problem
		t.conditions.Raise(health.ObjectUnreadable, lost(task.Inherit))
	case task.Inherit != nil, errors.Is(err, objectstore.ErrFenced): // reported by other health conditions
	case task.Verify != nil && errors.Is(err, remote.ErrNoSegment):
		t.conditions.Raise(health.ObjectUnreadable, lost(task.Verify))
	case task.Verify != nil && !objectstore.Retriable(err): // the local segment may be intact, or be repaired yet
		t.conditions.Raise(health.ObjectUnreadable, c.Advise("%s, or %s", remedy.PutObjectBack.With(task.Verify.Name()), advice))
	default:
		t.conditions.Raise(health.UploadFailing, c)
	}
}

// reportHeld raises the health condition for a blocked adoption.
func (t *reporter) reportHeld(p *Plan, task *message.TierTask, problem string, advice remedy.Advice) {
	topic := strings.TrimSuffix(t.name, fmt.Sprint("-", task.Dir.Partition))
	giveUp := remedy.StopUploads.Losing(
		fmt.Sprintf("the records of %s from offset %d on, whose objects are kept", t.name, max(p.End, p.Tier.Value().End)), topic)
	if !p.maySkip() {
		giveUp = remedy.DisableTiering.Losing(fmt.Sprintf("the records that only the object store has, in all partitions "+
			"of the topic; in %s, those before offset %d and from %d on", t.name, max(p.LocalStart, p.Tier.Value().LocalStart), p.End), topic)
	}
	t.failures = max(t.failures, 1)
	c := health.Condition{Subject: t.name,
		Problem: t.name + " refuses writes until it has adopted its records from the object store: " + problem}
	t.conditions.Raise(health.ObjectUnreadable, c.Advise("%s; to go on without them, run %s", advice, giveUp))
}

// clear ends the partition's conditions.
func (t *reporter) clear() {
	if t.failures > 0 {
		t.failures = 0
		t.conditions.Clear(health.UploadFailing, t.name)
		t.conditions.Clear(health.ObjectUnreadable, t.name)
	}
}
