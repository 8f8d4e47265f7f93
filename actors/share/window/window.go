package window

import (
	"cmp"
	"slices"
	"time"

	"chronik/protocol/config"
	"chronik/protocol/lag"
)

// State is the state of a record. The numbers are Kafka's.
type State int8

const (
	Available    State = 0
	Acquired     State = 1
	Acknowledged State = 2
	Archiving    State = 3 // on its way to the dead-letter queue
	Archived     State = 4
)

func (s State) terminal() bool { return s == Acknowledged || s == Archived }

// Batch is a range of consecutive records in one state, as it is stored.
type Batch struct {
	First, Last int64
	State       State
	Deliveries  int16
}

// run is a Batch with what is not stored: its lock, and the acknowledgement under way.
type run struct {
	Batch
	member string
	until  time.Time
	op     uint64 // number of the acknowledgement under way; 0: none
	next   State  // the state after op

	failedAt time.Time // it is available, but waits for a retry since then; zero: it does not wait

	rejected bool // it is, or will be, archiving because a member has rejected it
	discards bool // op releases it after its last allowed delivery, without a dead letter
	unsaved  bool // it is archiving, and that is not stored yet
}

func (r *run) alike(o *run) bool {
	return r.State == o.State && r.Deliveries == o.Deliveries && r.member == o.member && r.until.Equal(o.until) && r.op == o.op && r.next == o.next &&
		r.rejected == o.rejected && r.discards == o.discards && r.unsaved == o.unsaved && r.failedAt.Equal(o.failedAt)
}

// Window is the state of a share-partition.
type Window struct {
	start int64
	runs  []run
	limit int16 // maximum number of deliveries of a record
	ops   uint64

	deadLetters bool
	backoff     config.Backoff
	discarded   lag.Discarded // since TakeDiscarded
}

// New returns a window as it was stored. limit is share.delivery.count.limit. Records between the stored
// batches are available: they were never acquired, or the last leader ended before they were acknowledged.
func New(start int64, stored []Batch, limit int16) *Window {
	w := &Window{start: start, limit: limit}
	at := start
	for _, b := range stored {
		b.First = max(b.First, at)
		if b.Last < b.First {
			continue
		}
		if b.First > at {
			w.runs = append(w.runs, run{Batch: Batch{First: at, Last: b.First - 1}})
		}
		if b.State == Acquired {
			b.State = Available
		}
		// The cause is not stored. Kafka infers it like this, too.
		w.runs = append(w.runs, run{Batch: b, rejected: b.State == Archiving && b.Deliveries < limit})
		at = b.Last + 1
	}
	w.tidy()
	return w
}

// SetLimit sets the maximum number of deliveries of a record.
func (w *Window) SetLimit(n int16) { w.limit = n }

// Start returns the offset of the first record that is not completed.
func (w *Window) Start() int64 { return w.start }

// End returns the offset after the last record that the window knows.
func (w *Window) End() int64 {
	if n := len(w.runs); n > 0 {
		return w.runs[n-1].Last + 1
	}
	return w.start
}

// Next returns the offset at which to read on: that of the first record that is due, or End.
func (w *Window) Next() int64 {
	for i := range w.runs {
		if w.runs[i].due() {
			return w.runs[i].First
		}
	}
	return w.End()
}

// Complete returns the number of completed records between Start and End.
func (w *Window) Complete() (n int32) {
	for i := range w.runs {
		if r := &w.runs[i]; r.State.terminal() {
			n += int32(r.Last - r.First + 1)
		}
	}
	return n
}

// Idle reports whether no records are acquired or archiving.
func (w *Window) Idle() bool {
	return !slices.ContainsFunc(w.runs, func(r run) bool { return r.State == Acquired || r.State == Archiving })
}

// tidy moves the start past completed records, and joins neighbours that are alike.
func (w *Window) tidy() {
	n := 0
	for n < len(w.runs) && w.runs[n].State.terminal() {
		w.start = w.runs[n].Last + 1
		n++
	}
	out := w.runs[n:n:cap(w.runs)]
	for i := n; i < len(w.runs); i++ {
		r := w.runs[i]
		r.Batch = w.Uniform(r.Batch)
		if k := len(out); k > 0 && out[k-1].alike(&r) {
			out[k-1].Last = r.Last
			continue
		}
		out = append(out, r)
	}
	w.runs = slices.Clone(out)
}

// find returns the index of the run that has an offset, or of the next one.
func (w *Window) find(offset int64) int {
	i, _ := slices.BinarySearchFunc(w.runs, offset, func(r run, to int64) int { return cmp.Compare(r.Last, to) })
	return i
}

// cut splits the runs in which the given offsets lie, so that a run begins at each of them. The offsets
// must be in order.
func (w *Window) cut(at ...int64) {
	if !slices.ContainsFunc(at, func(o int64) bool { i := w.find(o); return i < len(w.runs) && w.runs[i].First < o }) {
		return
	}
	out := make([]run, 0, len(w.runs)+len(at))
	for _, r := range w.runs {
		for ; len(at) > 0 && at[0] <= r.Last; at = at[1:] {
			if at[0] > r.First {
				head := r
				head.Last, r.First = at[0]-1, at[0]
				out = append(out, head)
			}
		}
		out = append(out, r)
	}
	w.runs = out
}

// each calls f for the runs between first and last, after splitting those that extend beyond.
func (w *Window) each(first, last int64, f func(*run)) {
	if first > last {
		return
	}
	w.cut(first, last+1)
	for i := w.find(first); i < len(w.runs) && w.runs[i].First <= last; i++ {
		f(&w.runs[i])
	}
}

