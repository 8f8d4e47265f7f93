package objectstore

import (
	"context"
	"time"
)

// defaultForkMemory applies until SetForkMemory.
const defaultForkMemory = 128 << 20

type jobsKey struct{}

// SetForkMemory sets how many bytes all forks may hold together.
func (j *Jobs) SetForkMemory(bytes int64) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.forkLimit = bytes
}

// AsJob returns a context in which a CLI command, which has no node, can call Fork.
func AsJob(ctx context.Context) context.Context { return newJobs(ctx, Goroutines{}).ctx }

func jobsOf(ctx context.Context) *Jobs {
	j, _ := ctx.Value(jobsKey{}).(*Jobs)
	return j
}

// Forked is a function that runs concurrently with the job that started it.
type Forked struct {
	jobs   *Jobs
	bytes  int64
	cancel context.CancelFunc
	ended  context.Context
	owners int // references to the reserved bytes, held by the function and the caller; guarded by jobs.mu
}

// Fork runs f concurrently with the job to which ctx belongs, and reserves the bytes that it needs until Release. It
// returns nil if there is no job or no memory. The caller then does the work itself, so no job ever waits for memory.
func Fork(ctx context.Context, bytes int64, f func(context.Context)) *Forked {
	j := jobsOf(ctx)
	if j == nil {
		return nil
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.forkBytes+bytes > j.forkLimit {
		return nil
	}
	j.forkBytes, j.forks = j.forkBytes+bytes, j.forks+1
	ctx, cancel := context.WithCancel(ctx)
	ended, end := context.WithCancel(context.Background())
	k := &Forked{jobs: j, bytes: bytes, cancel: cancel, ended: ended, owners: 2}
	j.executor.Start(ctx, func(ctx context.Context) {
		f(ctx)
		j.mu.Lock()
		defer j.mu.Unlock()
		k.disown()
		j.forks--
		j.idle.Broadcast()
		end()
	})
	return k
}

func (k *Forked) disown() {
	k.owners--
	if k.owners == 0 {
		k.jobs.forkBytes -= k.bytes
	}
}

// Wait suspends the job to which ctx belongs until the function has returned. If ctx ends, the function is canceled.
func (k *Forked) Wait(ctx context.Context) {
	wait, wake := context.WithCancel(context.WithoutCancel(ctx))
	defer wake()
	defer context.AfterFunc(k.ended, wake)()
	// A goroutine is woken at once. A simulation's sleep cannot be cut short, so it polls.
	for waited := time.Duration(0); k.ended.Err() == nil; {
		if ctx.Err() != nil {
			k.cancel()
		}
		pause := min(2*time.Millisecond+waited/4, 100*time.Millisecond)
		k.jobs.executor.Sleep(wait, pause)
		waited += pause
	}
}

// Release cancels the function, and frees its memory once it has returned. Call it once. It does not block.
func (k *Forked) Release() {
	k.cancel()
	k.jobs.mu.Lock()
	defer k.jobs.mu.Unlock()
	k.disown()
}

// Group runs up to Width functions concurrently with its job, as fork memory allows. It belongs to that job.
type Group struct {
	Width   int
	members []member
	err     error
}

type member struct {
	*Forked
	then func() error
}

// Go forks work with bytes of memory reserved, or runs it inline if it cannot fork. After work returns, the job itself
// runs the callback then, inside Go or Wait and in submission order, unless an error has occurred. Go returns the first
// callback error so far, after which the caller should stop.
func (g *Group) Go(ctx context.Context, bytes int64, work func(context.Context), then func() error) error {
	for {
		if n := len(g.members); n > 0 && (n >= g.Width || g.members[0].ended.Err() != nil) {
			g.join(ctx)
		} else if k := Fork(ctx, bytes, work); k != nil {
			g.members = append(g.members, member{k, then})
			return g.err
		} else if n > 0 {
			g.join(ctx)
		} else {
			work(ctx)
			g.finish(then)
			return g.err
		}
	}
}

func (g *Group) join(ctx context.Context) {
	m := g.members[0]
	g.members[0], g.members = member{}, g.members[1:]
	m.Wait(ctx)
	m.Release()
	g.finish(m.then)
}

func (g *Group) finish(then func() error) {
	if g.err == nil {
		g.err = then()
	}
}

// Wait returns the first error when all work has ended. After an error, which may be the caller's own, the rest is
// canceled.
func (g *Group) Wait(ctx context.Context, err error) error {
	g.finish(func() error { return err })
	for len(g.members) > 0 {
		if g.err != nil {
			for _, m := range g.members {
				m.cancel()
			}
		}
		g.join(ctx)
	}
	return g.err
}
