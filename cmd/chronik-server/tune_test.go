package main

import (
	"math"
	"runtime"
	"testing"
	"time"
)

// TestCollections checks that the garbage collector runs often while the heap grows and seldom while the
// broker is busy, and that a calm broker returns memory to the system twice.
func TestCollections(t *testing.T) {
	const mb = 1 << 20
	var c collections
	allocated, replicas := uint64(0), int64(1000)
	expect := func(alloc, live uint64, percent int, giveBack bool) {
		t.Helper()
		allocated += alloc
		if p, g := c.look(allocated, live, replicas); p != percent || g != giveBack {
			t.Fatalf("%d MB allocated, %d live: %d %%, %v; wanted %d %%, %v", alloc/mb, live/mb, p, g, percent, giveBack)
		}
	}
	for range growsFor { // it starts
		expect(40*mb, 30*mb, growingPercent, false)
	}
	expect(40*mb, 2*mb, 400, false)
	replicas += 100 // an ordinary topic
	expect(200*mb, 64*mb, 100, false)
	replicas += 1000
	for range growsFor {
		expect(200*mb, 256*mb, growingPercent, false)
	}
	expect(200*mb, 256*mb, 50, false)
	for range calmAfter - 1 {
		expect(mb, 256*mb, 0, false)
	}
	expect(mb, 256*mb, calmPercent, true)
	expect(mb, 200*mb, calmPercent, true)
	expect(mb, 200*mb, 0, false)
}

func TestNextCollection(t *testing.T) {
	collected := nextCollection()
	runtime.GC()
	select {
	case <-collected:
	case <-time.After(time.Minute):
		t.Fatal("a collection went unnoticed")
	}
}

func TestFlushBytes(t *testing.T) {
	for limit, want := range map[int64]int64{math.MaxInt64: 16 << 20, 256 << 20: 4 << 20, 10 << 20: 1 << 20} {
		if got := flushBytes(limit); got != want {
			t.Errorf("a limit of %d: %d", limit, got)
		}
	}
}