// Take is what a member asks to acquire.
type Take struct {
	Member  string
	Until   time.Time // end of the lock
	Records int       // maximum; unless Strict, extended to the end of a batch
	Strict  bool
	Locks   int // maximum number of records in flight; see room
}

// Acquire locks available records for a member, beginning at from, which must not be after End. ends has
// the last offsets of the batches that were read, in order.
func (w *Window) Acquire(from int64, ends []int64, t Take) (got []Batch) {
	if len(ends) == 0 || t.Records <= 0 {
		return nil
	}
	from = max(from, w.start)
	all, fresh := w.room(t.Locks)
	last, left := ends[len(ends)-1], min(int64(t.Records), all)
	// bound returns the offset of the last of n records from first on, extended to the end of its batch
	// unless Strict.
	bound := func(first, n int64) int64 {
		to := first + n - 1
		if t.Strict {
			return to
		}
		if i, _ := slices.BinarySearch(ends, to); i < len(ends) {
			return ends[i]
		}
		return last
	}
	end := w.End()
	for i := 0; i < len(w.runs) && left > 0; i++ {
		r := w.runs[i]
		if !r.due() || r.Last < from || r.First > last {
			continue
		}
		first := max(r.First, from)
		to := min(r.Last, last, bound(first, left))
		if w.limit > 2 && r.Deliveries >= w.limit-1 {
			// Most deliveries have failed, and this is the last one: the record is delivered alone, so that one
			// that crashes its readers does not take others with it.
			if left = 0; len(got) == 0 {
				got = w.lock(first, first, t)
			}
			break
		}
		got = append(got, w.lock(first, to, t)...)
		left -= to - first + 1
		i = w.find(to)
	}
	if left > 0 && last >= end && fresh > 0 {
		first := end
		to := min(last, bound(first, min(left, fresh)))
		w.runs = append(w.runs, run{Batch: Batch{First: first, Last: to}})
		got = append(got, w.lock(first, to, t)...)
	}
	w.tidy()
	return got
}

func (w *Window) lock(first, last int64, t Take) (got []Batch) {
	w.each(first, last, func(r *run) {
		if r.State != Available {
			return
		}
		r.State, r.member, r.until = Acquired, t.Member, t.Until
		r.Deliveries++
		got = append(got, r.Batch)
	})
	return got
}

// free returns the state of a record after a delivery that was not acknowledged.
func (w *Window) free(deliveries int16) State {
	if deliveries >= w.limit {
		return w.failed()
	}
	return Available
}

// release frees the locked records that meant selects, and returns the changes, which must be stored.
func (w *Window) release(failedAt time.Time, meant func(*run) bool) (changed []Batch) {
	for i := range w.runs {
		r := &w.runs[i]
		if r.State != Acquired || r.op != 0 || !meant(r) {
			continue
		}
		r.State, r.member, r.until = w.free(r.Deliveries), "", time.Time{}
		r.unsaved = r.State == Archiving
		if r.State == Archived {
			w.discard(r)
		}
		w.startWait(r, failedAt)
		changed = append(changed, r.Batch)
	}
	w.tidy()
	return changed
}

// Expire frees records whose locks have expired, and returns the changes, which must be stored.
func (w *Window) Expire(now time.Time) (changed []Batch) {
	return w.release(now, func(r *run) bool { return !r.until.After(now) })
}

// Release frees the records that a member has locked, and returns the changes, which must be stored. They
// have not failed, and do not wait.
func (w *Window) Release(member string) (changed []Batch) {
	return w.release(time.Time{}, func(r *run) bool { return r.member == member })
}

// Deadline returns when the next lock expires, or zero if nothing is locked.
func (w *Window) Deadline() (at time.Time) {
	for i := range w.runs {
		if r := &w.runs[i]; r.State == Acquired && r.op == 0 && (at.IsZero() || r.until.Before(at)) {
			at = r.until
		}
	}
	return at
}

// Archive archives acquired offsets that have no record to deliver, and returns the changes, which must be
// stored. gone is in order; only its offsets count.
func (w *Window) Archive(gone []Batch) (changed []Batch) {
	var at []int64
	for _, g := range gone {
		at = append(at, g.First, g.Last+1)
	}
	w.cut(at...)
	for _, g := range gone {
		w.each(g.First, g.Last, func(r *run) {
			if r.State == Acquired && r.op == 0 {
				r.State, r.member, r.until = Archived, "", time.Time{}
				changed = append(changed, r.Batch)
			}
		})
	}
	w.tidy()
	return changed
}

// Skip archives available records, because the log has no records with these offsets, and returns the
// changes, which must be stored.
func (w *Window) Skip(first, last int64) (changed []Batch) {
	first = max(first, w.start)
	if end := w.End(); last >= end {
		w.runs = append(w.runs, run{Batch: Batch{First: end, Last: last}})
	}
	w.each(first, last, func(r *run) {
		if r.State == Available {
			r.State, r.failedAt = Archived, time.Time{}
			changed = append(changed, r.Batch)
		}
	})
	w.tidy()
	return changed
}

// Advance drops everything before an offset, because the log begins there. Records that may need a dead
// letter stay. It reports whether the offset was after the start.
func (w *Window) Advance(to int64) (moved bool) {
	if to <= w.start {
		return false
	}
	if end := w.End(); to > end {
		w.runs = append(w.runs, run{Batch: Batch{First: end, Last: to - 1}})
	}
	w.each(w.start, to-1, func(r *run) {
		stays := r.State == Archiving || r.State == Acquired && w.deadLetters
		if !stays {
			*r = run{Batch: Batch{r.First, r.Last, Archived, r.Deliveries}}
		}
	})
	w.tidy()
	return true
}
