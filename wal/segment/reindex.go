package segment

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path"
	"slices"
	"syscall"

	"chronik/protocol/batch"
	"chronik/wal"
	"chronik/wal/vfs"
	"chronik/wal/vfs/failpoint"
)

// checkedRows is how many bytes of indexes a start checks for damage, for all groups together, which takes
// some 30 ms. Damage in other rows is found when they are read.
const checkedRows = 64 << 20

// indexWhole reports whether a segment's index has all its rows and, as far as budget allows checking them,
// whether they verify.
func indexWhole(fsys vfs.FS, dir string, seg *SegmentInfo, budget *int64) (bool, error) {
	name, want := path.Join(dir, seg.files()[1]), seg.filedRows()*rowSize
	if want == 0 && seg.place != nil {
		return true, nil
	}
	have, err := fsys.Stat(name)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil || have < want {
		return false, err
	}
	if *budget < want {
		return true, nil
	}
	*budget -= want
	f, err := fsys.Open(name)
	if err != nil {
		return false, err
	}
	defer func() { _ = f.Close() }()
	buf := make([]byte, scanRows*rowSize)
	for at := int64(0); at < want; {
		n := int(min(int64(len(buf)), want-at))
		if got, err := f.ReadAt(buf[:n], at); got < n {
			if errors.Is(err, syscall.EIO) {
				err = nil // a bad sector is damage, too
			}
			return false, err
		}
		for b := buf[:n]; len(b) > 0; b = b[rowSize:] {
			if _, ok := decodeRow(b); !ok {
				return false, nil
			}
		}
		at += int64(n)
	}
	return true, nil
}

// IndexRestore rebuilds the index of one segment from its batches, piece by piece. Batches do not contain
// their index in the Raft log. Rows that still verify do; without them, each row gets the lowest index that
// its batch can have had. Rows of entries without records are lost if they are damaged. The segment then
// counts as one with gaps, and replicas that copy it go by offsets.
type IndexRestore struct {
	Group      wal.GroupID
	Base       int64
	Generation uint32

	temp    string // the path of the new index, until it is complete
	written int64  // bytes in temp
	rows    []byte // of the current step

	first wal.Index // of the segment
	index wal.Index // the lowest that the next row can have
	term  wal.Term  // likewise; it is above the epoch of a mirrored batch
	pos   int64     // of the next batch
	next  int64     // the lowest offset that it can have
	seen  int64     // number of rows of the damaged index that were checked
}

// RestoreIndex starts to rebuild a segment's index. If why is not empty, it cannot: the segment is gone
// or being replaced, or nothing says at which index it begins.
func (s *Segments) RestoreIndex(g wal.GroupID, base int64, generation uint32) (x *IndexRestore, why string) {
	p, i := s.standing(g, base, generation)
	if i < 0 {
		return nil, noRestore
	}
	x, err := p.beginIndex(s.fs, i)
	if err != nil {
		return nil, err.Error()
	}
	x.Group, x.Base, x.Generation = g, base, generation
	return x, ""
}

// StepIndex is for an index what StepRestore is for a .txn file. The segment may have fewer rows
// afterwards (Result).
func (s *Segments) StepIndex(x *IndexRestore) (n int, done bool, why string, err error) {
	defer func() {
		if why != "" {
			x.discard(s.fs)
		}
	}()
	p, i := s.standing(x.Group, x.Base, x.Generation)
	if i < 0 {
		return 0, false, noRestore, nil
	}
	if ok, err := s.fold(x.Group); !ok {
		return 0, false, "not enough disk space", err
	}
	n, done, err = p.stepIndex(s.fs, i, x)
	s.set(p, p.state)
	if errors.Is(err, syscall.ENOSPC) {
		return n, false, "not enough disk space", nil
	}
	return n, done && err == nil, "", err
}

// Result says which segments a group has.
func (s *Segments) Result(g wal.GroupID) (res SegmentResult) {
	if p := s.groups[g]; p != nil {
		res = p.state.result()
	}
	return res
}

// standing finds a segment. i is -1 if it no longer exists, or if its group's segments are being replaced.
func (s *Segments) standing(g wal.GroupID, base int64, generation uint32) (p *partition, i int) {
	if p = s.groups[g]; p == nil || p.held != nil {
		return p, -1
	}
	return p, slices.IndexFunc(p.state.Segments, func(x SegmentInfo) bool { return x.Base == base && x.Generation == generation })
}

