package walwriter

import (
	"testing"

	"chronik/actors/actortest/stage"
	"chronik/actors/message"
	"chronik/wal"
	"chronik/wal/vfs/memfs"
)

func writeOf(group wal.GroupID, index wal.Index, size int) *message.WriteLog {
	entry := wal.Entry{Index: index, Term: 1, Data: make([]byte, size)}
	return &message.WriteLog{Write: wal.Write{Group: group, Entries: []wal.Entry{entry}}}
}

// TestWritesOutlastRewriting: nothing is released here, so that each new file first takes the entries of the oldest.
// The write that needed the file must get room all the same, with one loan.
func TestWritesOutlastRewriting(t *testing.T) {
	t.Parallel()
	st, w := newWriter(t)
	for index := wal.Index(1); index <= 40; index++ {
		st.Hand(w, writeOf(5, index, 40<<10))
		st.Hand(w, flushMessage)
		written, loans := false, 0
		for len(st.Mail) > 0 {
			mail := st.Mail
			st.Mail = nil
			for _, m := range mail {
				var err error
				switch m := m.(type) {
				case *flight:
					err, written = m.round.Write(), true
				case *wal.SpareFile:
					err = m.Make()
				case *loan:
					if m.next != nil {
						loans++
					}
					err = m.use()
				default:
					continue
				}
				if err != nil || loans > 1 {
					t.Fatalf("write %d, loan %d: %v", index, loans, err)
				}
				st.Hand(w, m)
			}
		}
		if !written {
			t.Fatalf("write %d still waits", index)
		}
	}
	if w.log.Newest() <= 41 {
		t.Errorf("40 writes took %d files: nothing was rewritten", w.log.Newest())
	}
}

// TestRoundSize: a round takes half of what waits, within limits.
func TestRoundSize(t *testing.T) {
	t.Parallel()
	const size = 100_000
	for waiting, want := range map[int]int{10: 10, 20: 15, 50: 25, 200: 40} {
		st, w := newWriter(t)
		var err error
		if w.log, _, err = wal.Open(memfs.NewMem(), "wal", wal.Options{}); err != nil {
			t.Fatal(err)
		}
		for i := range waiting {
			st.Hand(w, writeOf(5, wal.Index(i+1), size))
		}
		st.Hand(w, flushMessage)
		if got := len(w.flights[0].asked); got != want || stage.Sent[flight](st) == nil {
			t.Errorf("%d writes wait, and the first round has %d; want %d", waiting, got, want)
		}
	}
}
