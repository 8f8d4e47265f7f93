package segment

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"syscall"

	"chronik/protocol/batch"
	"chronik/wal"
	"chronik/wal/vfs"
)

// Scrubbing reads one segment from end to end, piece by piece, and verifies its rows, their order, and every
// batch.
type Scrubbing struct {
	fs   vfs.FS
	dir  string
	scan *segmentScan
	seg  SegmentInfo
	crc  uint32
	next wal.Index
	pos  int64
}

// scrubStep is how much of a segment one step reads, in bytes.
const scrubStep = 1 << 20

// StoredGroups lists the groups that have segments, by number.
func (r *SegmentReader) StoredGroups() ([]wal.GroupID, error) {
	names, err := r.fs.List(r.dir)
	if err != nil {
		return nil, err
	}
	var out []wal.GroupID
	for _, n := range names {
		if id, err := strconv.ParseUint(n, 10, 64); err == nil {
			out = append(out, wal.GroupID(id))
		}
	}
	slices.Sort(out)
	return out, nil
}

// Stored returns the segments of a group; nil if it has none, or no longer exists.
func (r *SegmentReader) Stored(g wal.GroupID) ([]SegmentInfo, error) {
	st, err := readManifest(r.fs, r.groupDir(g))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return st.Segments, nil
}

// Scrub begins to verify a segment.
func (r *SegmentReader) Scrub(g wal.GroupID, seg SegmentInfo) (*Scrubbing, error) {
	s, err := scanSegment(r.fs, r.groupDir(g), &seg)
	if err != nil {
		return nil, gone(path.Join(r.groupDir(g), seg.files()[0]), err)
	}
	return &Scrubbing{fs: r.fs, dir: r.groupDir(g), scan: s, seg: seg}, nil
}

// gone returns a *CorruptionError if a file is missing, and other errors as they are.
func gone(name string, err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return &wal.CorruptionError{File: name, What: "listed in the manifest but missing"}
	}
	return err
}

// Step verifies the next piece and returns its size. A *CorruptionError names the first place that does not
// verify.
func (s *Scrubbing) Step() (n int, done bool, err error) {
	s.scan.read = 0
	for s.scan.read < scrubStep {
		at := s.scan.at * rowSize
		row, _, err := s.scan.next()
		if errors.Is(err, io.EOF) {
			if s.pos != s.seg.Bytes {
				return s.scan.read, false, &wal.CorruptionError{File: s.scan.idxNamed, What: fmt.Sprintf(
					"the index covers %d bytes, but the manifest says %d", s.pos, s.seg.Bytes)}
			}
			err = checkTxns(s.fs, s.dir, &s.seg, nil)
			return s.scan.read + int(s.seg.Aborted*txnSize), err == nil, err
		}
		if err != nil {
			return s.scan.read, false, err
		}
		if !s.seg.Compacted && s.next != 0 && row.index != s.next || row.base >= 0 && row.pos != s.pos {
			return s.scan.read, false, &wal.CorruptionError{File: s.scan.idxNamed, Offset: at, What: "index entry out of order"}
		}
		s.next = row.index + 1
		s.pos += int64(row.length)
		s.crc = row.digest(s.crc)
	}
	return s.scan.read, false, nil
}

// Digest is the rolling checksum of the rows read so far; each row contains the checksum of its batch.
func (s *Scrubbing) Digest() uint32 { return s.crc }

// Close closes the files.
func (s *Scrubbing) Close() { s.scan.close() }

// digest adds the row to a rolling checksum. It leaves out the row's own checksum, since all data that is
// followed by its own CRC has the same CRC.
func (r row) digest(crc uint32) uint32 {
	var b [rowSize]byte
	r.encode(b[:])
	return crc32.Update(crc, castagnoli, b[:rowSize-4])
}

// Digest identifies the content of a replica's segment. Sealed segments that were never compacted are the
// same on all replicas.
type Digest struct {
	Rows int64 // 0: it has no such segment
	CRC  uint32
}

// Digest computes the rolling checksum of a sealed segment from its rows.
func (r *SegmentReader) Digest(g wal.GroupID, base int64) (d Digest, err error) {
	segs, err := r.Stored(g)
	if err != nil {
		return d, err
	}
	i := slices.IndexFunc(segs, func(s SegmentInfo) bool { return s.Base == base && s.Sealed && !s.Compacted })
	if i < 0 {
		return d, nil
	}
	s, err := openFiles(r.fs, r.groupDir(g), base, segs[i].Generation, segs[i].Rows)
	if err != nil {
		return d, gone(path.Join(r.groupDir(g), segs[i].files()[0]), err)
	}
	defer s.close()
	for k := range segs[i].Rows {
		row, err := s.row(k)
		if err != nil {
			return d, err
		}
		d.CRC = row.digest(d.CRC)
	}
	d.Rows = segs[i].Rows
	return d, nil
}

