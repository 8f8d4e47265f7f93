package verify

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"path"

	"chronik/protocol/batch"
	"chronik/wal"
	"chronik/wal/segment"
)

// checkSegments checks all segments of a group against its manifest, and against the entries that the log
// still has.
func (s *stopped) checkSegments(id wal.GroupID, st *segment.SegmentState, c *chain, g *wal.StoredGroup, visit visitor) error {
	dir := s.reader.Dir(id)
	manifest := path.Join(dir, segment.ManifestName)
	if g != nil && g.Birth != nil && g.Birth.Name != st.Name {
		s.problem(manifest, -1, "the manifest belongs to %q, but the log names group %d %q", st.Name, id, g.Birth.Name)
	}
	c.txns.from = st.IndexedFrom
	for i, seg := range st.Segments {
		last := i == len(st.Segments)-1
		if !seg.Sealed && !last {
			s.problem(manifest, -1, "segment %d is not sealed, but others follow it", seg.Base)
		}
		if c.begun && seg.Base != c.off {
			s.problem(manifest, -1, "segment %d follows offset %d", seg.Base, c.off-1)
		}
		c.off, c.begun = seg.Base, true
		c.r.Segments++
		c.r.SegmentBytes += seg.Bytes
		if err := s.checkSegment(id, seg, c, g, visit); err != nil {
			return err
		}
	}
	if c.begun && c.off != st.NextOffset {
		s.problem(manifest, -1, "the manifest's next offset is %d, but the batches end at %d", st.NextOffset, c.off-1)
	}
	if !c.begun {
		c.off, c.begun = st.NextOffset, true
	}
	if c.next > st.Last.Index+1 {
		s.problem(manifest, -1, "the manifest ends at entry %d, but the indexes end at %d", st.Last.Index, c.next-1)
	} else if c.next != 0 && c.next <= st.Last.Index {
		s.note("%s has no index entries for entries %d to %d, which hold no records: a copy from the leader was "+
			"interrupted", dir, c.next, st.Last.Index)
	}
	c.next, c.term = st.Last.Index+1, max(c.term, st.Last.Term)
	if held := s.reader.Unfinished(id, st); held != nil {
		s.note("%s holds a partial copy from the leader, up to entry %d; the next start resumes it",
			dir, held.Last.Index)
	}
	names, err := s.reader.Leftovers(id, st)
	for _, n := range names {
		s.note("%s is left over from a crash; the next start removes it", path.Join(dir, n))
	}
	return err
}

// checkSegment reads one segment from end to end.
func (s *stopped) checkSegment(id wal.GroupID, seg segment.SegmentInfo, c *chain, g *wal.StoredGroup, visit visitor) error {
	dir := s.reader.Dir(id)
	k := &segmentCheck{stopped: s, c: c, g: g, seg: seg, logName: path.Join(dir, seg.File()), idxName: path.Join(dir, seg.IndexFile()), max: -1, offsetOfMax: -1}
	for _, f := range seg.Files() {
		name, want := path.Join(dir, f.Name), f.Size
		switch have := sizeOf(s.fs, name); {
		case have < want && path.Ext(name) == ".ref" && s.reader.Drained(&seg):
			s.note("%s is truncated or missing, but no longer needed", name)
		case have < want && !f.Sparse:
			s.problem(name, have, "the file has %d bytes, but the manifest says %d", have, want)
			k.short = k.short || f.Name != seg.TxnFile()
		case have > want:
			s.note("%s has %d bytes beyond the size in the manifest: an interrupted append", name, have-want)
		}
	}
	if k.short {
		c.next, c.off, c.begun, c.txns.unknown = 0, seg.NextOffset, true, true
		return nil
	}
	problems := len(s.Problems)
	var err error
	if k.log, err = s.reader.Batches(id, &seg); err != nil {
		return err
	}
	defer func() { _ = k.log.Close() }()
	err = s.reader.Index(id, &seg, func(i int64, r *segment.Row) error {
		s.meter.add(segment.RowSize)
		return k.row(i, r, visit)
	})
	if err == nil {
		k.end()
		k.references(len(s.Problems) > problems)
	}
	return err
}

// segmentCheck is one segment while it is read.
type segmentCheck struct {
	*stopped
	c                *chain
	g                *wal.StoredGroup
	seg              segment.SegmentInfo
	log              segment.Batches
	logName, idxName string
	pos              int64
	max, offsetOfMax int64
	short            bool
	buf              []byte
}

// row checks one row and, if it has records, its batch.
func (k *segmentCheck) row(i int64, r *segment.Row, visit visitor) error {
	if r == nil {
		k.problem(k.idxName, i*segment.RowSize, "checksum mismatch in index entry %d", i)
		k.c.next, k.c.txns.unknown = 0, true
		k.pos = -1
		return nil
	}
	if k.seg.Compacted { // compaction leaves gaps
		if r.Index < k.c.next || r.Index < k.seg.FirstIndex || r.Index > k.seg.LastIndex {
			k.problem(k.idxName, i*segment.RowSize, "found entry %d, expected one from %d to %d",
				r.Index, max(k.c.next, k.seg.FirstIndex), k.seg.LastIndex)
		}
		k.c.next = r.Index
		if r.Base >= k.c.off {
			k.c.off = r.Base
		}
	}
	if k.c.mirror && r.Base >= 0 { // a rebuilt index has only a lower bound for the term of a mirrored batch
		r.Term = max(r.Term, k.c.term)
	}
	k.c.entry(k.idxName, i*segment.RowSize, r.Index, r.Term)
	if !k.seg.Compacted {
		k.inLog(r)
	}
	if r.Base < 0 {
		return nil
	}
	if k.pos >= 0 && r.Pos != k.pos {
		k.problem(k.idxName, i*segment.RowSize, "index entry %d starts at position %d, but the previous batch ends at %d",
			i, r.Pos, k.pos)
	}
	if r.Pos < 0 || r.Pos+int64(r.Length) > k.seg.Bytes {
		k.problem(k.idxName, i*segment.RowSize, "index entry %d points beyond the end of the segment", i)
		k.c.txns.unknown = true
		return nil
	}
	k.pos = r.Pos + int64(r.Length)
	if int64(cap(k.buf)) < int64(r.Length) {
		k.buf = make([]byte, r.Length)
	}
	data := k.buf[:r.Length]
	if _, err := k.log.ReadAt(data, r.Pos); err != nil && !errors.Is(err, io.EOF) {
		return fmt.Errorf("%s at %d: %w", k.logName, r.Pos, err)
	}
	k.meter.add(int64(r.Length))
	return k.batch(r, data, visit)
}

