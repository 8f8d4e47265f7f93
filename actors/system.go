package actors

import (
	"fmt"
	"io"
	"log/slog"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/node/metric"
)

// How many messages an actor handles before others get their turn.
const (
	throughput = 40
	untilEmpty = 1 << 20
)

// pool runs non-blocking actors on a few workers. Handing an actor over to another processor costs more than
// handling most messages, and the sockets, the log and the segments need processors, too: on two CPUs, one
// worker instead of always four gave 15 to 20 % more throughput. So another is woken only
//
//   - while fewer than half of the CPUs have one;
//   - up to one for each processor, while actors queue up. With 100 busy partitions on two CPUs, that gives
//     a tenth more throughput. A client with a few batches for one partition leaves it at one worker;
//   - if those that run are stuck.
//
// After a rush, a worker that runs out of work lingers before it sleeps.
//
// The queue is bounded by the number of actors, since each is in it at most once.
//
// It was also tried to let a goroutine that waits for a socket or a disk run the actors that it gives work
// to, instead of waking a worker. That took 1 to 3 % less CPU time, but throughput was the same.
type pool struct {
	mu      sync.Mutex
	wake    sync.Cond
	work    queue
	threads int // GOMAXPROCS: the CPUs and DiskThreads
	idle    int
	running int
	closed  bool
	began   time.Time
	taken   time.Duration // since began: when an actor was last taken off the queue. time.Now would read two clocks
	rushed  time.Duration // since began: until when workers linger
}

const (
	// queueing is how many waiting actors for each running worker count as a queue.
	queueing = 2
	// patience is how long actors wait for busy workers before these count as stuck.
	patience = 2 * time.Millisecond
	// A rush begins when rushFrom actors wait, and lasts for rushFor after that.
	rushFrom = 16
	rushFor  = 10 * time.Millisecond
)

func newPool(workers, threads int) *pool {
	p := &pool{threads: threads, began: time.Now(), running: workers} // workers look for work before they sleep
	p.wake.L = &p.mu
	for range workers {
		go p.serve()
	}
	return p
}

func (p *pool) serve() {
	p.mu.Lock()
	for {
		for p.work.len() > 0 || p.linger() {
			f := p.take(time.Since(p.began))
			p.mu.Unlock()
			f()
			p.mu.Lock()
		}
		if p.closed {
			p.mu.Unlock()
			return
		}
		p.running--
		p.idle++
		p.wake.Wait() // Schedule adjusts idle and running when it wakes a worker
	}
}

// close makes the workers exit once the queue is empty.
func (p *pool) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
	p.wake.Broadcast()
}

// take returns the turn of the actor that has waited longest.
func (p *pool) take(now time.Duration) func() {
	if p.taken = now; p.work.len() >= rushFrom {
		p.rushed = now + rushFor
	}
	return p.work.pop().(func())
}

// rush reports whether many actors have waited lately.
func (p *pool) rush() bool { return p.taken < p.rushed }

// linger lets other goroutines and then other threads run, once, and reports whether there is work after that. It
// releases the lock meanwhile. The worker still counts as running, so that what they bring gathers for it, and does
// not wake a thread piece by piece. With 100 busy partitions on two CPUs that gives 6 % more batches of 1 KB, and
// 2 % more of 16 KB. Without a rush it does nothing: a Java producer with one partition would lose 7 %.
func (p *pool) linger() bool {
	for _, yield := range [...]func(){runtime.Gosched, yieldThread} {
		if p.work.len() > 0 || !p.rush() {
			break
		}
		p.mu.Unlock()
		yield()
		p.mu.Lock()
	}
	return p.work.len() > 0
}

// Schedule implements actor.Dispatcher.
func (p *pool) Schedule(f func()) {
	p.mu.Lock()
	if p.closed {
		p.mu.Unlock()
		go f()
		return
	}
	p.work.push(f)
	if p.idle > 0 && (p.shorthanded() || time.Since(p.began)-p.taken > patience) {
		p.idle--
		p.running++
		p.wake.Signal()
	}
	p.mu.Unlock()
}

