package walwriter

import (
	"testing"

	"chronik/actors/actortest/stage"
	"chronik/actors/message"
	"chronik/wal"
	"chronik/wal/vfs/memfs"
)

func TestWitnessIsSyncedAfterAnIdleTick(t *testing.T) {
	st, w := newWriter(t)
	log, _, err := wal.Open(memfs.NewMem(), "wal",
		wal.Options{FileSize: 64 << 10, FirstFile: 16 << 10, Owner: wal.Owner{Directory: wal.DirectoryID{1}}})
	if err != nil {
		t.Fatal(err)
	}
	w.log = log
	if err := log.Commit([]wal.Write{{Group: 5, HardState: &wal.HardState{Term: 1}}}); err != nil {
		t.Fatal(err)
	}
	for tick, want := range []bool{true, false} {
		st.Hand(w, &message.Tick{})
		if l := stage.Sent[loan](st); l != nil {
			if err := l.use(); err != nil {
				t.Fatal(err)
			}
			st.Hand(w, l)
		}
		if log.Unwitnessed() != want {
			t.Errorf("after tick %d: unsynced is %v", tick, !want)
		}
	}
}
