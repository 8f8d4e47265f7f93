package segment

import (
	"errors"
	"fmt"
	"hash/crc32"
	"math/bits"
	"path"
	"slices"
	"syscall"

	"chronik/wal"
	"chronik/wal/internal/codec"
	"chronik/wal/vfs"
)

// encodeManifest encodes a manifest. To replace a manifest, a new file is written and synced, renamed over
// the old one, and the directory is synced, so that readers see either the old or the new one.
func encodeManifest(st *SegmentState) []byte {
	b := make([]byte, 0, 256+len(st.Checkpoint)+64*len(st.Segments))
	b = append(b, manifestMagic...)
	version := st.version()
	b = le.AppendUint32(b, version)
	b = le.AppendUint32(b, 0) // CRC of what follows
	b = le.AppendUint16(b, uint16(len(st.Name)))
	b = append(b, st.Name...)
	b = le.AppendUint64(b, uint64(st.Last.Index))
	b = le.AppendUint64(b, uint64(st.Last.Term))
	b = le.AppendUint64(b, uint64(st.NextOffset))
	b = le.AppendUint32(b, uint32(len(st.Segments)))
	for _, s := range st.Segments {
		for _, v := range []int64{s.Base, s.NextOffset, s.Bytes, s.Rows, s.MaxTimestamp, s.OffsetOfMax} {
			b = le.AppendUint64(b, uint64(v))
		}
		sealed := byte(0)
		if s.Sealed {
			sealed = 1
		}
		b = append(b, sealed)
		if version > 1 {
			b = le.AppendUint32(b, s.Generation)
			compacted := byte(0)
			if s.Compacted {
				compacted = 1
			}
			b = append(b, compacted)
			b = le.AppendUint64(b, uint64(s.DataEnd))
			b = le.AppendUint64(b, uint64(s.FirstIndex))
			b = le.AppendUint64(b, uint64(s.LastIndex))
		}
		if version > 2 {
			b = le.AppendUint64(b, uint64(s.Aborted))
			b = le.AppendUint64(b, uint64(s.Stable))
		}
		if version > 3 {
			b = appendPlacement(b, s.place)
		}
		if version > 4 {
			b = le.AppendUint64(b, s.sealedIn)
		}
	}
	if version > 1 {
		b = le.AppendUint64(b, uint64(st.CleanedTo))
		b = le.AppendUint64(b, uint64(st.GoneTo))
		b = le.AppendUint32(b, st.Generation)
	}
	if version > 2 {
		b = le.AppendUint64(b, uint64(st.IndexedFrom))
	}
	if version > 3 {
		b = le.AppendUint64(le.AppendUint64(b, st.logged.first), st.logged.last)
	}
	if version > 4 {
		b = st.resume.appendTo(le.AppendUint64(b, st.purgedTo))
	}
	b = le.AppendUint32(b, uint32(len(st.Checkpoint)))
	b = append(b, st.Checkpoint...)
	if version > 4 {
		b = appendSummaries(b, st.Segments)
	}
	le.PutUint32(b[12:], crc32.Checksum(b[16:], castagnoli))
	return b
}

// version returns the oldest format that can represent the state, so that older versions of the program can
// read it, too: 1 has no compaction, 2 no .txn files, 3 no references, 4 no progress or time summaries.
func (st *SegmentState) version() uint32 {
	if st.summarized || st.purgedTo > 0 || st.resume.at > 0 ||
		slices.ContainsFunc(st.Segments, func(s SegmentInfo) bool { return s.sealedIn > 0 }) {
		return manifestVersion
	}
	if st.logged.last > 0 || slices.ContainsFunc(st.Segments, func(s SegmentInfo) bool { return s.place != nil }) {
		return 4
	}
	if slices.ContainsFunc(st.Segments, func(s SegmentInfo) bool { return s.Aborted > 0 }) {
		return 3
	}
	if st.CleanedTo == 0 && st.GoneTo == 0 && st.Generation == 0 && !slices.ContainsFunc(st.Segments, func(s SegmentInfo) bool { return s.Compacted }) {
		return 1
	}
	return 2
}

// writeManifest writes a manifest, or a copyName file, under a temporary name. It takes effect when it has
// been synced and renamed.
func writeManifest(fsys vfs.FS, dir, name string, st *SegmentState) (vfs.File, error) {
	f, err := fsys.Create(path.Join(dir, name+".new"))
	if err != nil {
		return nil, err
	}
	if _, err := f.WriteAt(encodeManifest(st), 0); err != nil {
		_ = f.Close()
		// On a full disk, a partial file would take room that others need.
		_ = fsys.Remove(path.Join(dir, name+".new"))
		return nil, err
	}
	return f, nil
}

// IsManifest reports whether a file is the manifest of a group.
func IsManifest(file string) bool { return path.Base(file) == manifestName }

func readManifest(fsys vfs.FS, dir string) (*SegmentState, error) {
	return readState(fsys, path.Join(dir, manifestName))
}