// reindex rebuilds the index of a segment at once.
func (p *partition) reindex(fsys vfs.FS, i int) error {
	x, err := p.beginIndex(fsys, i)
	for done := false; err == nil && !done; {
		_, done, err = p.stepIndex(fsys, i, x)
	}
	return err
}

func (p *partition) beginIndex(fsys vfs.FS, i int) (*IndexRestore, error) {
	first, err := p.firstIndexOf(fsys, i)
	seg := &p.state.Segments[i]
	return &IndexRestore{temp: path.Join(p.dir, seg.files()[1]+".new"), first: first, index: first, next: seg.Base}, err
}

// stepIndex reads a piece of the segment; after the last one it puts the new index into force.
func (p *partition) stepIndex(fsys vfs.FS, i int, x *IndexRestore) (n int, done bool, err error) {
	seg := &p.state.Segments[i]
	defer func() {
		if err != nil {
			x.discard(fsys)
		}
	}()
	if x.written > 0 {
		size, err := fsys.Stat(x.temp)
		if err != nil || size != x.written { // clean has removed it between two steps: start again
			*x = IndexRestore{Group: x.Group, Base: x.Base, Generation: x.Generation, temp: x.temp,
				first: x.first, index: x.first, next: seg.Base}
		}
	}
	idx, err := p.openOrCreate(fsys, seg.files()[1]) // the file may be missing
	if err != nil {
		return 0, false, err
	}
	_ = idx.Close()
	s, err := p.open(seg)
	if err != nil {
		return 0, false, gone(path.Join(p.dir, seg.files()[0]), err)
	}
	n, err = x.read(s, seg)
	s.close()
	if err == nil {
		err = x.write(fsys, x.pos >= seg.Bytes)
	}
	if err != nil || x.pos < seg.Bytes {
		return n, false, err
	}
	return n, true, p.putIndex(fsys, i, x)
}

