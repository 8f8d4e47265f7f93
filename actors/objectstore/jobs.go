package objectstore

import (
	"context"
	"errors"
	"sync"
	"time"
)

// Lane is a class of jobs with its own queue and concurrency limit. Lanes never wait for each other.
type Lane int

// The lanes.
const (
	Upload   Lane = iota // of tiered data
	Download             // for readers
	Backup               // taking, verifying and restoring restore points
	Control              // small objects, listings and deletions
	Table                // writing and maintaining Iceberg tables
	Owner                // the check of the prefix's owner
	Transit              // appends on their way to followers
	lanes
)

// Width returns how many jobs of the lane run at a time.
func (l Lane) Width() int {
	return [lanes]int{Upload: 16, Download: 16, Backup: 4, Control: 4, Table: 32, Owner: 1, Transit: 128}[l]
}

// MaxWaiting is how many jobs of a lane may wait for their turn.
const MaxWaiting = 4096

var (
	errBusy   = errors.New("too many requests are waiting")
	errClosed = errors.New("the node is stopping")
)

// Executor runs jobs: on goroutines, or as part of a simulation.
type Executor interface {
	// Start calls job later, with ctx or a context derived from it.
	Start(ctx context.Context, job func(context.Context))
	// Sleep suspends the job to which ctx belongs. It may return early if ctx ends.
	Sleep(ctx context.Context, d time.Duration)
}

// Goroutines is the Executor of production.
type Goroutines struct{}

// Start implements Executor.
func (Goroutines) Start(ctx context.Context, job func(context.Context)) { go job(ctx) }

// Sleep implements Executor.
func (Goroutines) Sleep(ctx context.Context, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}

// Jobs runs blocking functions for actors. It is safe for concurrent use.
type Jobs struct {
	executor Executor
	ctx      context.Context
	stop     context.CancelCauseFunc

	mu      sync.Mutex
	idle    sync.Cond // signaled when a job ends
	running [lanes]int
	waiting [lanes][]func()

	forks                int // running forks
	forkBytes, forkLimit int64
}

func newJobs(ctx context.Context, executor Executor) *Jobs {
	j := &Jobs{executor: executor, forkLimit: defaultForkMemory}
	j.ctx, j.stop = context.WithCancelCause(context.WithValue(ctx, jobsKey{}, j))
	j.idle.L = &j.mu
	return j
}

// Go runs job once, in its turn, and returns at once. After cancel, and if too many jobs wait, job runs all the
// same, but its requests fail with ErrUnavailable. So a job always gets to send its result.
func (j *Jobs) Go(lane Lane, job func(ctx context.Context)) (cancel func()) {
	ctx, stop := context.WithCancelCause(j.ctx)
	start := func() {
		j.executor.Start(ctx, func(ctx context.Context) {
			job(ctx)
			stop(nil)
			j.finished(lane)
		})
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	switch {
	case j.running[lane] < lane.Width():
		j.running[lane]++
		start()
	case len(j.waiting[lane]) < MaxWaiting:
		j.waiting[lane] = append(j.waiting[lane], start)
	default:
		stop(errBusy)
		j.executor.Start(ctx, job)
	}
	return func() { stop(nil) }
}

func (j *Jobs) finished(lane Lane) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if queue := j.waiting[lane]; len(queue) > 0 {
		queue[0]()
		queue[0], j.waiting[lane] = nil, queue[1:]
		return
	}
	j.running[lane]--
	j.idle.Broadcast()
}

// Sleep suspends a job, for a rate limit or before a retry. It fails if the job was canceled.
func (j *Jobs) Sleep(ctx context.Context, d time.Duration) error {
	if d > 0 && ctx.Err() == nil {
		j.executor.Sleep(ctx, d)
	}
	return Interrupted(ctx)
}

// Close cancels all jobs and waits for them to end. A simulation does not call it.
func (j *Jobs) Close() {
	j.stop(errClosed)
	j.mu.Lock()
	defer j.mu.Unlock()
	for j.running != [lanes]int{} || j.forks > 0 {
		j.idle.Wait()
	}
}
