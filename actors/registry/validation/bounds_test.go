package validation

import (
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/cluster"
	"chronik/actors/env"
	"chronik/actors/node/budget"
	"chronik/actors/node/health"
	"chronik/actors/node/recent"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/schemaapi"
)

func TestViolationsAreBounded(t *testing.T) {
	v := newViolations(&health.Conditions{}, slog.New(slog.DiscardHandler), time.Time{})
	for topic := range byte(20) {
		for client := range 150 {
			for _, id := range []string{"steady", fmt.Sprint(client)} {
				v.add(&Batch{TopicID: kafka.TopicID{topic}}, Producer{ClientID: id}, tally{schemaapi.NoSchemaID, 1, ""}, time.Time{}, 0)
			}
		}
	}
	first, last := v.of(kafka.TopicID{0}), v.of(kafka.TopicID{19})
	if v.rows.Len() != recent.MaxRows || first.Unlisted != 300 || last.Unlisted != 51 || last.Violations[recent.MaxTopicRows-2].Records != 150 {
		t.Errorf("%d rows; unlisted: %d and %d", v.rows.Len(), first.Unlisted, last.Unlisted)
	}
	v.sweep(&cluster.Image{}, 0)
	if v.rows.Len()+len(v.topics) > 0 || v.conditions.Clear(health.SchemaViolations, "") {
		t.Error("deleted topics are remembered")
	}
}

func TestCopiesAreBounded(t *testing.T) {
	s := &Service{budget: budget.Budget{Bytes: 1 << 20}}
	report := func() *Check { return s.Report("", Producer{}, Batch{Raw: make([]byte, s.budget.ValidationCopies())}) }
	first, second := report(), report()
	first.Free()
	if first.skipped || !second.skipped || report().skipped {
		t.Error("only the second batch must be skipped")
	}
}

func TestPrincipalsTakeTurns(t *testing.T) {
	v, got := &validator{workers: 2, running: map[*job]*actor.PID{}}, ""
	for _, name := range "aaarrwwb" {
		j := &job{Check: &Check{Producer: Producer{Principal: string(name)}, Batches: []Batch{{}}}, memoryHeavy: name == 'w'}
		j.Batches[0].ReportOnly = name == 'r'
		v.queue.push(j)
	}
	for j := v.queue.Pop(v.mayStart); j != nil; j = v.queue.Pop(v.mayStart) {
		v.running[j], got = nil, got+j.Principal
	}
	if got != "arwbaa" {
		t.Errorf("started %s", got)
	}
}

// tickingClock advances by a millisecond whenever it is read.
type tickingClock struct {
	env.Clock
	now time.Duration
}

func (c *tickingClock) Monotonic() time.Duration {
	c.now += time.Millisecond
	return c.now
}

func TestWorkersChargeTheirTime(t *testing.T) {
	clock, charged := &tickingClock{}, time.Duration(0)
	b := Batch{Rules: Rules{"t", payloads}, Raw: batch.Build(batch.Params{}, []batch.Record{byID(1, "\x01")}), Count: 1}
	check := &Check{Producer: Producer{Charge: func(d time.Duration) { charged += d }}, Batches: []Batch{b}}
	j := newJob(check, newRegistry(t).get, time.Minute)
	worker{&env.Env{Clock: clock}}.run(j)
	if want := clock.now - time.Millisecond; !j.done() || charged != want {
		t.Errorf("charged %v, want %v; done: %v", charged, want, j.done())
	}
}
