package validation

import (
	"runtime/debug"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/ask"
	"chronik/actors/env"
	"chronik/actors/message"
	"chronik/actors/node/metric"
	"chronik/actors/registry/registrycall"
	"chronik/protocol/batch"
	"chronik/protocol/schemaapi"
)

const (
	// maxReportLookups is the number of look-ups under way at which jobs in report mode wait. Other jobs need no such
	// bound, since a connection has only one.
	maxReportLookups = 8
	sweepEvery       = 30 * time.Second
)

var errLookupTimeout = schemaapi.Errorf(schemaapi.Timeout, "the schema registry did not answer in time")

// validator moves jobs between the queue, the workers and the registry.
type validator struct {
	node   *actors.Node
	box    *ask.Box
	cached cache
	queue  queue

	workers int // at most
	idle    []*actor.PID
	running map[*job]*actor.PID

	lookups int   // under way
	held    int64 // sum of job.held

	violations *violations
	sweeping   ask.Handle
	batches    *metrics.Counter
}

func newValidator(node *actors.Node, cached cache) *validator {
	return &validator{node: node, box: node.NewBox(), cached: cached, running: map[*job]*actor.PID{},
		workers:    min(max(node.Runtime.Threads/2, 2), node.Budget.ValidationWorkers()),
		violations: newViolations(&node.Health.Conditions, node.Env.Log, node.Env.Clock.Now()),
		batches:    node.Metrics.NewCounter("chronik_validation_queued_batches_total")}
}

// Receive implements actor.Actor.
func (v *validator) Receive(ctx actor.Context) {
	v.box.Receive(ctx)
	switch m := ctx.Message().(type) {
	case *Check:
		v.batches.Add(len(m.Batches))
		j := newJob(m, v.cached, v.node.Env.Clock.Monotonic()+checkTimeout)
		if m.skipped {
			j.abandon(tooBusy)
		}
		v.advance(ctx, j)
	case *job:
		v.idle = append(v.idle, v.running[m])
		delete(v.running, m)
		v.advance(ctx, m)
	case *Describe:
		m.Send(ctx, &DescribeReply{message.Answered{Token: m.Token}, v.violations.of(m.Topic)})
	}
	v.dispatch(ctx)
	if !v.sweeping.Pending() && len(v.violations.topics) > 0 {
		v.sweeping = v.box.After(sweepEvery, func() { v.violations.sweep(v.node.View.Image(), v.node.Env.Clock.Monotonic()) })
	}
}

// advance takes a job to its next stage.
func (v *validator) advance(ctx actor.Context, j *job) {
	switch {
	case j.done():
		v.finish(ctx, j)
	case len(j.missing) == 0:
		v.queue.push(j)
	case v.held > v.node.Budget.SchemaCache() || v.node.Env.Clock.Monotonic() >= j.deadline:
		j.stopLookups(tooBusy)
		v.queue.push(j)
	default:
		v.resolve(ctx, j)
	}
}

// resolve looks up the first schema that a job lacks.
func (v *validator) resolve(ctx actor.Context, j *job) {
	v.lookups++
	ask.For(v.box, v.node.Registry, lookupTimeout,
		func(to message.ReplyTo) *registrycall.Resolve {
			return &registrycall.Resolve{ReplyTo: to, Key: j.missing[0]}
		},
		func(r *registrycall.ResolveReply, err error) {
			if err != nil {
				r = &registrycall.ResolveReply{Err: errLookupTimeout}
			}
			v.lookups--
			v.held -= j.held
			j.resolved(r, v.node.Budget.SchemaCache())
			v.held += j.held
			v.advance(ctx, j)
		})
}

func (v *validator) dispatch(ctx actor.Context) {
	for len(v.running) < v.workers {
		j := v.queue.Pop(v.mayStart)
		if j == nil {
			return
		}
		if n := len(v.idle); n > 0 {
			v.running[j], v.idle = v.idle[n-1], v.idle[:n-1]
		} else {
			v.running[j] = ctx.Spawn(v.node.Runtime.Props(actors.KindValidationWorker, func() actor.Actor { return worker{v.node.Env} }))
		}
		ctx.Send(v.running[j], j)
	}
}

// mayStart reports whether a job of the lane may start. Only one memory-heavy job runs at a time. If there are several
// workers, report-only jobs leave one free for jobs that a producer waits for.
func (v *validator) mayStart(l lane) bool {
	reporting := 0
	for j := range v.running {
		if j.memoryHeavy && l.memoryHeavy {
			return false
		}
		if j.reportOnly() {
			reporting++
		}
	}
	return !l.reportOnly || (reporting < max(v.workers-1, 1) && v.lookups < maxReportLookups)
}

func (v *validator) finish(ctx actor.Context, j *job) {
	v.held -= j.held
	j.Free()
	clock := v.node.Env.Clock
	for i, verdict := range j.verdicts {
		for _, t := range verdict.tallies {
			b := &j.Batches[i]
			v.violations.add(b, j.Producer, t, clock.Now(), clock.Monotonic())
			name := metric.Name("chronik_validation_failed_records_total", "mode", b.Mode(), "cause", string(t.cause))
			v.node.Metrics.GetOrCreateCounter(name).Add(t.records)
		}
	}
	j.Send(ctx, &CheckReply{message.Answered{Token: j.Token}, j.verdicts})
}

// worker runs a job for a time slice, and returns it to the validator.
type worker struct{ env *env.Env }

// Receive implements actor.Actor.
func (w worker) Receive(ctx actor.Context) {
	if j, ok := ctx.Message().(*job); ok {
		w.run(j)
		ctx.Send(ctx.Parent(), j)
	}
}

func (w worker) run(j *job) {
	defer func() { // as in a connection, a client's input must not end the process
		if r := recover(); r != nil {
			w.env.Log.Error("panic in schema validation", "panic", r, "stack", string(debug.Stack()))
			j.abandon("internal error; see the node's log")
		}
	}()
	began := w.env.Clock.Monotonic()
	defer func() { j.Charge(w.env.Clock.Monotonic() - began) }()
	if began >= j.deadline {
		j.abandon(tooBusy)
	}
	var in batch.Inspection
	for !j.done() && len(j.missing) == 0 && w.env.Clock.Monotonic()-began < timeSlice {
		j.step(&in)
	}
}
