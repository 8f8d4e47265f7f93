package walwriter

import (
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/actortest/stage"
	"chronik/actors/message"
	"chronik/wal"
	"chronik/wal/vfs/memfs"
)

// newWriter returns the writer of a new, small log. Its disk actors are the test.
func newWriter(t *testing.T) (*stage.Stage, *Writer) {
	t.Helper()
	st := stage.New(t, 5)
	log, _, err := wal.Open(memfs.NewMem(), "wal", wal.Options{FileSize: 64 << 10, FirstFile: 16 << 10})
	if err != nil {
		t.Fatal(err)
	}
	w := New(st.Node, log)().(*Writer)
	for range depth {
		w.disks = append(w.disks, actor.NewPID("here", "disk"))
	}
	return st, w
}

// TestSecondRound: beside a round under way, another begins when it is as large, and else when the first ends.
func TestSecondRound(t *testing.T) {
	st, w := newWriter(t)
	write := func(n int) *flight {
		for range n {
			st.Hand(w, &message.WriteLog{Write: wal.Write{Group: 5, HardState: &wal.HardState{Term: 1}}})
		}
		st.Hand(w, flushMessage)
		return stage.Sent[flight](st)
	}
	land := func(f *flight) *flight {
		if err := f.round.Write(); err != nil {
			t.Fatal(err)
		}
		st.Hand(w, f)
		return stage.Sent[flight](st)
	}
	first := write(3)
	if write(2) != nil {
		t.Fatal("two writes began a round beside one of three")
	}
	second := write(1)
	if second == nil || len(second.asked) != 3 {
		t.Fatalf("three writes began no round beside one of three: %+v", second)
	}
	if write(1) != nil || land(first) != nil {
		t.Fatal("one write began a round beside one of three")
	}
	if last := land(second); last == nil || len(last.asked) != 1 {
		t.Fatalf("a write waits although the log is idle: %+v", last)
	}
}

// TestRoundsAreAcknowledgedInOrder: a round that is on disk before an earlier one is not acknowledged yet,
// since recovery ends at the first missing round.
func TestRoundsAreAcknowledgedInOrder(t *testing.T) {
	st := stage.New(t, 5)
	first := &flight{asked: []*message.WriteLog{{Owner: st.Self(), Token: 1, Write: wal.Write{Group: 5}}}}
	second := &flight{asked: []*message.WriteLog{{Owner: st.Self(), Token: 2, Write: wal.Write{Group: 5}}}}
	w := &Writer{node: st.Node, flights: []*flight{first, second}, lent: true, due: true} // lent: no further round begins
	st.Hand(w, second)
	if d := stage.Sent[message.WriteDone](st); d != nil || !second.landed || len(w.flights) != 2 {
		t.Errorf("the second round came back before the first, and %+v was sent", d)
	}
}

func TestOnlyRecordsSlowBackgroundWork(t *testing.T) {
	for _, c := range []struct {
		name      string
		write     *message.WriteLog
		contended bool
	}{
		{"an election", writeOf(5, 1, 0), false},
		{"metadata", writeOf(wal.MetaGroup, 1, 200), false},
		{"records", writeOf(5, 1, 200), true},
	} {
		st, w := newWriter(t)
		st.Hand(w, c.write)
		st.Hand(w, flushMessage)
		f := stage.Sent[flight](st)
		if err := f.round.Write(); err != nil {
			t.Fatal(err)
		}
		st.Passed += time.Second
		st.Hand(w, f)
		if got := st.Node.Background.Contended(st.Monotonic()); got != c.contended {
			t.Errorf("%s: contended is %v", c.name, got)
		}
	}
}
