package segment

import (
	"errors"
	"testing"

	"chronik/protocol/batch"
	"chronik/wal/vfs"
	"chronik/wal/vfs/memfs"
)

// compactOnce runs a compaction from beginning to end and puts it into force; nil: there was nothing to do.
func compactOnce(fsys vfs.FS, s *Segments, job CleanJob) (*Cleaned, error) {
	c, err := NewCleaning(NewSegmentReader(fsys, "segments"), job)
	if err != nil || c == nil {
		return nil, err
	}
	for {
		_, done, err := c.Step(1 << 20)
		if err != nil {
			c.Abandon()
			return nil, err
		}
		if done == nil {
			continue
		}
		if _, ok, err := s.Replace(done); err != nil || !ok {
			c.Abandon()
			return nil, errors.Join(err, errors.New("it could not be put into force"))
		}
		return done, nil
	}
}

// VerifyDir fails the test if the directory "data" is damaged. It is set by verify_test.go, since package verify
// imports this one.
var VerifyDir func(t testing.TB, fsys vfs.FS)

// checkTimes: what the manifest says about timestamps is true of what is left.
func checkTimes(t *testing.T, disk *memfs.Mem, st *SegmentState, h *history) {
	t.Helper()
	r := NewSegmentReader(disk, "segments")
	for _, seg := range st.Segments {
		b, err := r.FindBatch(ColdRange{Group: 2, Base: seg.Base, Generation: seg.Generation, Rows: seg.Rows, From: seg.Base, To: seg.NextOffset}, seg.MaxTimestamp)
		if err != nil || (b == nil) != (seg.MaxTimestamp < 0) {
			t.Fatalf("segment %+v: %v, %v", seg, b != nil, err)
		}
		if head, ok := batch.ParseHeader(b); ok && int64(head.BaseOffset) != seg.OffsetOfMax {
			t.Fatalf("segment %+v: the newest timestamp is in the batch at %d", seg, head.BaseOffset)
		}
	}
}

// NewSegmentReader returns a reader that goes by the manifests on the disk.
func NewSegmentReader(fsys vfs.FS, dir string) *SegmentReader {
	return newReader(fsys, dir, &catalog{})
}
