package process

import (
	"cmp"
	"math"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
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
	expect(40*mb, 2*mb, 1600, false)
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
	replicas += manyReplicas
	expect(200*mb, 256*mb, manyPercent, false)
}

// TestCostlyCollectionsGetRoom: a broker that allocates little gets room only under a lasting load, and only if its
// collections are expensive.
func TestCostlyCollectionsGetRoom(t *testing.T) {
	const mb, live = 1 << 20, 32 << 20
	for _, load := range []struct {
		name      string
		cost      float64
		perSecond uint64
		seconds   int
		writing   bool
		percent   int // the last that is set
	}{
		{"cheap collections", 0.005, 4 * mb, 120, true, calmPercent},
		{"slow partitions", 0.06, 4 * mb, 120, true, 149},
		{"very slow partitions", 0.2, mb, 120, true, 124},
		{"at most the headroom", 1, 4 * mb, 120, true, 200},
		{"a few records", 0.06, 64 << 10, 120, true, calmPercent},
		{"one scrape of the metrics", 1, 6 * mb, 2, true, calmPercent},
		{"frequent scrapes of an idle node", 0.2, 4 * mb, 120, false, calmPercent},
	} {
		c, gogc := collections{cost: load.cost, writing: load.writing, memory: 1 << 30}, calmPercent
		run := func(perSecond uint64, seconds int) {
			for range seconds {
				percent, _ := c.look(c.allocated+perSecond, live, 0)
				gogc = cmp.Or(percent, gogc)
			}
		}
		run(load.perSecond, load.seconds)
		if gogc != load.percent {
			t.Errorf("%s: GOGC is %d, want %d", load.name, gogc, load.percent)
		}
		run(0, calmAfter)
		if gogc != calmPercent {
			t.Errorf("%s: GOGC is %d after the load", load.name, gogc)
		}
	}
}

// TestScrapedCrowdedNodeCalmsDown: scrapes must neither keep the memory from being returned, nor have it returned again
// and again, which takes two collections each time.
func TestScrapedCrowdedNodeCalmsDown(t *testing.T) {
	const replicas, live, scrape = 50_000, 200 << 20, 20 << 20
	for _, every := range []int{2, 5, 15} {
		c, forced := collections{replicas: replicas, cost: 0.3, memory: 8 << 30}, 0
		for second := range 120 {
			allocated := c.allocated
			if second%every == 0 {
				allocated += scrape
			}
			if _, giveBack := c.look(allocated, live, replicas); giveBack {
				forced++
			}
		}
		if forced != 2 {
			t.Errorf("%d forced collections with a scrape every %d s, want 2", forced, every)
		}
	}
}

func TestPulsedWriterIsBusy(t *testing.T) {
	c := collections{memory: 8 << 30, writing: true}
	for second := range 60 {
		pulse := uint64(second%3) * 20 << 20 // two seconds of three
		if _, giveBack := c.look(c.allocated+pulse, 200<<20, 0); giveBack {
			t.Fatalf("forced a collection in second %d", second)
		}
	}
}

func TestRoomFitsSmallBudget(t *testing.T) {
	c := collections{cost: 1, writing: true, memory: 128 << 20}
	for range 60 {
		c.look(c.allocated+4<<20, leastLive, 0)
	}
	if c.room != 8<<20 {
		t.Errorf("%d MiB of room with 128 MiB of memory", c.room>>20)
	}
}

func TestUnevenLoadKeepsItsRoom(t *testing.T) {
	c := collections{cost: 0.005}
	for second := range uint64(60) {
		perSecond := busyFrom + 1<<20 - second%2*(2<<20)
		if percent, _ := c.look(c.allocated+perSecond, leastLive, 0); percent != 0 && percent != 1600 {
			t.Fatalf("GOGC is %d in second %d", percent, second)
		}
	}
}

