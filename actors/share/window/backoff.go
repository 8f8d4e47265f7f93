package window

import (
	"math"
	"slices"
	"time"

	"chronik/protocol/config"
)

const (
	// MaxBacklog bounds Backlog, and with it the window's memory and the size of its stored state.
	MaxBacklog = 10_000
	// recordsPerUnit keeps the number of completed records within the 32 bits in which it is stored.
	recordsPerUnit = 100_000
)

// Wait is a range of records in retry backoff. Since is when their last delivery failed.
type Wait struct {
	First, Last int64
	Since       time.Time
}

func (r *run) waits() bool { return !r.failedAt.IsZero() }

// due reports whether the records can be acquired.
func (r *run) due() bool { return r.State == Available && !r.waits() }

// retry reports whether the records are to be delivered again.
func (r *run) retry() bool { return r.State == Available && r.Deliveries > 0 }

// SetBackoff sets the retry backoff of failed records, including those already waiting.
func (w *Window) SetBackoff(b config.Backoff) { w.backoff = b }

// startWait makes records wait if they are to be delivered again. A zero time means that they have not failed.
func (w *Window) startWait(r *run, failedAt time.Time) {
	if w.backoff.On() && r.retry() {
		r.failedAt = failedAt
	}
}

func (w *Window) dueAt(r *run) time.Time { return r.failedAt.Add(w.backoff.After(r.Deliveries)) }

// EndWaits makes the records whose backoff has elapsed acquirable.
func (w *Window) EndWaits(now time.Time) {
	ended := false
	for i := range w.runs {
		if r := &w.runs[i]; r.waits() && !w.dueAt(r).After(now) {
			r.failedAt, ended = time.Time{}, true
		}
	}
	if ended {
		w.tidy()
	}
}

// NextDue returns when the next wait ends, or zero if no record waits.
func (w *Window) NextDue() (at time.Time) {
	for i := range w.runs {
		if r := &w.runs[i]; r.waits() && (at.IsZero() || w.dueAt(r).Before(at)) {
			at = w.dueAt(r)
		}
	}
	return at
}

// Waits returns the waits under way. ok is false if Resume would have nothing to do.
func (w *Window) Waits() (waits []Wait, ok bool) {
	for i := range w.runs {
		if r := &w.runs[i]; r.waits() {
			waits = append(waits, Wait{r.First, r.Last, r.failedAt})
		}
	}
	return waits, w.backoff.On() && slices.ContainsFunc(w.runs, func(r run) bool { return r.retry() })
}

// Resume restores waits, sorted by offset, in a new window. Waits are not part of the stored state.
func (w *Window) Resume(waits []Wait) {
	borders := make([]int64, 0, 2*len(waits))
	for _, x := range waits {
		borders = append(borders, x.First, x.Last+1)
	}
	w.cut(borders...) // all at once, since each cut copies the runs
	for _, x := range waits {
		w.each(x.First, x.Last, func(r *run) { w.startWait(r, x.Since) })
	}
	w.tidy()
}

// Uniform normalizes a batch to the form in which it is kept and stored. With a backoff, all completed records are alike,
// so that any number of them after a waiting record form one run. They get the highest delivery count, since that
// prevails in the store.
func (w *Window) Uniform(b Batch) Batch {
	if w.backoff.On() && b.State.terminal() {
		b.State, b.Deliveries = Archived, math.MaxInt16
	}
	return b
}

// count returns the number of records in the runs that match selects.
func (w *Window) count(match func(*run) bool) (n int64) {
	for i := range w.runs {
		if r := &w.runs[i]; match(r) {
			n += r.Last - r.First + 1
		}
	}
	return n
}

// Backlog measures what has piled up after Start: the runs, or the unfinished records, since each may become a run.
func (w *Window) Backlog() int64 {
	unfinished := w.count(func(r *run) bool { return !r.State.terminal() })
	return max(int64(len(w.runs)), unfinished, (w.End()-w.start)/recordsPerUnit)
}

// room returns how many records may be acquired, and how many of them after End. As in Kafka, locks limits the
// distance from Start to End. With a backoff, one waiting record would then stop all others, so only locked records
// count.
func (w *Window) room(locks int) (all, fresh int64) {
	if !w.backoff.On() {
		return math.MaxInt64, int64(locks) - (w.End() - w.start)
	}
	all = int64(locks) - w.count(func(r *run) bool { return r.State == Acquired })
	return all, min(all, MaxBacklog-w.Backlog())
}

// Acquirable reports whether records may be acquired: some are due, or the group may lock new ones.
func (w *Window) Acquirable(locks int) bool {
	all, fresh := w.room(locks)
	return fresh > 0 || (all > 0 && w.Next() < w.End())
}
