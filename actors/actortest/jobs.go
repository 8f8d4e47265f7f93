package actortest

import (
	"context"
	"iter"
	"runtime/debug"
	"slices"
	"time"
)

// executor runs the object store jobs of one incarnation of a node as coroutines: a job runs only inside a simulation
// step, and never concurrently with an actor.
type executor struct {
	node  *Node
	life  uint64
	alive []*coroutine
}

type coroutine struct {
	next  func() (time.Duration, bool)
	stop  func()
	yield func(time.Duration) bool
}

type coroutineKey struct{}

// killed is the panic value that unwinds a job whose node has crashed.
type killed struct{}

func (e *executor) Start(ctx context.Context, job func(context.Context)) {
	if e.life != e.node.incarnation {
		return
	}
	clock{e.node}.After(0, func() {
		c := &coroutine{}
		c.next, c.stop = iter.Pull(func(yield func(time.Duration) bool) {
			defer e.unwound()
			c.yield = yield
			job(context.WithValue(ctx, coroutineKey{}, c))
		})
		e.alive = append(e.alive, c)
		e.resume(c)
	})
}

// unwound recovers a job's panic. It re-panics on a planned crash, which executor.resume handles.
func (e *executor) unwound() {
	switch r := recover().(type) {
	case nil, killed:
	case crashPoint:
		panic(r)
	default:
		e.node.world.Fail("node %d: BUG: an object store job panicked: %v\n%s", e.node.ID, r, debug.Stack())
	}
}

func (e *executor) resume(c *coroutine) {
	defer e.node.caught()
	var d time.Duration
	var suspended bool
	steps := e.node.world.scripted(func() {
		d, suspended = c.next()
		if suspended {
			clock{e.node}.After(d, func() { e.resume(c) })
		}
	})
	if len(steps) > 0 {
		e.node.replay(0, steps, func() {})
	}
	if suspended {
		return
	}
	e.alive = slices.DeleteFunc(e.alive, func(other *coroutine) bool { return other == c })
}

// Sleep suspends the calling job for d of simulated time. Outside a job, as during a node's start, it returns at once.
func (e *executor) Sleep(ctx context.Context, d time.Duration) {
	if c, ok := ctx.Value(coroutineKey{}).(*coroutine); ok && !c.yield(d) {
		panic(killed{})
	}
}

// kill ends the suspended jobs. Their deferred calls run.
func (e *executor) kill() {
	alive := e.alive
	e.alive = nil
	for _, c := range alive {
		c.stop()
	}
}