// shorthanded reports whether another worker is worth its cost although none is stuck.
func (p *pool) shorthanded() bool {
	return p.running < (p.threads-DiskThreads)/2 || p.running < p.threads && p.work.len() >= queueing*p.running
}

// Throughput implements actor.Dispatcher.
func (p *pool) Throughput() int { return throughput }

// hub runs an actor of the pool to which all replicas send. After its turn, each of ten thousand replicas
// may have one and send it a message, so it must handle all that wait. With the throughput of the others,
// links fell seconds behind, and the elections that followed kept them there.
type hub struct{ *pool }

// Throughput implements actor.Dispatcher.
func (hub) Throughput() int { return untilEmpty }

// own runs each activation on a goroutine of its own, for actors that block.
type own struct{}

// Schedule implements actor.Dispatcher.
func (own) Schedule(f func()) { go f() }

// Throughput implements actor.Dispatcher.
func (own) Throughput() int { return untilEmpty }

// DiskThreads is how many of the threads that run Go code are meant for the writers of the log and the
// segments, which spend most of their time in system calls.
const DiskThreads = 2

var systems atomic.Int64

// NewRuntime returns the production runtime. fatal is called when an actor panics that must not, and ends
// the process.
func NewRuntime(set *metrics.Set, log *slog.Logger, fatal func(text string)) *Runtime {
	silent := actor.WithLoggerFactory(func(*actor.ActorSystem) *slog.Logger {
		return slog.New(slog.NewTextHandler(io.Discard, &slog.HandlerOptions{Level: slog.LevelError + 10}))
	})
	// A message to a stopped actor starts a goroutine that lives for this interval, also after Close. The default of a
	// second is longer than leak checks wait.
	throttle := actor.WithDeadLetterThrottleInterval(10 * time.Millisecond)
	system := actor.NewActorSystem(silent, throttle)
	shrinkRegistry(system.ProcessRegistry)
	system.ProcessRegistry.Address = fmt.Sprintf("node-%d", systems.Add(1))
	threads := runtime.GOMAXPROCS(0)
	shared := newPool(2*threads, threads)
	warm := newWarmDispatcher()
	dispatchers := [...]actor.Dispatcher{pooled: shared, poolHub: hub{shared}, dedicated: own{}, frequent: warm}
	var kinds [kindCount]kindOf
	var options [kindCount][]actor.PropsOption
	stop := actor.NewOneForOneStrategy(0, 0, func(any) actor.Directive { return actor.StopDirective })
	r := &Runtime{System: system, Threads: threads, pool: shared, warm: warm, Props: func(k Kind, produce func() actor.Actor) *actor.Props {
		return actor.PropsFromProducer(produce, options[k]...)
	}}
	for i := range kinds {
		k, of := Kind(i), &kinds[i]
		of.kind, of.watch = k, &r.Watch
		set.NewGauge(metric.Name("chronik_mailbox_depth", "kind", fmt.Sprint(k)),
			func() float64 { return float64(of.depth.Load()) })
		set.NewGauge(metric.Name("chronik_mailbox_depth_max", "kind", fmt.Sprint(k)),
			func() float64 { return float64(of.maxDepth.Load()) })
		of.dispatcher = dispatchers[kindTable[k].dispatch]
		of.failed = func(reason, message any) {
			if k == KindConnection {
				log.Error("panic in connection handler; closing connection",
					"error", reason, "message", fmt.Sprintf("%T", message), "stack", string(debug.Stack()))
				return
			}
			fatal(fmt.Sprintf("BUG: %v (in the %s actor, handling %T)\n%s", reason, k, message, debug.Stack()))
		}
		options[k] = []actor.PropsOption{actor.WithDispatcher(of.dispatcher), actor.WithSupervisor(stop), actor.WithMailbox(func() actor.Mailbox { return &mailbox{kind: of} })}
	}
	return r
}

// Close ends the worker goroutines of a runtime from NewRuntime, without waiting for them. An actor that gets a message
// later still runs, on a new goroutine. Call it at most once.
func (r *Runtime) Close() {
	r.pool.close()
	r.warm.close()
}
