package window

import "chronik/protocol/lag"

// DeadLetters is a range of archiving records.
type DeadLetters struct {
	Batch
	Rejected bool // otherwise they were delivered too often
}

// SetDeadLetters sets whether records that fail from now on go to a dead-letter queue (KIP-1191).
func (w *Window) SetDeadLetters(on bool) { w.deadLetters = on }

// failed returns the state of a record that is rejected, or was delivered too often.
func (w *Window) failed() State {
	if w.deadLetters {
		return Archiving
	}
	return Archived
}

func (w *Window) discard(r *run) {
	r.discards = false
	w.discarded = w.discarded.Plus(lag.Discarded{Records: r.Last - r.First + 1, First: r.First, Last: r.Last})
}

// TakeDiscarded returns the records that the delivery limit has archived since the last call. Rejected records do not count:
// the application has decided on them.
func (w *Window) TakeDiscarded() lag.Discarded {
	taken := w.discarded
	w.discarded = lag.Discarded{}
	return taken
}

// Saved tells the window that changes which Expire or Release have returned are stored.
func (w *Window) Saved(changed []Batch) {
	for _, b := range changed {
		if b.State == Archiving {
			w.each(b.First, b.Last, func(r *run) { r.unsaved = false })
		}
	}
	w.tidy()
}

// DeadLetters returns the records that are due for the dead-letter queue, in order.
func (w *Window) DeadLetters() (due []DeadLetters) {
	for i := range w.runs {
		if r := &w.runs[i]; r.State == Archiving && !r.unsaved {
			due = append(due, DeadLetters{r.Batch, r.rejected})
		}
	}
	return due
}

// Forwarded archives records that DeadLetters has returned, up to offset last. It returns the changes, which must be
// stored.
func (w *Window) Forwarded(letters []DeadLetters, last int64) (changed []Batch) {
	for _, l := range letters {
		w.each(l.First, min(l.Last, last), func(r *run) {
			if r.State != Archiving {
				panic("BUG: a forwarded record is not archiving")
			}
			r.State, r.rejected = Archived, false
			changed = append(changed, r.Batch)
		})
	}
	w.tidy()
	return changed
}
