package table

import (
	"slices"
	"sort"
	"time"
)

// semaphore lets a number of tasks run at a time. The one that has waited longest is next.
type semaphore struct {
	free    int
	waiting []*waiter
}

type waiter struct {
	since time.Duration
	start func()
}

// acquire calls start once a slot is free; the caller must then call release exactly once. Waiters are ordered by since.
// withdraw cancels a request that is still waiting.
func (s *semaphore) acquire(since time.Duration, start func()) (withdraw func()) {
	w := &waiter{since, start}
	if s.free > 0 {
		s.free--
		start()
	} else {
		s.waiting = slices.Insert(s.waiting, sort.Search(len(s.waiting), func(i int) bool { return s.waiting[i].since > since }), w)
	}
	return func() { s.waiting = slices.DeleteFunc(s.waiting, func(other *waiter) bool { return other == w }) }
}

func (s *semaphore) release() {
	if len(s.waiting) == 0 {
		s.free++
		return
	}
	next := s.waiting[0]
	s.waiting = slices.Delete(s.waiting, 0, 1)
	next.start()
}
