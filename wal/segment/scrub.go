package segment

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"path"
	"slices"
	"strconv"

	"chronik/protocol/batch"
	"chronik/wal"
	"chronik/wal/vfs"
)

// Scrubbing reads one segment from end to end, piece by piece, and verifies its rows, their order, and every
// batch.
type Scrubbing struct {
	fs     vfs.FS
	dir    string
	scan   *segmentScan
	seg    SegmentInfo
	crc    uint32
	next   wal.Index
	pos    int64
	offset int64
}

// scrubStep is how much of a segment one step reads, in bytes.
const scrubStep = 1 << 20

// StoredGroups lists the groups that have segments, by number.
func (r *SegmentReader) StoredGroups() ([]wal.GroupID, error) {
	ids, err := listGroups(r.fs, r.dir)
	ids = append(ids, r.catalog.groups()...)
	slices.Sort(ids)
	return slices.Compact(ids), err
}

// listGroups lists the groups that have a directory.
func listGroups(fsys vfs.FS, dir string) (ids []wal.GroupID, err error) {
	names, err := fsys.List(dir)
	for _, n := range names {
		if id, err := strconv.ParseUint(n, 10, 64); err == nil {
			ids = append(ids, wal.GroupID(id))
		}
	}
	return ids, err
}

// Stored returns the segments of a group; nil if it has none, or no longer exists. It also verifies the manifest.
func (r *SegmentReader) Stored(g wal.GroupID) ([]SegmentInfo, error) {
	st, err := readManifest(r.fs, r.groupDir(g))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if st = cmp.Or(r.catalog.state(g), st); st == nil {
		return nil, nil
	}
	return st.Segments, nil
}

// Scrub begins to verify a segment.
func (r *SegmentReader) Scrub(g wal.GroupID, seg SegmentInfo) (*Scrubbing, error) {
	s, err := r.files(g).scan(&seg)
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
	s.scan.takeCost()
	for s.scan.read < scrubStep && s.scan.requests < scrubStep/bytesPerRequest {
		at := s.scan.at * rowSize
		row, _, err := s.scan.next()
		if errors.Is(err, io.EOF) {
			if s.pos != s.seg.Bytes {
				return s.scan.read, false, &wal.CorruptionError{File: s.scan.idxNamed, What: fmt.Sprintf(
					"the index covers %d bytes, but the manifest says %d", s.pos, s.seg.Bytes)}
			}
			err = cmp.Or(RefDamage(s.scan.log), checkTxns(s.fs, s.dir, &s.seg, nil))
			return s.scan.read + int(s.seg.Aborted*txnSize), err == nil, err
		}
		if err != nil {
			return s.scan.read, false, err
		}
		if !s.seg.Compacted && s.next != 0 && row.index != s.next || row.base >= 0 && row.pos != s.pos {
			return s.scan.read, false, &wal.CorruptionError{File: s.scan.idxNamed, Offset: at, What: "index entry out of order"}
		}
		s.next = row.index + 1
		s.offset = max(s.offset, row.last+1)
		s.pos += int64(row.length)
		s.crc = row.digest(s.crc)
	}
	return s.scan.read, false, nil
}

// Resume skips the batches below an offset. Their rows are still read, for the digest.
func (s *Scrubbing) Resume(offset int64) { s.scan.skipTo, s.offset = offset, offset }

// Reached returns the offset below which the batches are verified, and their size.
func (s *Scrubbing) Reached() (offset, bytes int64) { return s.offset, s.pos }

// Requests returns about how many disk requests the last Step took.
func (s *Scrubbing) Requests() int { return s.scan.requests }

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
	s, err := r.files(g).open(&segs[i])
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
	return path.Base(file) == f[0] || path.Base(file) == f[1] || s.place != nil && path.Base(file) == refName(s.Base, s.Generation) ||
		s.Aborted > 0 && path.Base(file) == s.TxnFile()
}
