package registry

import (
	"errors"
	"maps"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/env"
	"chronik/actors/registry/registrycall"
	"chronik/protocol/schema"
	"chronik/protocol/schemaapi"
)

const (
	// inlineBytes is how many bytes of schemas one execution of a query may parse on the shard. The rest is left to the
	// checker.
	inlineBytes = 16 << 10
	// checkTimeout ends a query's jobs before its node stops waiting.
	checkTimeout = registrycall.RequestTimeout - 2*time.Second
	// timeSlice is how long a job runs before other clients get a turn. A step is not interrupted.
	timeSlice = 50 * time.Millisecond
)

var (
	errSuspended    = errors.New("waiting for the checker")
	errUnfinished   = errors.New("the job has more steps")
	errCheckTimeout = schemaapi.Errorf(schemaapi.Timeout,
		"checking schemas took more than %v; try again, or use a level that is not transitive", checkTimeout)
)

// task is a query with the memoized results of its slow jobs. When the query needs a new job, its changes are rolled back,
// the checker runs the job, and the query restarts. This keeps the shard responsive and each query atomic.
type task struct {
	*frame
	clock    env.Clock
	deadline time.Duration
	jobs     map[string]*job // by their input
}

func (t *task) expired() bool { return t.clock.Monotonic() >= t.deadline }

// job parses or compares schemas. Its outcome stays valid as long as the rows in excerpt are unchanged in the state.
type job struct {
	task    *task
	excerpt table                   // the rows that it may read
	work    func() (outcome, error) // one step; repeated while it returns errUnfinished

	outcome outcome
	err     error
}

type outcome struct {
	printed            schema.Definition
	problems, warnings []string
	version            *row // of the excerpt
}

func (j *job) done() bool { return j.work == nil }

func (j *job) step() {
	j.err = errCheckTimeout
	if !j.task.expired() {
		j.outcome, j.err = j.work()
	}
	if !errors.Is(j.err, errUnfinished) {
		j.work = nil
	}
}

func (j *job) run() {
	for !j.done() {
		j.step()
	}
}

// offload returns the memoized outcome of work, runs it inline if it is cheap, or else suspends the query and returns
// errSuspended. input is the memoization key, and must cover everything that work reads besides the excerpt.
func (x *execution) offload(input string, excerpt table, cost int, work func() (outcome, error)) (outcome, error) {
	j := x.task.jobs[input]
	switch {
	case x.suspended != nil:
		return outcome{}, errSuspended
	case j != nil && maps.Equal(j.excerpt, excerpt):
		return j.outcome, j.err
	}
	j = &job{task: x.task, excerpt: excerpt, work: work}
	x.task.jobs[input] = j
	if x.inlined+cost > inlineBytes {
		x.suspended = j
		return outcome{}, errSuspended
	}
	x.inlined += cost
	j.run()
	return j.outcome, j.err
}

// checker runs a shard's job for a time slice, and sends it back.
type checker struct{ shard *actor.PID }

// Receive implements actor.Actor.
func (c checker) Receive(ctx actor.Context) {
	if j, ok := ctx.Message().(*job); ok {
		for end := j.task.clock.Monotonic() + timeSlice; !j.done() && j.task.clock.Monotonic() < end; {
			j.step()
		}
		ctx.Send(c.shard, j)
	}
}