// TestSteadyHeadroom: a busy broker may allocate the same between two collections, whenever they happen between two
// flushes of a partition.
func TestSteadyHeadroom(t *testing.T) {
	for live := uint64(4 << 20); live <= 32<<20; live += 1 << 20 {
		if room := live * uint64(busyPercent(headroom, live)) / 100; room < headroom*99/100 || room > headroom {
			t.Errorf("%d MiB live: %d MiB until the next collection", live>>20, room>>20)
		}
	}
}

// TestHeadroomFollowsCollections: if the live heap of a busy broker grows between two ticks, the next collection
// lowers GOGC.
func TestHeadroomFollowsCollections(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(calmPercent))
	collectUntil := func(what string, holds func(percent uint64) bool) {
		t.Helper()
		gogc := []metrics.Sample{{Name: "/gc/gogc:percent"}}
		for began := time.Now(); ; runtime.GC() {
			if metrics.Read(gogc); holds(gogc[0].Value.Uint64()) {
				return
			}
			if time.Since(began) > 30*time.Second {
				t.Fatalf("GOGC is %d with %s", gogc[0].Value.Uint64(), what)
			}
		}
	}
	ticks, last := make(chan time.Time), make(chan bool, 1)
	go spaceCollections(ticks, func() Load {
		if <-last {
			runtime.Goexit() // it has no other end
		}
		return Load{}
	})
	tick := func(isLast bool) { last <- isLast; ticks <- time.Time{} }
	defer tick(true)

	small := make([]byte, busyFrom)
	tick(false)
	collectUntil("a small heap", func(percent uint64) bool { return percent > 100 })
	large := make([]byte, 2*headroom)
	collectUntil("a large heap", func(percent uint64) bool { return percent == uint64(busyPercent(headroom, 2*headroom)) })
	runtime.KeepAlive(small)
	runtime.KeepAlive(large)
}

func TestFlushBytes(t *testing.T) {
	for limit, want := range map[int64]int64{math.MaxInt64: 16 << 20, 256 << 20: 4 << 20, 10 << 20: 1 << 20} {
		if got := FlushBytes(limit); got != want {
			t.Errorf("a limit of %d: %d", limit, got)
		}
	}
}

func TestIdleCrowdedNodeCollectsByGrowth(t *testing.T) {
	const live, replicas = 32 << 20, 2 * manyReplicas
	c := collections{replicas: replicas, calm: calmAfter + 1}
	gogc := calmPercent
	for _, load := range []struct {
		perSecond    uint64
		gogc, forced int
	}{{16 << 10, -1, 2}, {2 << 20, calmPercent, 1}, {0, -1, 0}, {busyFrom, 200, 0}} {
		forced := 0
		for range 600 {
			percent, collects := c.look(c.allocated+load.perSecond, live, replicas)
			if percent != 0 {
				gogc = percent
			}
			if collects {
				forced++
			}
		}
		if gogc != load.gogc || forced != load.forced {
			t.Errorf("%+v: GOGC %d after %d forced collections", load, gogc, forced)
		}
	}
}

func TestSteadyLoadDoesNotStopTheWorld(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(calmPercent))
	gogc, changes := gcPercent(calmPercent), 0
	for _, mib := range []uint64{55, 56, 55, 61, 52, 55} {
		if gogc.set(busyPercent(headroom, mib<<20)) {
			changes++
		}
	}
	if changes != 1 || !gogc.set(-1) || gogc.set(-1) || !gogc.set(calmPercent) {
		t.Errorf("%d changes under a steady load; GOGC is %d", changes, gogc)
	}
}

func TestBusyRoomFollowsCost(t *testing.T) {
	for _, c := range []struct {
		cost         float64
		memory, want uint64
	}{{0.01, 16 << 30, headroom}, {1, 16 << 30, maxHeadroom}, {1, 2 << 30, 128 << 20}, {1, 1 << 30, headroom}} {
		state := collections{cost: c.cost, memory: c.memory, rate: busyFrom, writing: true, costly: steadyAfter}
		if got := state.neededRoom(1<<30, 100<<20); got != c.want {
			t.Errorf("%+v: the room is %d", c, got)
		}
	}
}
