package actors

import (
	"runtime"
	"testing"
	"time"
)

// TestPoolStartsWithWork: work that is scheduled before the first worker runs is done, even if nothing is
// scheduled after it. A node with one processor once started and did nothing.
func TestPoolStartsWithWork(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	for range 20 {
		p, done := newPool(2, 1), make(chan struct{})
		p.Schedule(func() { close(done) })
		select {
		case <-done:
		case <-time.After(10 * time.Second):
			t.Fatal("nobody works")
		}
	}
}

// TestShorthanded: the first worker is always woken, more than for half of the CPUs only for a queue, and no
// more than there are processors.
func TestShorthanded(t *testing.T) {
	for _, c := range []struct {
		threads, running, waiting int
		want                      bool
	}{
		{1, 0, 1, true}, {1, 1, 100, false},
		{4, 0, 1, true}, {4, 1, 1, false}, {4, 1, 2, true}, {4, 3, 5, false}, {4, 3, 6, true}, {4, 4, 100, false},
		{10, 3, 1, true}, {10, 4, 7, false}, {10, 4, 8, true}, {10, 10, 100, false},
	} {
		p := &pool{threads: c.threads, running: c.running}
		for range c.waiting {
			p.work.push(nil)
		}
		if got := p.shorthanded(); got != c.want {
			t.Errorf("%d processors, %d workers run, %d actors wait: %v", c.threads, c.running, c.waiting, got)
		}
	}
}

// TestQueueThatNeverRunsEmpty: the queue of a busy node's workers may not be empty for hours. Its memory
// depends on what waits, not on what has passed through.
func TestQueueThatNeverRunsEmpty(t *testing.T) {
	const waiting = 100
	var q queue
	for i := range 100_000 {
		if q.push(i); i >= waiting && q.pop() != i-waiting {
			t.Fatalf("item %d is out of order", i-waiting)
		}
	}
	if q.len() != waiting || cap(q.items) > 5*waiting {
		t.Errorf("%d items wait in room for %d", q.len(), cap(q.items))
	}
}

// TestRush: workers linger only for a while after many actors have waited.
func TestRush(t *testing.T) {
	p := &pool{}
	work := func(actors int, now time.Duration) {
		for range actors {
			p.work.push(func() {})
		}
		for range actors {
			p.take(now)
		}
	}
	for _, c := range []struct {
		actors int
		now    time.Duration
		want   bool
	}{{rushFrom - 1, 0, false}, {rushFrom, time.Second, true}, {1, time.Second + rushFor - 1, true}, {1, time.Second + rushFor, false}} {
		if work(c.actors, c.now); p.rush() != c.want {
			t.Errorf("%d actors at %v: %v", c.actors, c.now, p.rush())
		}
	}
}

// TestNoWorkIsLeftAfterRush: what is scheduled while the only worker lingers wakes nobody, and is done all the same.
func TestNoWorkIsLeftAfterRush(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // this goroutine runs when the worker yields
	p, done := newPool(1, 1), make(chan struct{}, rushFrom)
	for round := range 200 {
		n := 1 + round%2*(rushFrom-1)
		for range n {
			p.Schedule(func() { done <- struct{}{} })
		}
		for range n {
			select {
			case <-done:
			case <-time.After(10 * time.Second):
				t.Fatalf("in round %d work is left", round)
			}
		}
	}
}
