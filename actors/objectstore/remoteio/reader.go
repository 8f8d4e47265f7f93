package remoteio

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/ask"
	"chronik/actors/message"
	"chronik/actors/node/loglimit"
	"chronik/wal"
)

const (
	// maxWaiters is how many requests may wait. Others are answered as if their time was up.
	maxWaiters = 100_000
	// tickEvery is how often requests that wait are checked for their deadlines and the rate limit.
	tickEvery = 50 * time.Millisecond
	// Failed downloads are logged once a second, after a burst.
	logBurst = 20
)

// Reader is the actor that serves tiered data.
type Reader struct {
	node     *actors.Node
	box      *ask.Box
	now      time.Duration // monotonic, as of the current message
	group    wal.GroupID   // of the request that is being tried
	cache    cache
	throttle throttle
	waiters  []*waiter
	ticking  ask.Handle
	turns    turns
	logs     loglimit.Limiter
	broken   unreadable

	startEnds time.Duration // end of the startup grace period for the ownership check; 0 after the first download

	memory                                                               atomic.Int64
	served, throttled, downloads, downloadBytes, hits, misses, evictions *metrics.Counter
}

// waiter is a request that cannot be answered yet.
type waiter struct {
	from     *actor.PID
	deadline time.Duration
	on       *entry // the awaited entry; nil for the rate limit, nextTurn for a turn
	// try answers the request if it can, or if last is set. Otherwise it returns what to wait for.
	try func(ctx actor.Context, last bool) (on *entry, done bool)
}

// NewReader returns the producer of the Reader of a node that has an object store.
func NewReader(node *actors.Node) func() actor.Actor {
	counter, box := node.Metrics.GetOrCreateCounter, node.NewBox()
	r := &Reader{node: node, box: box, logs: loglimit.Limiter{Burst: logBurst}, broken: unreadable{node: node, box: box},
		turns:         newTurns(),
		startEnds:     node.Env.Clock.Monotonic() + ownerCheckTime,
		served:        counter("chronik_remote_fetch_bytes_total"),
		throttled:     counter("chronik_remote_fetch_throttled_total"),
		downloads:     counter("chronik_remote_downloads_total"),
		downloadBytes: counter("chronik_remote_download_bytes_total"),
		hits:          counter("chronik_remote_cache_hits_total"),
		misses:        counter("chronik_remote_cache_misses_total"),
		evictions:     counter("chronik_remote_cache_evictions_total"),
	}
	for _, cause := range []string{"unavailable", "missing", "corrupt"} {
		counter(errorMetric(cause))
	}
	node.Metrics.GetOrCreateGauge("chronik_remote_cache_bytes", func() float64 { return float64(r.memory.Load()) })
	return func() actor.Actor { return r }
}

// Receive dispatches messages to their methods.
func (r *Reader) Receive(ctx actor.Context) {
	r.now = r.node.Env.Clock.Monotonic()
	r.cache.age(r.now)
	r.box.Receive(ctx)
	switch m := ctx.Message().(type) {
	case *message.AwaitRemote:
		r.await(ctx, m)
	case *message.ReadRemote:
		m.Send(ctx, r.read(m))
	case *message.FindRemoteTimestamp:
		r.findTimestamp(ctx, m)
	case *downloaded:
		r.finish(m)
		if m.err != nil {
			r.broken.add(m.entry)
		}
		r.retry(ctx, func(w *waiter) bool { return w.on == m.entry })
	case *message.TierDescribed:
		r.broken.described(m)
	case *actor.Stopped:
		r.box.Close()
		return
	}
	r.startDownloads(ctx)
	if len(r.waiters) > 0 && !r.ticking.Pending() {
		r.ticking = r.box.After(tickEvery, func() {
			r.retry(ctx, func(w *waiter) bool { return w.on == nil || w.on.state != loading || r.now >= w.deadline })
		})
	}
}

// wait tries a request, and keeps it for at most d if it cannot be answered.
func (r *Reader) wait(ctx actor.Context, from *actor.PID, d time.Duration, try func(actor.Context, bool) (*entry, bool)) {
	if on, done := try(ctx, d <= 0 || len(r.waiters) >= maxWaiters); !done {
		r.waiters = append(r.waiters, &waiter{from, r.now + d, on, try})
	}
}

func (r *Reader) retry(ctx actor.Context, which func(*waiter) bool) {
	r.waiters = slices.DeleteFunc(r.waiters, func(w *waiter) (done bool) {
		if which(w) {
			w.on, done = w.try(ctx, r.now >= w.deadline)
		}
		return done
	})
}

// overRate reports whether remote fetches exceed their rate limit.
func (r *Reader) overRate() bool { return r.throttle.exceeded(&r.node.Config().RemoteFetch, r.now) }

func (r *Reader) await(ctx actor.Context, m *message.AwaitRemote) {
	r.wait(ctx, m.PID, m.Wait, func(ctx actor.Context, last bool) (on *entry, done bool) {
		r.group = m.Range.Group
		out := &message.RemoteReady{Answered: message.Answered{Token: m.Token}, Throttled: r.overRate()}
		if !out.Throttled {
			on, out.Err = r.chunkAt(m.Range.Objects, m.Range.From, m.Range.To)
			out.Ready = out.Err == nil && (on == nil || on.loaded())
			if on != nil && out.Err == nil {
				r.readAhead(&m.Range, on)
			}
		}
		if out.Ready {
			out.Ready = r.admit(ctx, m.PID.GetId())
			if !out.Ready {
				on, out.Throttled = nextTurn, true
			}
		}
		if m.Wait <= 0 && out.Throttled { // a fetch asks without waiting first
			r.throttled.Inc()
		}
		done = last || out.Ready || out.Err != nil
		if done {
			m.Send(ctx, out)
		}
		return on, done
	})
}
