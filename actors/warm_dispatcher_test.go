package actors

import (
	"sync"
	"testing"
	"testing/synctest"
)

// TestWarmDispatcherNeverQueues would hang if an activation waited for a blocked one.
func TestWarmDispatcherNeverQueues(t *testing.T) {
	s := newWarmDispatcher()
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

// synctest.Test fails if a goroutine is still blocked at its end.
func TestClosedDispatchersRunWorkAndKeepNoGoroutine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &Runtime{pool: newPool(2, 1), warm: newWarmDispatcher()}
		ran := make(chan struct{}, 6)
		schedule := func() {
			r.pool.Schedule(func() { ran <- struct{}{} })
			r.warm.Schedule(func() { ran <- struct{}{} })
		}
		schedule()
		synctest.Wait() // so that Close has sleeping workers to wake
		schedule()
		r.Close()
		synctest.Wait()
		schedule()
		synctest.Wait()
		if len(ran) != cap(ran) {
			t.Errorf("%d of %d activations ran", len(ran), cap(ran))
		}
	})
}
