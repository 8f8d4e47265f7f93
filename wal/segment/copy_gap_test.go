package segment

import (
	"testing"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/vfs/memfs"
)

// TestCopyOfCopiedSegments: compaction on another replica has removed the first entries of the second segment.
func TestCopyOfCopiedSegments(t *testing.T) {
	s, err := OpenSegments(memfs.NewMem(), "segments", nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, offset := range []int64{0, 5} {
		e := wal.Entry{Index: wal.Index(offset + 1), Term: 1, Data: batch.Build(batch.Params{}, []batch.Record{{}})}
		batch.Stamp(e.Data, kafka.Offset(offset), 1)
		if _, err := s.Append(SegmentAppend{Group: 2, Entries: []SegmentEntry{{Entry: e, BaseOffset: offset, LastOffset: offset}},
			Holes: &Holes{Last: wal.Position{Index: e.Index, Term: 1}, Sealed: true}}); err != nil {
			t.Fatal(err)
		}
	}
	c, err := s.Reader().Entries(CopyRange{Group: 2, From: 2, UpTo: 6, Offset: 1, MaxBytes: 1000})
	if err != nil || len(c.Entries) != 1 || c.Entries[0].BaseOffset != 5 {
		t.Fatalf("copied %+v: %v", c, err)
	}
}
