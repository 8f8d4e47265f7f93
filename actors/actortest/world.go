package actortest

import (
	"container/heap"
	"fmt"
	"math/rand/v2"
	"time"
)

// World is one simulated universe. It is not safe for concurrent use.
type World struct {
	Rand  *rand.Rand
	Seed  uint64
	Now   time.Duration // since Epoch
	Steps int
	// Messages counts the actor messages among the steps.
	Messages int
	// Violation is the first broken invariant or BUG; the run ends there.
	Violation error
	// Brief leaves the contents of messages out of the hash, which saves a tenth of the run's time.
	Brief bool
	// AfterStep, if set, is called after every step.
	AfterStep func()

	runnable []*mailbox
	running  *mailbox // the actor whose message is being handled
	nested   bool     // another actor handles a message in the middle of that
	script   ioScript // of the running actor or job
	timers   timerHeap
	sequence uint64
	moved    int // the step in which time last passed, or after which RunFor had nothing left to do
	hash     uint64
	story    func(string)

	// latency, if set, returns how long a message takes to reach its actor. Later messages overtake a delayed one.
	latency func(message any) time.Duration
}

// maxStill is how many steps may follow one another while no time passes. Time passes only when no actor has
// mail, so actors that keep each other busy would make a run last for ever. In production they would use up a CPU.
const maxStill = 200_000

// Epoch is the wall time at which every simulation begins.
var Epoch = time.UnixMilli(1_700_000_000_000)

// NewWorld returns a universe in which all random choices follow from the seed.
func NewWorld(seed uint64) *World {
	return &World{Rand: rand.New(rand.NewPCG(seed, 0x5eed)), Seed: seed, hash: 14695981039346656037}
}

// Tell sets a function that gets the story of the run, line by line (chronik-sim).
func (w *World) Tell(story func(string)) { w.story = story }

func (w *World) telling(format string, args ...any) {
	if w.story != nil {
		w.story(fmt.Sprintf("%12v  ", w.Now) + fmt.Sprintf(format, args...))
	}
}

// Fail records the first violation.
func (w *World) Fail(format string, args ...any) {
	if w.Violation == nil {
		w.Violation = fmt.Errorf("seed %d, step %d, %v: "+format, append([]any{w.Seed, w.Steps, w.Now}, args...)...)
		w.telling("VIOLATION %v", w.Violation)
	}
}

// Hash returns a hash of everything that has happened so far: every message and packet, with its time and,
// unless the run is brief, its content.
func (w *World) Hash() uint64 { return w.hash }

type timer struct {
	at       time.Duration
	sequence uint64
	fire     func()
	pos      int // in the heap; -1: fired or cancelled
}

type timerHeap []*timer

func (h timerHeap) Len() int { return len(h) }
func (h timerHeap) Less(i, j int) bool {
	if h[i].at != h[j].at {
		return h[i].at < h[j].at
	}
	return h[i].sequence < h[j].sequence
}
func (h timerHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].pos, h[j].pos = i, j
}
func (h *timerHeap) Push(x any) { *h = append(*h, x.(*timer)) }
func (h *timerHeap) Pop() any {
	old := *h
	last := old[len(old)-1]
	old[len(old)-1] = nil
	*h = old[:len(old)-1]
	last.pos = -1
	return last
}

// After schedules a step d from now.
func (w *World) After(d time.Duration, fire func()) (cancel func()) {
	w.sequence++
	t := &timer{at: w.Now + max(d, 0), sequence: w.sequence, fire: fire, pos: len(w.timers)}
	heap.Push(&w.timers, t)
	return func() {
		if t.pos >= 0 { // most timers are deadlines of requests, and would make the heap deep
			heap.Remove(&w.timers, t.pos)
		}
	}
}

// Step handles one message of a random runnable actor. If no actor is runnable, it first fires the next
// timer. It returns false if nothing is left to do, or after a violation.
func (w *World) Step() bool {
	if w.Violation != nil {
		return false
	}
	if len(w.runnable) == 0 && !w.fireNext() {
		return false
	}
	if n := len(w.runnable); n > 0 {
		w.take(w.Rand.IntN(n)).step()
	}
	if w.Steps++; w.Steps-w.moved > maxStill {
		w.Fail("livelock: no time has passed in %d steps; the last messages of the story show who is busy", maxStill)
	}
	if w.AfterStep != nil {
		w.AfterStep()
	}
	return w.Violation == nil
}

// take removes an actor from the runnable ones and returns it.
func (w *World) take(i int) *mailbox {
	last := len(w.runnable) - 1
	m := w.runnable[i]
	w.runnable[i], w.runnable[last] = w.runnable[last], nil
	w.runnable = w.runnable[:last]
	return m
}

func (w *World) fireNext() bool {
	if len(w.timers) == 0 {
		return false
	}
	t := heap.Pop(&w.timers).(*timer)
	if t.at > w.Now {
		w.Now, w.moved = t.at, w.Steps
	}
	t.fire()
	return true
}

// RunFor runs until the virtual clock has advanced by d.
func (w *World) RunFor(d time.Duration) {
	end := w.Now + d
	for w.Violation == nil {
		if len(w.runnable) == 0 && (len(w.timers) == 0 || w.timers[0].at > end) {
			w.Now, w.moved = end, w.Steps
			return
		}
		w.Step()
	}
}

// RunUntil runs until the condition holds. It returns false if that takes longer than limit, in virtual
// time.
func (w *World) RunUntil(limit time.Duration, holds func() bool) bool {
	end := w.Now + limit
	for w.Violation == nil && w.Now <= end {
		if holds() {
			return true
		}
		if !w.Step() {
			break
		}
	}
	return holds()
}
