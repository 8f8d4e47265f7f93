package wal

import (
	"fmt"
	"math"
	"path"
	"slices"
)

// A copy onto an earlier copy, such as a second rsync without --delete, leaves the files that the log has retired in
// between. Their headers still say that they are in use, and the one that was the head lacks its end.

// skipOutdated removes such leftover files from the sorted ring, and returns their paths. names is the directory's listing.
func (l *Log) skipOutdated(names []string) (skipped []string, err error) {
	if len(l.files) == 0 {
		return nil, nil
	}
	head := l.files[len(l.files)-1]
	if confirmed, err := l.confirmsOldest(head); !confirmed {
		return nil, err
	}
	for f := l.files[0]; f != head && f.Gen < head.Oldest && f.Salt == head.Salt; f = l.files[0] {
		// A crash may have interrupted the retirement of the last one, and then segments may need it.
		if f.Gen+1 == head.Oldest && !l.superseded(f, names) {
			if whole, err := f.reaches(l.files[1].PrevEnd); whole || err != nil {
				return skipped, err
			}
		}
		_ = f.f.Close() // it was only read
		skipped, l.files = append(skipped, f.name), l.files[1:]
	}
	return skipped, nil
}

// confirmsOldest reports whether the witness is past all files that the head's header lists as retired. It is not if an
// older copy was put over a newer directory: then the newer files are the leftovers, and do not match the segments.
func (l *Log) confirmsOldest(head *file) (bool, error) {
	w, err := readWitness(l.fs, l.dir)
	if err != nil {
		return false, err
	}
	if w == (witness{}) {
		return l.o.Owner.Directory == DirectoryID{}, nil
	}
	return w.salt == head.Salt && w.end.Gen >= head.Oldest, nil
}

// superseded reports whether a separate kept file exists for the same file generation. A crash may leave both names for one
// file.
func (l *Log) superseded(f *file, names []string) bool {
	links, err := l.fs.Links(f.name)
	return err == nil && links == 1 && slices.Contains(names, path.Base(f.shared.KeptName()))
}

// reaches reports whether a file was written up to the position at which its file generation ended.
func (f *file) reaches(end int64) (bool, error) {
	if f.Continued {
		return true, nil
	}
	raw, err := readAll(f.f, min(end, f.size))
	if err != nil {
		return false, fmt.Errorf("reading %s: %w", f.name, err)
	}
	for pos := int64(headerSize); pos < end; {
		fr, _, ok := decodeFrame(raw, place{f.Gen, pos}, f.Salt)
		if !ok {
			return false, nil
		}
		pos += frameSize(fr.length)
	}
	return true, nil
}

// readFirstMark returns the file generation of the synced mark in a file's first frame, or 0. After a read error it assumes
// the worst, and returns math.MaxUint64.
func (f *file) readFirstMark() uint64 {
	head, err := readAll(f.f, min(f.size, 2*headerSize))
	if err != nil {
		return math.MaxUint64
	}
	if len(head) < headerSize+frameHead || le.Uint32(head[headerSize:]) != frameMagic {
		return 0
	}
	return le.Uint64(head[headerSize+16:])
}

// holdsLaterFrames reports whether a free file was used after the newest live file, as happens when the latter was restored
// from a copy. File generations then repeat, and the free file's old frames would verify again.
func (l *Log) holdsLaterFrames(f *file) bool {
	newest := l.o.after
	if n := len(l.files); n > 0 {
		newest = l.files[n-1].Gen
	}
	return f.firstMark > 0 && f.firstMark >= newest // a first frame may carry the previous generation's mark
}
