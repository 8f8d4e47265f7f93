package actors

import "sync/atomic"

// standby is like own, but keeps some goroutines for later activations. The log's actors have thousands a second, and a
// new goroutine would grow its stack for each.
type standby struct {
	work    chan func()
	waiting atomic.Int32
}

// keptGoroutines is enough for the WAL writer and its rounds.
const keptGoroutines = 4

// Schedule implements actor.Dispatcher.
func (s *standby) Schedule(f func()) {
	select {
	case s.work <- f:
	default:
		go s.serve(f)
	}
}

func (s *standby) serve(f func()) {
	defer s.waiting.Add(-1)
	f()
	for s.waiting.Add(1) <= keptGoroutines {
		f = <-s.work
		s.waiting.Add(-1)
		f()
	}
}

// Throughput implements actor.Dispatcher.
func (*standby) Throughput() int { return untilEmpty }
