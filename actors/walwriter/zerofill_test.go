package walwriter

import (
	"testing"
	"time"

	"chronik/actors/actortest/stage"
	"chronik/actors/message"
	"chronik/wal"
	"chronik/wal/vfs"
	"chronik/wal/vfs/memfs"
)

// pausedFill returns a busy writer whose spare file of 256 KiB is reserved and waits for its first zeros.
func pausedFill(t *testing.T) (*stage.Stage, *Writer, *wal.SpareFile) {
	t.Helper()
	if !vfs.CanReserve {
		t.Skip("files are filled when they are created")
	}
	st, w := newWriter(t)
	var err error
	if w.log, _, err = wal.Open(memfs.NewMem(), "wal", wal.Options{FileSize: 256 << 10, FirstFile: 16 << 10}); err != nil {
		t.Fatal(err)
	}
	st.Node.Background.Committed(st.Monotonic(), time.Second/2, 100)
	w.ahead(st)
	file := stage.Sent[wal.SpareFile](st)
	if err := file.Make(); err != nil {
		t.Fatal(err)
	}
	st.Hand(w, file)
	if len(st.Pauses) != 1 || !w.log.Making() {
		t.Fatalf("the file was filled at once; pauses: %v", st.Pauses)
	}
	return st, w, file
}

func TestZeroFillInPieces(t *testing.T) {
	st, w, file := pausedFill(t)
	pieces := 0
	for ; w.log.Making(); pieces++ {
		st.Hand(w, &fillDue{file})
		piece := stage.Sent[fillPiece](st)
		if err := file.Fill(piece.bytes); err != nil {
			t.Fatal(err)
		}
		st.Hand(w, piece)
	}
	if pieces < 2 || len(st.Pauses) != pieces || w.log.MakeSpare() != nil {
		t.Errorf("%d pieces after pauses %v; want several, a pause before each, and then a free file", pieces, st.Pauses)
	}
}

// TestZeroFillEndsEarly: nothing waits for a pause, and no zeros go to a file that the log has taken.
func TestZeroFillEndsEarly(t *testing.T) {
	for name, need := range map[string]func(*stage.Stage, *Writer){
		"write": func(st *stage.Stage, w *Writer) {
			st.Hand(w, writeOf(5, 1, 40<<10))
			st.Hand(w, flushMessage)
		},
		"shutdown": func(st *stage.Stage, w *Writer) { st.Hand(w, &message.Shutdown{}) },
	} {
		for _, writing := range []bool{false, true} {
			st, w, file := pausedFill(t)
			if writing {
				st.Hand(w, &fillDue{file})
			}
			piece := stage.Sent[fillPiece](st)
			need(st, w)
			if writing {
				if stage.Sent[loan](st) != nil {
					t.Fatalf("%s: the log took a file that is being filled", name)
				}
				st.Hand(w, piece)
			}
			if stage.Sent[loan](st) == nil {
				t.Fatalf("%s waits for the zeros; writing: %v", name, writing)
			}
			st.Hand(w, &fillDue{file})
			if stage.Sent[fillPiece](st) != nil {
				t.Fatalf("%s: zeros are written to a file of the log", name)
			}
		}
	}
}
