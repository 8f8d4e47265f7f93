package window

import (
	"slices"
	"time"
)

// Types of acknowledgements, as clients send them.
const (
	TypeGap     int8 = 0
	TypeAccept  int8 = 1
	TypeRelease int8 = 2
	TypeReject  int8 = 3
	TypeRenew   int8 = 4
)

// Ack acknowledges consecutive records, with one type for all or one for each.
type Ack struct {
	First, Last int64
	Types       []int8
}

// Problem is why an acknowledgement is refused. The texts are Kafka's.
type Problem struct {
	State bool // the records are in the wrong state; otherwise the request is invalid
	Text  string
}

func (p *Problem) Error() string { return p.Text }

// Acknowledge records what a member says about records. The changes must be stored, and take effect when
// Commit is called with op; if there is nothing to store, op is 0. Locks are renewed at once, until the
// given time.
func (w *Window) Acknowledge(member string, acks []Ack, renew bool, until time.Time) (op uint64, changed []Batch, err error) {
	try := *w
	try.runs = append([]run(nil), w.runs...)
	try.ops++
	try.cut(borders(acks, w.start, w.End())...) // all at once, since each cut copies the runs
	for _, a := range acks {
		b, err := try.acknowledge(member, a, renew, until)
		if err != nil {
			return 0, nil, err
		}
		changed = append(changed, b...)
	}
	*w = try
	w.tidy()
	if len(changed) == 0 {
		return 0, nil, nil
	}
	return w.ops, changed, nil
}

// borders returns, in order, the offsets between start and end at which the type of acknowledgement
// changes.
func borders(acks []Ack, start, end int64) (out []int64) {
	add := func(offset int64) {
		if offset > start && offset < end {
			out = append(out, offset)
		}
	}
	for _, a := range acks {
		add(a.First)
		for i := 1; i < len(a.Types); i++ {
			if a.Types[i] != a.Types[i-1] {
				add(a.First + int64(i))
			}
		}
		if a.Last < end {
			add(a.Last + 1)
		}
	}
	slices.Sort(out)
	return out
}

func (w *Window) acknowledge(member string, a Ack, renew bool, until time.Time) (changed []Batch, err error) {
	n := len(a.Types)
	if a.Last < a.First || n == 0 || n > 1 && int64(n) != a.Last-a.First+1 {
		return nil, &Problem{Text: "Incorrect acknowledgement batch."}
	}
	for _, t := range a.Types {
		if t < TypeGap || t > TypeRenew {
			return nil, &Problem{Text: "Invalid acknowledge type."}
		}
		if t == TypeRenew && !renew {
			return nil, &Problem{true, "Renewing acquisition locks is not enabled for the group."}
		}
	}
	switch {
	case a.Last < w.start:
		return nil, nil // completed, or deleted from the log
	// It was not delivered, or only by an earlier leader, which the client could not know.
	case w.unknown(a.First):
		return nil, &Problem{true, "Batch record not found. The request batch offsets are not found in the cache."}
	case a.First >= w.End():
		return nil, &Problem{false, "Batch record not found. The first offset in request is past acquired records."}
	case a.Last >= w.End():
		return nil, &Problem{false, "Batch record not found. The last offset in request is past acquired records."}
	}
	for i := 0; i < n; {
		k := i
		for k+1 < n && a.Types[k+1] == a.Types[i] {
			k++
		}
		first, last := a.First+int64(i), a.First+int64(k)
		if n == 1 {
			last = a.Last
		}
		w.each(max(first, w.start), last, func(r *run) {
			switch {
			case err != nil:
			case r.op != 0:
				err = &Problem{true, "The record state is invalid. The acknowledgement of delivery could not be completed."}
			case r.State != Acquired:
				err = &Problem{true, "The batch cannot be acknowledged. The batch is not in the acquired state."}
			case r.member != member:
				err = &Problem{true, "Member is not the owner of offset"}
			case a.Types[i] == TypeRenew:
				r.until = until
			default:
				r.op, r.next = w.ops, w.after(r, a.Types[i])
				r.rejected = r.next == Archiving && a.Types[i] == TypeReject
				r.discards = r.next == Archived && a.Types[i] == TypeRelease
				changed = append(changed, Batch{r.First, r.Last, r.next, r.Deliveries})
			}
		})
		if err != nil {
			return nil, err
		}
		i = k + 1
	}
	return changed, nil
}

// unknown reports whether no delivery is known of this record or of any before it.
func (w *Window) unknown(offset int64) bool {
	return len(w.runs) == 0 || w.runs[0].Deliveries == 0 && offset <= w.runs[0].Last
}

func (w *Window) after(r *run, typ int8) State {
	switch typ {
	case TypeAccept:
		return Acknowledged
	case TypeRelease:
		return w.free(r.Deliveries)
	case TypeReject:
		return w.failed()
	}
	return Archived
}

// Commit puts the acknowledgements up to op into effect: they are stored.
func (w *Window) Commit(op uint64, now time.Time) {
	for i := range w.runs {
		if r := &w.runs[i]; r.op != 0 && r.op <= op {
			r.State, r.member, r.until, r.op, r.next = r.next, "", time.Time{}, 0, 0
			w.startWait(r, now)
			if r.discards {
				w.discard(r)
			}
		}
	}
	w.tidy()
}

// Rollback drops the acknowledgements up to op, which could not be stored. The records stay acquired.
func (w *Window) Rollback(op uint64) {
	for i := range w.runs {
		if r := &w.runs[i]; r.op != 0 && r.op <= op {
			r.op, r.next, r.rejected = 0, 0, false
			r.discards = false
		}
	}
	w.tidy()
}

// Newest returns the number of the newest acknowledgement.
func (w *Window) Newest() uint64 { return w.ops }

// Stored returns the window's start, and the number of completed records after it, as they will be once
// everything under way is committed.
func (w *Window) Stored() (start int64, complete int32) {
	c := *w
	c.runs = append([]run(nil), w.runs...)
	c.Commit(w.ops, time.Time{})
	return c.start, c.Complete()
}
