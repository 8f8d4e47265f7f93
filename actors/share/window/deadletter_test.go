package window

import (
	"slices"
	"testing"
	"time"

	"chronik/protocol/lag"
)

func TestDeadLettersAreDueOnceStored(t *testing.T) {
	w := New(0, nil, 1)
	w.SetDeadLetters(true)
	expect := func(start int64, want ...DeadLetters) {
		t.Helper()
		if got := w.DeadLetters(); !slices.Equal(got, want) || w.Start() != start {
			t.Fatalf("from %d on: %v; expected %v from %d on", w.Start(), got, want, start)
		}
	}
	w.Acquire(0, []int64{4}, Take{Member: "m", Records: 5, Locks: 5})
	op, _, err := w.Acknowledge("m", []Ack{{0, 2, []int8{TypeGap, TypeReject, TypeAccept}}}, false, time.Time{})
	if err != nil {
		t.Fatal(err)
	}
	released := w.Release("m")
	w.Advance(9)
	expect(0)
	rejected := DeadLetters{Batch{1, 1, Archiving, 1}, true}
	w.Commit(op, time.Time{})
	expect(1, rejected)
	w.Saved(released)
	expect(1, rejected, DeadLetters{Batch{3, 4, Archiving, 1}, false})
	if w.Idle() || w.Next() != 9 {
		t.Fatalf("idle: %v, next: %d", w.Idle(), w.Next())
	}
	w.Forwarded(w.DeadLetters(), 3)
	expect(4, DeadLetters{Batch{4, 4, Archiving, 1}, false})
	w.Forwarded(w.DeadLetters(), 4)
	expect(9)
}

func TestDiscardedRecords(t *testing.T) {
	for _, c := range []struct {
		limit       int16
		deadLetters bool
		want        lag.Discarded
	}{{1, false, lag.Discarded{Records: 3, First: 3, Last: 5}}, {1, true, lag.Discarded{}}, {2, false, lag.Discarded{}}} {
		w := New(0, nil, c.limit)
		w.SetDeadLetters(c.deadLetters)
		w.Acquire(0, []int64{5}, Take{Member: "m", Records: 6, Locks: 6})
		acknowledge := func(types ...int8) uint64 {
			op, _, err := w.Acknowledge("m", []Ack{{0, 3, types}}, false, time.Time{})
			if err != nil {
				t.Fatal(err)
			}
			w.Stored()
			return op
		}
		w.Rollback(acknowledge(TypeRelease))
		w.Commit(acknowledge(TypeGap, TypeReject, TypeAccept, TypeRelease), time.Time{})
		w.Release("m")
		got, again := w.TakeDiscarded(), w.TakeDiscarded()
		if got != c.want || again.Records > 0 {
			t.Errorf("%+v: got %+v, then %+v", c, got, again)
		}
	}
}
