package actors

import (
	"sync"
	"testing"
)

// TestWarmDispatcherNeverQueues would hang if an activation waited for a blocked one.
func TestWarmDispatcherNeverQueues(t *testing.T) {
	s := &warmDispatcher{work: make(chan func())}
	for range 10 {
		var started sync.WaitGroup
		started.Add(3 * keptGoroutines)
		for range 3 * keptGoroutines {
			s.Schedule(func() {
				started.Done()
				started.Wait()
			})
		}
		started.Wait()
	}
	s.work <- func() {} // or if no goroutine were kept
}
