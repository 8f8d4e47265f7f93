package segment

import (
	"errors"
	"hash/crc32"
	"io/fs"
	"path"
	"slices"
	"syscall"
	"time"

	"chronik/wal"
	"chronik/wal/internal/codec"
)

const (
	scrubName  = "scrub"
	scrubMagic = "CHRONIKS"
	// maxCorrupt keeps the file within one sector.
	maxCorrupt = 24
)

// ScrubCursor says how far a pass over all segments has come. Group is 0 if none is under way.
type ScrubCursor struct {
	Group   wal.GroupID   // groups are read in ascending order
	Offset  int64         // the group is verified below this offset
	Elapsed time.Duration // without the time that the node was down
	// Corrupt has the latest findings, which a start verifies again. It is replaced, never changed.
	Corrupt []ScrubPlace
}

// ScrubPlace is an offset in a corrupt segment, at or before the corruption.
type ScrubPlace struct {
	Group  wal.GroupID
	Offset int64
}

// Remember adds a finding. If there are too many, it drops the oldest.
func (c *ScrubCursor) Remember(p ScrubPlace) {
	c.Forget(p)
	c.Corrupt = append(c.Corrupt, p)
	c.Corrupt = c.Corrupt[max(len(c.Corrupt)-maxCorrupt, 0):]
}

// Forget removes a finding.
func (c *ScrubCursor) Forget(p ScrubPlace) {
	c.Corrupt = slices.DeleteFunc(slices.Clone(c.Corrupt), func(x ScrubPlace) bool { return x == p })
}

func (c *ScrubCursor) encode() []byte {
	b := le.AppendUint64([]byte(scrubMagic), uint64(c.Group))
	b = le.AppendUint64(le.AppendUint64(b, uint64(c.Offset)), uint64(c.Elapsed))
	b = append(b, byte(len(c.Corrupt)))
	for _, p := range c.Corrupt {
		b = le.AppendUint64(le.AppendUint64(b, uint64(p.Group)), uint64(p.Offset))
	}
	return le.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

func decodeScrubCursor(b []byte) (c ScrubCursor, ok bool) {
	r := codec.Reader{B: b}
	magic := string(r.Take(len(scrubMagic)))
	c = ScrubCursor{Group: wal.GroupID(r.U64()), Offset: int64(r.U64()), Elapsed: time.Duration(r.U64())}
	for range r.U8() {
		c.Corrupt = append(c.Corrupt, ScrubPlace{wal.GroupID(r.U64()), int64(r.U64())})
	}
	want := crc32.Checksum(b[:len(b)-len(r.B)], castagnoli)
	sum := r.U32()
	if r.Bad || magic != scrubMagic || sum != want {
		return ScrubCursor{}, false
	}
	return c, true
}

// ScrubCursor returns the saved cursor. Without a valid one it returns the zero value, so that nothing is skipped.
func (r *SegmentReader) ScrubCursor() (ScrubCursor, error) {
	name := path.Join(r.dir, scrubName)
	b, err := wal.ReadFile(r.fs, name)
	if errors.Is(err, fs.ErrNotExist) {
		return ScrubCursor{}, nil
	}
	c, ok := decodeScrubCursor(b)
	if err == nil && !ok {
		err = &wal.CorruptionError{File: name, What: "checksum mismatch"}
	}
	return c, err
}

// SaveScrubCursor overwrites the cursor in place, which also works on a full disk. It does nothing before RecordProgress.
// If why is not empty, it says why the cursor was not saved. An error is a failed sync, which is fatal for the process.
func (s *Segments) SaveScrubCursor(c ScrubCursor) (why string, err error) {
	if !s.progress {
		return "", nil
	}
	name := path.Join(s.dir, scrubName)
	f, err := s.fs.Open(name)
	created := errors.Is(err, fs.ErrNotExist)
	if created {
		f, err = s.fs.Create(name)
	}
	if err != nil {
		return err.Error(), nil
	}
	defer func() { _ = f.Close() }() // the write is synced, or does not count
	if _, err := f.WriteAt(c.encode(), 0); err != nil {
		return err.Error(), nil
	}
	err = f.Datasync()
	if err == nil && created {
		err = s.fs.SyncDir(s.dir)
	}
	if errors.Is(err, syscall.ENOSPC) {
		return err.Error(), nil
	}
	return "", err
}
