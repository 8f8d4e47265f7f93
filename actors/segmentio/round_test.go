package segmentio

import (
	"bytes"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"testing"

	"chronik/actors/actortest/stage"
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/wal"
	"chronik/wal/segment"
	"chronik/wal/vfs"
)

// watched is the real disk, the only one on which groups are written at the same time. It counts the writes of
// batches by who makes them: the writer itself, or goroutines beside it.
type (
	watched struct {
		vfs.OS
		own, beside atomic.Int32
	}
	watchedFile struct {
		vfs.File
		disk *watched
	}
)

func (d *watched) Create(name string) (vfs.File, error) {
	f, err := d.OS.Create(name)
	if !strings.HasSuffix(name, ".log") {
		return f, err
	}
	return watchedFile{f, d}, err
}

func (f watchedFile) WriteV(parts [][]byte, off int64) error {
	if bytes.Contains(debug.Stack(), []byte("(*Writer).Receive")) {
		f.disk.own.Add(1)
	} else {
		f.disk.beside.Add(1)
	}
	return f.File.WriteV(parts, off)
}

// TestHurriesWhenBehind: a round that leaves appends waiting writes its groups at the same time. One that takes
// all writes them in turn, which leaves the disk to the log.
func TestHurriesWhenBehind(t *testing.T) {
	const left = 3
	t.Chdir(t.TempDir())
	disk := &watched{}
	segments, err := segment.OpenSegments(disk, "segments", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer segments.Close()
	s := stage.New(t, 2)
	s.Node.Env.Fatal = func(text string) { t.Fatal(text) }
	w := NewWriter(s.Node, segments)()
	entry := wal.Entry{Index: 1, Term: 1, Data: batch.Build(batch.Params{}, []batch.Record{{Value: []byte("x")}})}
	const maxRound = 64
	for g := range wal.GroupID(maxRound + left) {
		s.Hand(w, &message.WriteSegment{Append: segment.SegmentAppend{
			Group: g + 2, Name: "t-0", Checkpoint: []byte("x"), Entries: []segment.SegmentEntry{{Entry: entry}},
		}})
	}
	for round, want := range []struct{ own, beside int32 }{{0, maxRound}, {left, 0}} {
		s.Hand(w, flushMessage)
		if own, beside := disk.own.Swap(0), disk.beside.Swap(0); own != want.own || beside != want.beside {
			t.Errorf("round %d wrote %d groups in turn and %d at the same time; wanted %d and %d",
				round+1, own, beside, want.own, want.beside)
		}
	}
}

// stoppedReader returns a reader of the segments on a disk.
func stoppedReader(t *testing.T, fsys vfs.FS) *segment.SegmentReader {
	t.Helper()
	r, err := segment.ReadStopped(fsys, "segments", nil)
	if err != nil {
		t.Fatal(err)
	}
	return r
}