func readState(fsys vfs.FS, name string) (*SegmentState, error) {
	b, err := wal.ReadFile(fsys, name)
	if errors.Is(err, syscall.EIO) {
		return nil, &wal.CorruptionError{File: name, What: err.Error()}
	}
	if err != nil {
		return nil, err
	}
	if len(b) < 16 || string(b[:8]) != manifestMagic {
		return nil, &wal.CorruptionError{File: name, What: "not a Chronik manifest"}
	}
	if crc32.Checksum(b[16:], castagnoli) != le.Uint32(b[12:]) { // it has its place in all versions, those to come as well
		return nil, &wal.CorruptionError{File: name, Offset: 12, What: "checksum mismatch"}
	}
	v := le.Uint32(b[8:])
	if v > 0 && v <= manifestVersion {
		if st := decodeManifest(b[16:], v); st != nil {
			return st, nil
		}
		return nil, &wal.CorruptionError{File: name, What: "field sizes do not match the file length"}
	}
	// The checksum does not cover the version. If the rest has the form of a known one that differs in a single bit,
	// that bit has changed: another program's format has other fields.
	for known := uint32(1); known <= manifestVersion; known++ {
		if bits.OnesCount32(v^known) == 1 && decodeManifest(b[16:], known) != nil {
			return nil, &wal.CorruptionError{File: name, Offset: 8, What: fmt.Sprintf(
				"format version changed from %d to %d", known, v)}
		}
	}
	return nil, fmt.Errorf("%s: %w %d (supported: %d)", name, wal.ErrUnknownVersion, v, manifestVersion)
}

// decodeManifest decodes what follows the checksum. It returns nil if that has not the form of version v.
func decodeManifest(b []byte, v uint32) *SegmentState {
	r := &codec.Reader{B: b}
	st := &SegmentState{}
	st.Name = string(r.Take(int(r.U16())))
	st.Last = wal.Position{Index: wal.Index(r.U64()), Term: wal.Term(r.U64())}
	st.NextOffset = int64(r.U64())
	n := int(r.U32())
	if n > len(r.B)/49 {
		r.Bad = true
		n = 0
	}
	for range n {
		s := SegmentInfo{Base: int64(r.U64()), NextOffset: int64(r.U64()), Bytes: int64(r.U64()), Rows: int64(r.U64()), MaxTimestamp: int64(r.U64()), OffsetOfMax: int64(r.U64())}
		s.Sealed = r.U8() == 1
		if v > 1 {
			s.Generation, s.Compacted = r.U32(), r.U8() == 1
			s.DataEnd, s.FirstIndex, s.LastIndex = int64(r.U64()), wal.Index(r.U64()), wal.Index(r.U64())
			r.Bad = r.Bad || s.Compacted && (s.DataEnd < s.Base || s.DataEnd > s.NextOffset)
		}
		if v > 2 {
			s.Aborted, s.Stable = int64(r.U64()), int64(r.U64())
			r.Bad = r.Bad || s.Aborted < 0 || s.Aborted > 1<<50
		}
		if v > 3 {
			s.place = decodePlacement(r)
		}
		if v > 4 {
			s.sealedIn = r.U64()
		}
		r.Bad = r.Bad || s.Base < 0 || s.NextOffset < s.Base || s.Bytes < 0 || s.Rows < 0 || s.Rows > 1<<50
		st.Segments = append(st.Segments, s)
	}
	if v > 1 {
		st.CleanedTo, st.GoneTo, st.Generation = int64(r.U64()), wal.Index(r.U64()), r.U32()
	}
	// In older formats no segment has rows: nothing was aborted, or the program did not write .txn files yet.
	if st.IndexedFrom = st.NextOffset; v > 2 {
		st.IndexedFrom = int64(r.U64())
	}
	if v > 3 {
		st.logged = generations{r.U64(), r.U64()}
	}
	if v > 4 {
		st.purgedTo = r.U64()
		st.resume = decodeResumePoint(r)
	}
	st.Checkpoint = append([]byte(nil), r.Take(int(r.U32()))...)
	if v > 4 {
		st.decodeSummaries(r)
	}
	if r.Bad || len(r.B) > 0 {
		return nil
	}
	return st
}

func appendPlacement(b []byte, p *placement) []byte {
	if p == nil {
		return append(le.AppendUint64(b, 0), 0)
	}
	if p.pendingRows > 0 {
		panic("BUG: a manifest is to cover rows that only the journal has")
	}
	b = append(le.AppendUint64(b, uint64(p.refs)), byte(len(p.spans)))
	for _, s := range p.spans {
		b = le.AppendUint64(le.AppendUint64(le.AppendUint64(b, s.first), s.last), uint64(s.bytes))
	}
	return b
}

func decodePlacement(r *codec.Reader) *placement {
	p, spans := &placement{refs: int64(r.U64())}, int(r.U8())
	r.Bad = r.Bad || p.refs < 0 || p.refs > 1<<50 || spans > maxSpans || (spans == 0) != (p.refs == 0)
	for range spans {
		s := span{r.U64(), r.U64(), int64(r.U64())}
		r.Bad = r.Bad || s.first <= p.lastFile() || s.last < s.first || s.last > 1<<62 || s.bytes < 0
		p.spans = append(p.spans, s)
	}
	if spans == 0 {
		return nil
	}
	return p
}
