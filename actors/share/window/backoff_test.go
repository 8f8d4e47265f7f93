package window

import (
	"testing"
	"time"

	"chronik/protocol/config"
)

// retrying is a window with a backoff of 1 to 3 seconds, and a member that may lock 100 records.
type retrying struct {
	*Window
	t   *testing.T
	now time.Time
}

func newRetrying(t *testing.T) *retrying {
	w := &retrying{New(0, nil, 5), t, time.Unix(1, 0)}
	w.SetBackoff(config.Backoff{First: time.Second, Max: 3 * time.Second})
	w.SetDeadLetters(true)
	return w
}

// take acquires what it can from a log of so many records.
func (w *retrying) take(records int64) []Batch {
	w.EndWaits(w.now)
	return w.Acquire(w.Next(), []int64{records - 1}, Take{Member: "m", Until: w.now, Records: 500, Strict: true, Locks: 100})
}

func (w *retrying) say(first, last int64, types ...int8) {
	w.t.Helper()
	op, _, err := w.Acknowledge("m", []Ack{{first, last, types}}, false, w.now)
	if err != nil {
		w.t.Fatal(err)
	}
	w.Commit(op, w.now)
}

func TestBackoffDoubles(t *testing.T) {
	for name, fail := range map[string]func(*retrying){
		"released":  func(w *retrying) { w.say(0, 0, TypeRelease) },
		"timed out": func(w *retrying) { w.Saved(w.Expire(w.now)) },
	} {
		w := newRetrying(t)
		w.take(1)
		for _, seconds := range []time.Duration{1, 2, 3, 3} {
			fail(w)
			due := w.now.Add(seconds * time.Second)
			w.now = due.Add(-1)
			if len(w.take(1)) > 0 || !w.NextDue().Equal(due) {
				t.Fatalf("%s: does not wait %d s", name, seconds)
			}
			w.now = due
			if len(w.take(1)) != 1 {
				t.Fatalf("%s: waits longer than %d s", name, seconds)
			}
		}
		fail(w)
		if len(w.DeadLetters()) != 1 || !w.NextDue().IsZero() {
			t.Errorf("%s: waits after the last delivery", name)
		}
	}
}

func TestBackoffSparesRecordsOfAMemberThatLeft(t *testing.T) {
	w := newRetrying(t)
	w.take(1)
	w.Release("m")
	if len(w.take(1)) != 1 {
		t.Error("the record waits")
	}
}

func TestBackoffLetsOthersPass(t *testing.T) {
	const records = 5 * MaxBacklog
	w := newRetrying(t)
	w.take(1)
	w.say(0, 0, TypeRelease)
	for w.End() < records {
		got := w.take(records)
		if len(got) != 1 || got[0].First == 0 {
			t.Fatalf("at offset %d: %v", w.End(), got)
		}
		w.say(got[0].First, got[0].Last, TypeAccept)
	}
	if len(w.runs) != 2 {
		t.Errorf("%d runs", len(w.runs))
	}
}

func TestCompletedRetriesLeaveNoBacklog(t *testing.T) {
	w := newRetrying(t)
	w.SetDeadLetters(false)
	w.take(1) // stays locked
	for offset := int64(1); offset < 100; offset++ {
		for range offset % 3 {
			w.take(offset + 1)
			w.say(offset, offset, TypeRelease)
			w.now = w.NextDue()
		}
		w.take(offset + 1)
		w.say(offset, offset, []int8{TypeAccept, TypeReject}[offset%2])
	}
	if w.Backlog() != 2 || w.Complete() != 99 {
		t.Errorf("the backlog is %d, and %d records are completed", w.Backlog(), w.Complete())
	}
}

func TestBackoffKeepsLimits(t *testing.T) {
	w := newRetrying(t)
	for w.Acquirable(100) {
		got := w.take(2 * MaxBacklog)
		w.say(got[0].First, got[0].Last, TypeRelease)
	}
	if w.End() != MaxBacklog {
		t.Fatalf("%d records wait", w.End())
	}
	w.now = w.now.Add(time.Second)
	if got := w.take(MaxBacklog); len(got) != 1 || got[0].Last != 99 || w.Acquirable(100) {
		t.Errorf("with 100 locks, acquired %v", got)
	}
}
