package actors

import "sync/atomic"

// warmDispatcher runs each activation of an actor on a separate goroutine, but keeps a few idle goroutines for reuse. The
// log's actors have thousands a second, and a new goroutine would grow its stack for each.
type warmDispatcher struct {
	work    chan func()
	closed  chan struct{}
	waiting atomic.Int32
}

func newWarmDispatcher() *warmDispatcher {
	return &warmDispatcher{work: make(chan func()), closed: make(chan struct{})}
}

// close makes goroutines exit instead of waiting for reuse.
func (d *warmDispatcher) close() { close(d.closed) }

// keptGoroutines is enough for the WAL writer, its rounds, and a few segment readers.
const keptGoroutines = 12

// Schedule implements actor.Dispatcher.
func (d *warmDispatcher) Schedule(f func()) {
	select {
	case d.work <- f:
	default:
		go d.serve(f)
	}
}

func (d *warmDispatcher) serve(f func()) {
	defer d.waiting.Add(-1)
	f()
	for d.waiting.Add(1) <= keptGoroutines {
		select {
		case f = <-d.work:
		case <-d.closed:
			return
		}
		d.waiting.Add(-1)
		f()
	}
}

// Throughput implements actor.Dispatcher.
func (*warmDispatcher) Throughput() int { return untilEmpty }
