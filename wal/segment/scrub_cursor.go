package segment

import (
	"errors"
	"hash/crc32"
	"io/fs"
	"path"
	"time"

	"chronik/wal"
)

const (
	scrubName  = "scrub"
	scrubMagic = "CHRONIKS"
	scrubSize  = 36
)

// ScrubCursor says how far a pass over all segments has come. The zero value means that none is under way.
type ScrubCursor struct {
	Group   wal.GroupID   // groups are read in ascending order
	Offset  int64         // the group is verified below this offset
	Elapsed time.Duration // without the time that the node was down
}

func (c ScrubCursor) encode() []byte {
	b := le.AppendUint64([]byte(scrubMagic), uint64(c.Group))
	b = le.AppendUint64(le.AppendUint64(b, uint64(c.Offset)), uint64(c.Elapsed))
	return le.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

func decodeScrubCursor(b []byte) (c ScrubCursor, ok bool) {
	if len(b) < scrubSize || string(b[:8]) != scrubMagic || crc32.Checksum(b[:32], castagnoli) != le.Uint32(b[32:]) {
		return c, false
	}
	return ScrubCursor{wal.GroupID(le.Uint64(b[8:])), int64(le.Uint64(b[16:])), time.Duration(le.Uint64(b[24:]))}, true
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
func (s *Segments) SaveScrubCursor(c ScrubCursor) error {
	if !s.progress {
		return nil
	}
	name := path.Join(s.dir, scrubName)
	f, err := s.fs.Open(name)
	created := errors.Is(err, fs.ErrNotExist)
	if created {
		f, err = s.fs.Create(name)
	}
	if err != nil {
		return err
	}
	_, err = f.WriteAt(c.encode(), 0)
	err = errors.Join(err, f.Datasync(), f.Close())
	if err == nil && created {
		err = s.fs.SyncDir(s.dir)
	}
	return err
}
