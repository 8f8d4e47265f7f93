package tierleader

import (
	"errors"
	"fmt"

	"chronik/actors/health"
	"chronik/actors/message"
	"chronik/actors/objectstore"
)

// reportedFailures is after how many failed tasks in a row an outage of the store counts as lasting.
const reportedFailures = 3

// reporter owns the health conditions of a tiered partition.
type reporter struct {
	conditions *health.Conditions
	name       string
	failures   int // of tasks, in a row
}

// report raises the condition of a task that has failed.
func (t *reporter) report(p *Plan, task *message.TierTask, err error) {
	name, kind := t.name, health.UploadFailing
	problem, advice := objectstore.SplitAdvice(err, "check the object store and this node's log; the leader keeps trying")
	t.failures++
	switch {
	case errors.Is(err, objectstore.ErrUnavailable) && t.failures < reportedFailures:
		return
	case task.Adopting:
		t.reportHeld(p, problem, advice)
		return
	case task.Inherit != nil, errors.Is(err, objectstore.ErrFenced): // they have findings of their own
		return
	case task.Verify != nil && !objectstore.Retriable(err):
		kind = health.ObjectUnreadable
		advice = fmt.Sprintf("put the object back from an older version or a copy of the bucket, or give up the "+
			"records before offset %d with `topic trim`", task.Verify.Next)
	}
	t.conditions.Raise(kind,
		health.Condition{Subject: name, Problem: name + " keeps its segments on disk: " + problem, Advice: advice})
}

// reportHeld raises the condition of an adoption that cannot go on.
func (t *reporter) reportHeld(p *Plan, problem, advice string) {
	name := t.name
	remedy := "set remote.log.copy.disable=true on the topic and remove its local retention"
	if !p.maySkip() {
		remedy = "set remote.storage.enable=false and remote.log.delete.on.disable=true on the topic, which deletes " +
			"the records that only the object store has, in all its partitions"
	}
	t.failures = max(t.failures, 1)
	t.conditions.Raise(health.ObjectUnreadable, health.Condition{Subject: name,
		Problem: name + " refuses writes until it has adopted its records from the object store: " + problem,
		Advice:  advice + "; to go on without them, " + remedy})
}

// clear ends the partition's conditions.
func (t *reporter) clear() {
	if t.failures > 0 {
		t.failures = 0
		t.conditions.Clear(health.UploadFailing, t.name)
		t.conditions.Clear(health.ObjectUnreadable, t.name)
	}
}
