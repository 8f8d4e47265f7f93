package segment

import (
	"bytes"
	"testing"

	"chronik/wal/internal/disktest"
)

// TestReadAheadCoversNextReads: what a read leaves for ReadAhead has the batches of the following reads, and not its
// own.
func TestReadAheadCoversNextReads(t *testing.T) {
	t.Parallel()
	n, disk := mustStart(t, 2)
	n.fill(t, 20)
	r := n.segs.Reader().Into(func(n int) []byte { return make([]byte, n) })
	st, err := r.State(2)
	disktest.Must(t, err)
	seg := &st.Segments[0]
	read := func(r *SegmentReader, bytes int) [][]byte {
		batches, err := r.Read(ColdRange{Group: 2, Base: seg.Base, Rows: seg.Rows, To: seg.NextOffset, MaxBytes: bytes,
			MinOne: true})
		disktest.Must(t, err)
		return batches
	}
	own := read(r, 1)[0]
	var ahead []byte
	for _, x := range *r.ahead {
		f, err := x.file.Open(disk)
		disktest.Must(t, err)
		b := make([]byte, x.to-x.from)
		_, err = f.ReadAt(b, x.from)
		disktest.Must(t, err)
		ahead = append(ahead, b...)
	}
	batches := read(n.segs.Reader(), (1+readsAhead)*len(own))
	if len(batches) < 2 {
		t.Fatalf("the segment has only %d batches", len(batches))
	}
	for i, b := range batches {
		if bytes.Contains(ahead, b) != (i > 0) {
			t.Errorf("batch %d is requested: %v", i, i == 0)
		}
	}
}