func (k *segmentCheck) batch(r *segment.Row, data []byte, visit visitor) error {
	out := &located{row: *r, data: data, ok: true}
	out.file, out.pos = segment.Where(k.log, k.logName, r.Pos)
	before := len(k.Problems)
	if crc32.Checksum(data, castagnoli) != r.CRC {
		k.problem(k.logName, r.Pos, "the batch at offset %d does not match the CRC in its index entry", r.Base)
		if out.file != k.logName {
			k.problem(out.file, out.pos, "the corrupt batch of %s at offset %d is stored here", k.c.r.Name, r.Base)
		} else if file := segment.MissingFile(k.log, r.Pos); file != "" {
			k.problem(k.logName, r.Pos, "the batch at offset %d was written to %s; that file is gone", r.Base, file)
		}
	}
	h, whole := batch.ParseHeader(data)
	if !whole || h.Size != len(data) {
		k.problem(k.logName, r.Pos, "invalid record batch at offset %d", r.Base)
		k.c.off, k.c.begun, k.c.txns.unknown = r.Last+1, true, true
		return nil
	}
	if got := batch.Checksum(data); got != h.CRC {
		k.problem(k.logName, r.Pos, "checksum mismatch in the batch at offset %d: stored CRC %08x, computed %08x",
			r.Base, h.CRC, got)
	}
	if int64(h.BaseOffset) != r.Base || int64(h.LastOffset()) != r.Last || int64(h.MaxTimestamp) != r.Timestamp {
		k.problem(k.logName, r.Pos, "the batch (offsets %d to %d) and its index entry (%d to %d) differ in offsets "+
			"or timestamps", h.BaseOffset, h.LastOffset(), r.Base, r.Last)
	}
	out.ok = len(k.Problems) == before
	if !out.ok { // continue after the offsets in the row
		h.BaseOffset, h.LastDelta = 0, 0
		k.c.off, k.c.begun, k.c.txns.unknown = r.Last+1, true, true
		k.c.r.Batches++
	} else {
		k.c.batch(k.logName, r.Pos, &h, r.Term)
		k.c.txns.batch(&h, data)
	}
	if r.Timestamp > k.max {
		k.max, k.offsetOfMax = r.Timestamp, r.Base
	}
	if visit == nil {
		return nil
	}
	out.header, _ = batch.ParseHeader(data)
	return visit(out, true)
}

// references reports a damaged reference. If all batches verify, it is that of a drained one, and does no harm.
func (k *segmentCheck) references(damaged bool) {
	switch err := segment.RefDamage(k.log); {
	case err == nil:
	case damaged:
		_ = k.failed(err) // it is always a *wal.CorruptionError
	default:
		k.note("%v; no batch depends on it", err)
	}
}

// inLog compares a row with the copy of its entry that the log may still have.
func (k *segmentCheck) inLog(r *segment.Row) {
	if k.g == nil {
		return
	}
	e, ok := k.g.Entries[r.Index]
	if ok && r.Index <= k.g.HardState.Commit && (e.Term != r.Term && !k.c.mirror || crc32.Checksum(e.Data, castagnoli) != r.CRC) {
		k.problem(k.logName, max(r.Pos, 0), "entry %d (term %d) differs from the log's entry (term %d)",
			r.Index, r.Term, e.Term)
	}
}

// end compares what was read with what the manifest says.
func (k *segmentCheck) end() {
	manifest := path.Join(path.Dir(k.logName), segment.ManifestName)
	if k.pos >= 0 && k.pos != k.seg.Bytes {
		k.problem(k.idxName, -1, "the index covers %d bytes, but the manifest says %d", k.pos, k.seg.Bytes)
	}
	if k.seg.Compacted {
		if k.c.off != k.seg.DataEnd {
			k.problem(manifest, -1, "the manifest says the records of segment %d end before offset %d, but they end "+
				"before %d", k.seg.Base, k.seg.DataEnd, k.c.off)
		}
		k.c.off, k.c.next = k.seg.NextOffset, k.seg.LastIndex+1
	}
	k.txns()
	if k.c.off != k.seg.NextOffset {
		k.problem(manifest, -1, "the manifest says segment %d ends before offset %d, but its batches end before %d",
			k.seg.Base, k.seg.NextOffset, k.c.off)
	}
	if k.pos >= 0 && (k.max != k.seg.MaxTimestamp || k.offsetOfMax != k.seg.OffsetOfMax) {
		k.problem(manifest, -1, "the manifest says the largest timestamp of segment %d is %d at offset %d, but it "+
			"is %d at %d", k.seg.Base, k.seg.MaxTimestamp, k.seg.OffsetOfMax, k.max, k.offsetOfMax)
	}
}
