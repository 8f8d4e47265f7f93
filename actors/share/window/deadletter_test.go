package window

import (
	"slices"
	"testing"
	"time"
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