// Mend replaces damaged entries of a segment by those of a peer. They begin with row At, at position Pos of
// the .log file. With Other, entries that do verify are replaced, too: most replicas have something else.
type Mend struct {
	Group      wal.GroupID
	Base       int64
	Generation uint32
	At, Pos    int64
	Entries    []SegmentEntry
	Other      bool
}

// Mend overwrites what differs, in place, and syncs it. Names, sizes and the manifest do not change, and
// after a crash only what was damaged before can be damaged. A row or batch that verifies is never replaced,
// unless Other is set. If why is not empty, it says why nothing was written.
func (s *Segments) Mend(m *Mend) (why string, err error) {
	p := s.groups[m.Group]
	if p == nil || p.held != nil {
		return "the segments are being replaced", nil
	}
	i := slices.IndexFunc(p.state.Segments, func(x SegmentInfo) bool { return x.Base == m.Base && x.Generation == m.Generation })
	if i < 0 || p.state.Segments[i].Compacted || m.At+int64(len(m.Entries)) > p.state.Segments[i].Rows {
		return "the segment has changed", nil
	}
	if i == len(p.state.Segments)-1 { // the writer has to open the file again, since it may remember its end
		if err := p.leaveFiles(s.fs); err != nil {
			return "", err
		}
	}
	names := p.state.Segments[i].files()
	var files [2]vfs.File
	for k := range files {
		if files[k], err = p.openOrCreate(s.fs, names[k]); err != nil {
			return room(err)
		}
		defer files[k].Close()
	}
	if err := syncNames(s.fs, p); err != nil {
		return "", err
	}
	log, idx := files[0], files[1]
	rows := make([]row, len(m.Entries))
	bad := make([]bool, len(m.Entries)) // of the rows
	pos := m.Pos
	for k := range m.Entries {
		rows[k] = rowOf(&m.Entries[k], pos)
		pos += int64(rows[k].length)
		var b [rowSize]byte
		n, _ := idx.ReadAt(b[:], (m.At+int64(k))*rowSize)
		have, ok := decodeRow(b[:])
		ok = ok && n == rowSize
		if bad[k] = !ok || have != rows[k]; ok && bad[k] && !m.Other {
			return fmt.Sprintf("the peer's entry %d does not match the local index", rows[k].index), nil
		}
	}
	if pos > p.state.Segments[i].Bytes {
		return "the peer's entries do not match the segment", nil
	}
	for k := range rows {
		e := &m.Entries[k]
		have := make([]byte, rows[k].length)
		if n, _ := log.ReadAt(have, rows[k].pos); rows[k].base >= 0 && (n < len(have) || crc32.Checksum(have, castagnoli) != rows[k].crc) {
			if _, err := log.WriteAt(e.Data, rows[k].pos); err != nil {
				return room(err)
			}
		}
		if bad[k] {
			var b [rowSize]byte
			rows[k].encode(b[:])
			if _, err := idx.WriteAt(b[:], (m.At+int64(k))*rowSize); err != nil {
				return room(err)
			}
		}
	}
	return "", vfs.SyncAll(s.fs, []vfs.File{log, idx})
}

// room turns ENOSPC into a reason to try again later.
func room(err error) (string, error) {
	if errors.Is(err, syscall.ENOSPC) {
		return "not enough disk space", nil
	}
	return "", err
}

// rowOf returns the row of an entry whose batch is at pos.
func rowOf(e *SegmentEntry, pos int64) row {
	r := row{index: e.Index, term: e.Term, kind: e.Type, pos: pos, base: -1, last: -1, timestamp: e.MaxTimestamp, crc: e.RowCRC}
	if e.RowCRC == 0 {
		r.crc = batch.Whole(e.Data)
	}
	if e.BaseOffset >= 0 {
		r.base, r.last, r.length = e.BaseOffset, e.LastOffset, uint32(len(e.Data))
	}
	return r
}

// File returns the name of the segment's .log file.
func (s *SegmentInfo) File() string { return s.files()[0] }

// Has reports whether a file belongs to the segment.
func (s *SegmentInfo) Has(file string) bool {
	f := s.files()
	return path.Base(file) == f[0] || path.Base(file) == f[1] || s.Aborted > 0 && path.Base(file) == s.TxnFile()
}
