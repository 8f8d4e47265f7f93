package auth

import (
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/ask"
	"chronik/actors/env"
	"chronik/actors/message"
)

const (
	// A worker pauses for as long as it has worked, whenever that adds up to minPause. A job that took more than
	// maxPause has waited rather than computed.
	minPause = 10 * time.Millisecond
	maxPause = 100 * time.Millisecond
)

// Job asks a worker for one step of a login.
type Job struct {
	message.ReplyTo
	remote string
	ended  *atomic.Bool // nobody waits for the reply any more
	run    func() Outcome
}

// JobReply answers Job.
type JobReply struct {
	message.Answered
	Outcome
}

// fairQueue holds the waiting jobs. It serves the clients' hosts in turn, so that one host that floods the node delays
// the others by one job each.
type fairQueue struct {
	hosts  []string
	byHost map[string][]*Job
	size   int
}

func (q *fairQueue) push(j *Job) {
	host, _, _ := net.SplitHostPort(j.remote)
	if q.byHost == nil {
		q.byHost = map[string][]*Job{}
	}
	if len(q.byHost[host]) == 0 {
		q.hosts = append(q.hosts, host)
	}
	q.byHost[host] = append(q.byHost[host], j)
	q.size++
}

// pop returns the next job. The queue must not be empty.
func (q *fairQueue) pop() *Job {
	host := q.hosts[0]
	q.hosts = q.hosts[1:]
	q.size--
	return q.take(host)
}

func (q *fairQueue) take(host string) *Job {
	jobs := q.byHost[host]
	first := jobs[0]
	jobs[0] = nil
	if len(jobs) == 1 {
		delete(q.byHost, host)
	} else {
		q.byHost[host], q.hosts = jobs[1:], append(q.hosts, host)
	}
	return first
}

// shed removes the oldest job of the host that has the most. The queue must not be empty.
func (q *fairQueue) shed() *Job {
	most := 0
	for i, host := range q.hosts {
		if len(q.byHost[host]) > len(q.byHost[q.hosts[most]]) {
			most = i
		}
	}
	q.hosts[0], q.hosts[most] = q.hosts[most], q.hosts[0]
	return q.pop()
}

// worker is the blocking actor of one mechanism.
type worker struct {
	clock     env.Clock
	box       *ask.Box
	limit     int // of queue.size
	queue     fairQueue
	scheduled bool          // work is going to be called
	worked    time.Duration // since the last pause
}

func newWorker(clock env.Clock, limit int) *worker {
	return &worker{clock: clock, box: ask.New(clock, nil), limit: limit}
}

func (w *worker) Receive(ctx actor.Context) {
	w.box.Receive(ctx)
	if j, ok := ctx.Message().(*Job); ok {
		w.queue.push(j)
		if w.queue.size > w.limit {
			w.queue.shed().reply(ctx, Outcome{Err: errOverloaded})
		}
	}
	if w.scheduled || w.queue.size == 0 {
		return
	}
	w.scheduled = true
	if w.worked < minPause {
		w.box.Post(w.work) // behind the jobs in the mailbox, so that they get their turn
		return
	}
	w.box.After(min(w.worked, maxPause), w.work)
	w.worked = 0
}

func (w *worker) work() {
	w.scheduled = false
	j, began := w.queue.pop(), w.clock.Monotonic()
	j.reply(w.box.Context(), j.outcome())
	w.worked += w.clock.Monotonic() - began
}

func (j *Job) reply(ctx actor.Context, o Outcome) {
	j.Send(ctx, &JobReply{Answered: message.Answered{Token: j.Token}, Outcome: o})
}

// outcome runs the job. Libraries parse untrusted input, so a panic fails only this login.
func (j *Job) outcome() (o Outcome) {
	if j.ended.Load() {
		return Outcome{Err: errOverloaded}
	}
	defer func() {
		if p := recover(); p != nil {
			o = Outcome{Err: fmt.Errorf("malformed message: %v", p)}
		}
	}()
	return j.run()
}
