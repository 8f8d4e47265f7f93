package segment

import (
	"testing"

	"chronik/wal/vfs/memfs"
)

// TestIndexIsReadInPieces checks that reading a segment of small batches fetches many rows of the index at a
// time.
func TestIndexIsReadInPieces(t *testing.T) {
	disk := &counting{FS: memfs.NewMem()}
	s, f := openSegments(t, disk), newFeed(2)
	var es []SegmentEntry
	for range 2000 {
		es = append(es, f.batch(1))
	}
	seg := mustAppend(t, s, f.append(es...)).Segments[0]
	r := NewSegmentReader(disk, "segments")
	all := ColdRange{Group: 2, Base: seg.Base, Rows: seg.Rows, To: seg.NextOffset, MaxBytes: 1 << 20}
	for name, look := range map[string]func() (found bool, err error){
		"Read":             func() (bool, error) { bs, err := r.Read(all); return len(bs) == 2000, err },
		"FindBatch":        func() (bool, error) { b, err := r.FindBatch(all, seg.MaxTimestamp); return b != nil, err },
		"LargestTimestamp": func() (bool, error) { at, err := r.LargestTimestamp(all); return at == seg.MaxTimestamp, err },
	} {
		disk.reads = 0
		if found, err := look(); !found || err != nil || disk.reads > 40 {
			t.Errorf("%s: found %v with %d reads, %v", name, found, disk.reads, err)
		}
	}
}