// write appends the rows of a step to the new index, and syncs it after the last step.
func (x *IndexRestore) write(fsys vfs.FS, last bool) error {
	open := fsys.Open
	if x.written == 0 {
		open = fsys.Create
	}
	f, err := open(x.temp)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(x.rows, x.written)
	x.written += int64(len(x.rows))
	x.rows = x.rows[:0]
	if err == nil && last {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// discard removes the unfinished index. If that fails, a later start does.
func (x *IndexRestore) discard(fsys vfs.FS) {
	if x.written > 0 {
		_ = fsys.Remove(x.temp)
	}
}

// putIndex replaces the index. After a crash before the manifest has the new number of rows, the index is too
// short, and is rebuilt again.
func (p *partition) putIndex(fsys vfs.FS, i int, x *IndexRestore) error {
	next := p.state
	next.Segments = slices.Clone(next.Segments) // replicas still use the old slice
	if err := p.filePending(&next); err != nil {
		return cmp.Or(p.releaseFiles(fsys), err)
	}
	// The writer has to open the new file.
	if err := errors.Join(p.leaveFiles(fsys), syncNames(fsys, p)); err != nil {
		return err
	}
	seg := next.Segments[i]
	n := x.written / rowSize
	if n != seg.Rows {
		if err := p.dropSummary(next, i); err != nil {
			return err
		}
		seg.times = timeSummary{}
	}
	failpoint.Here(failpoint.ReplacementWritten)
	if err := fsys.Rename(x.temp, path.Join(p.dir, seg.files()[1])); err != nil {
		return err
	}
	failpoint.Here(failpoint.ReplacementRenamed)
	if err := fsys.SyncDir(p.dir); err != nil {
		return err
	}
	if n == seg.Rows {
		return nil
	}
	if !seg.Compacted {
		seg.Compacted, seg.DataEnd, seg.FirstIndex, seg.LastIndex = true, seg.NextOffset, x.first, x.first+wal.Index(seg.Rows)-1
	}
	seg.Rows = n
	next.Segments[i] = seg
	err := wal.ReplaceFile(fsys, p.dir, manifestName, encodeManifest(&next))
	if err == nil {
		p.state = next
	}
	return err
}

// firstIndexOf returns the first Raft index that a segment covers. If only its damaged index has it, it is
// derived from the neighbours.
func (p *partition) firstIndexOf(fsys vfs.FS, i int) (wal.Index, error) {
	seg := &p.state.Segments[i]
	edge := func(j int, last bool) (wal.Index, bool) {
		x := &p.state.Segments[j]
		if x.Compacted {
			if last {
				return x.LastIndex, true
			}
			return x.FirstIndex, true
		}
		s, err := p.open(x)
		if err != nil || x.Rows == 0 {
			return 0, false
		}
		defer s.close()
		at := int64(0)
		if last {
			at = x.Rows - 1
		}
		r, err := s.row(at)
		return r.index, err == nil
	}
	if seg.Compacted {
		return seg.FirstIndex, nil
	}
	if i == 0 && seg.Base == 0 {
		return 1, nil
	}
	if i > 0 {
		if last, ok := edge(i-1, true); ok {
			return last + 1, nil
		}
	}
	if i+1 < len(p.state.Segments) {
		if next, ok := edge(i+1, false); ok && next > wal.Index(seg.Rows) {
			return next - wal.Index(seg.Rows), nil
		}
	}
	if i == len(p.state.Segments)-1 && p.state.Last.Index >= wal.Index(seg.Rows) {
		return p.state.Last.Index + 1 - wal.Index(seg.Rows), nil
	}
	return 0, &wal.CorruptionError{File: path.Join(p.dir, seg.files()[1]), What: "the file and its indexes are corrupt"}
}

// read verifies the next batches and builds their rows.
func (x *IndexRestore) read(s *openSegment, seg *SegmentInfo) (n int, err error) {
	damaged := func(what string) error {
		return &wal.CorruptionError{File: s.name, Offset: x.pos, What: what + ", and the segment's index is also corrupt"}
	}
	buf := make([]byte, scanWindow)
	for x.pos < seg.Bytes && n < stepBytes {
		head := int(min(batch.HeaderSize, seg.Bytes-x.pos))
		if got, err := s.log.ReadAt(buf[:head], x.pos); got < head {
			return n, damaged(fmt.Sprintf("short read (%d of %d bytes): %v", got, head, err))
		}
		size, ok := batch.Size(buf[:head])
		if !ok || int64(size) > seg.Bytes-x.pos {
			return n, damaged("invalid record batch")
		}
		if cap(buf) < size {
			buf = make([]byte, size)
		}
		b := buf[:size]
		if got, err := s.log.ReadAt(b, x.pos); got < size {
			return n, damaged(fmt.Sprintf("short read (%d of %d bytes): %v", got, size, err))
		}
		h, ok := batch.ParseHeader(b)
		if !ok || !batch.Intact(b) {
			return n, damaged("batch checksum mismatch")
		}
		if base := int64(h.BaseOffset); base < x.next || base > x.next && !seg.Compacted {
			return n, damaged(fmt.Sprintf("a batch at offset %d follows %d", base, x.next-1))
		}
		crc := crc32.Checksum(b, castagnoli)
		had, ok := x.had(s)
		if ok && had.crc != crc { // a batch's own CRC does not cover its offset and epoch
			return n, damaged("a batch does not match its index entry")
		}
		term := max(x.term, had.term, wal.Term(max(h.LeaderEpoch, 0)))
		x.add(&row{index: max(x.index, had.index), term: term, kind: wal.EntryNormal, length: uint32(size), pos: x.pos, base: int64(h.BaseOffset),
			last: int64(h.LastOffset()), crc: crc, timestamp: int64(h.MaxTimestamp)})
		x.next, x.pos, n = int64(h.NextOffset()), x.pos+int64(size), n+size
	}
	if x.pos < seg.Bytes {
		return n, nil
	}
	x.had(s)
	if x.next != seg.End() {
		return n, damaged(fmt.Sprintf("the batches end before offset %d, but the manifest says %d", x.next, seg.End()))
	}
	return n, nil
}

// had returns the row that the damaged index has for the next batch, if that row verifies. Rows before it
// that belong to entries without records are kept.
func (x *IndexRestore) had(s *openSegment) (row, bool) {
	for ; x.seen < s.rows; x.seen++ {
		r, err := s.row(x.seen)
		switch {
		case err != nil || r.pos < x.pos:
		case r.pos > x.pos:
			return row{}, false
		case r.base >= 0:
			return r, true
		case r.index >= x.index:
			x.add(&r)
		}
	}
	return row{}, false
}

func (x *IndexRestore) add(r *row) {
	var enc [rowSize]byte
	r.encode(enc[:])
	x.rows = append(x.rows, enc[:]...)
	x.index, x.term = r.index+1, r.term
}
