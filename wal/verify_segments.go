package wal

import (
	"bufio"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"path"

	"chronik/protocol/batch"
	"chronik/wal/vfs"
)

// checkSegments checks all segments of a group against its manifest, and against the entries that the log
// still has.
func (s *stopped) checkSegments(id GroupID, st *SegmentState, c *chain, g *groupLog, visit visitor) error {
	dir := s.segmentDir(id)
	manifest := path.Join(dir, manifestName)
	if g != nil && g.birth != nil && g.birth.Name != st.Name {
		s.problem(manifest, -1, "the manifest belongs to %q, but the log names group %d %q", st.Name, id, g.birth.Name)
	}
	keep := map[string]bool{manifestName: true}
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
		for _, f := range seg.all() {
			keep[f.name] = true
		}
		c.r.Segments++
		c.r.SegmentBytes += seg.Bytes
		if err := s.checkSegment(dir, seg, c, g, visit); err != nil {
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
	if held, err := readState(s.fs, path.Join(dir, copyName)); err == nil && held.Last.Index > st.Last.Index {
		s.note("%s holds a partial copy from the leader, up to entry %d; the next start resumes it",
			dir, held.Last.Index)
		keep[copyName] = true
		for i := range held.Segments {
			for _, f := range held.Segments[i].all() {
				keep[f.name] = true
			}
		}
	}
	names, err := s.fs.List(dir)
	if err != nil {
		return err
	}
	for _, n := range names {
		if !keep[n] {
			s.note("%s is left over from a crash; the next start removes it", path.Join(dir, n))
		}
	}
	return nil
}

// checkSegment reads one segment from end to end.
func (s *stopped) checkSegment(dir string, seg SegmentInfo, c *chain, g *groupLog, visit visitor) error {
	k := &segmentCheck{stopped: s, c: c, g: g, seg: seg, logName: path.Join(dir, seg.files()[0]), idxName: path.Join(dir, seg.files()[1]), max: -1, offsetOfMax: -1}
	for _, f := range seg.all() {
		name, want := path.Join(dir, f.name), f.size
		switch have := sizeOf(s.fs, name); {
		case have < want:
			s.problem(name, have, "the file has %d bytes, but the manifest says %d", have, want)
			k.short = k.short || f.name != seg.TxnFile()
		case have > want:
			s.note("%s has %d bytes beyond the size in the manifest: an interrupted append", name, have-want)
		}
	}
	if s.salvage && !k.short && !s.indexIntact(k.idxName, seg.Rows) {
		s.problem(k.idxName, -1, "corrupt index; the segment is read without it")
		k.short = true
	}
	if k.short {
		c.next, c.off, c.begun, c.txns.unknown = 0, seg.NextOffset, true, true
		if s.salvage {
			return s.scanSegment(k.logName, min(seg.Bytes, sizeOf(s.fs, k.logName)), visit)
		}
		return nil
	}
	idx, err := s.fs.Open(k.idxName)
	if err != nil {
		return err
	}
	defer idx.Close()
	if k.log, err = s.fs.Open(k.logName); err != nil {
		return err
	}
	defer k.log.Close()
	rows := bufio.NewReaderSize(io.NewSectionReader(idx, 0, seg.Rows*rowSize), int(min(64<<10, seg.Rows*rowSize)))
	var b [rowSize]byte
	for i := range seg.Rows {
		if _, err := io.ReadFull(rows, b[:]); err != nil {
			return fmt.Errorf("%s: %w", k.idxName, err)
		}
		if err := k.row(i, b[:], visit); err != nil {
			return err
		}
		s.meter.add(rowSize)
	}
	k.end()
	return nil
}

// segmentCheck is one segment while it is read.
type segmentCheck struct {
	*stopped
	c                *chain
	g                *groupLog
	seg              SegmentInfo
	log              vfs.File
	logName, idxName string
	pos              int64
	max, offsetOfMax int64
	short            bool
	buf              []byte
}

// row checks one row and, if it has records, its batch.
func (k *segmentCheck) row(i int64, b []byte, visit visitor) error {
	r, ok := decodeRow(b)
	if !ok {
		k.problem(k.idxName, i*rowSize, "checksum mismatch in index entry %d", i)
		k.c.next, k.c.txns.unknown = 0, true
		k.pos = -1
		return nil
	}
	if k.seg.Compacted { // compaction leaves gaps
		if r.index < k.c.next || r.index < k.seg.FirstIndex || r.index > k.seg.LastIndex {
			k.problem(k.idxName, i*rowSize, "found entry %d, expected one from %d to %d",
				r.index, max(k.c.next, k.seg.FirstIndex), k.seg.LastIndex)
		}
		k.c.next = r.index
		if r.base >= k.c.off {
			k.c.off = r.base
		}
	}
	k.c.entry(k.idxName, i*rowSize, r.index, r.term)
	if !k.seg.Compacted {
		k.inLog(&r)
	}
	if r.base < 0 {
		return nil
	}
	if k.pos >= 0 && r.pos != k.pos {
		k.problem(k.idxName, i*rowSize, "index entry %d starts at position %d, but the previous batch ends at %d",
			i, r.pos, k.pos)
	}
	if r.pos < 0 || r.pos+int64(r.length) > k.seg.Bytes {
		k.problem(k.idxName, i*rowSize, "index entry %d points beyond the end of the segment", i)
		k.c.txns.unknown = true
		return nil
	}
	k.pos = r.pos + int64(r.length)
	if int64(cap(k.buf)) < int64(r.length) {
		k.buf = make([]byte, r.length)
	}
	data := k.buf[:r.length]
	if _, err := k.log.ReadAt(data, r.pos); err != nil && !errors.Is(err, io.EOF) {
		return fmt.Errorf("%s at %d: %w", k.logName, r.pos, err)
	}
	k.meter.add(int64(r.length))
	return k.batch(&r, data, visit)
}

func (k *segmentCheck) batch(r *row, data []byte, visit visitor) error {
	out := &located{row: *r, data: data, ok: true, file: k.logName, pos: r.pos}
	before := len(k.Problems)
	if crc32.Checksum(data, castagnoli) != r.crc {
		k.problem(k.logName, r.pos, "the batch at offset %d does not match the CRC in its index entry", r.base)
	}
	h, whole := batch.ParseHeader(data)
	if !whole || h.Size != len(data) {
		k.problem(k.logName, r.pos, "invalid record batch at offset %d", r.base)
		k.c.off, k.c.begun, k.c.txns.unknown = r.last+1, true, true
		return nil
	}
	if got := batch.Checksum(data); got != h.CRC {
		k.problem(k.logName, r.pos, "checksum mismatch in the batch at offset %d: stored CRC %08x, computed %08x",
			r.base, h.CRC, got)
	}
	if int64(h.BaseOffset) != r.base || int64(h.LastOffset()) != r.last || int64(h.MaxTimestamp) != r.timestamp {
		k.problem(k.logName, r.pos, "the batch (offsets %d to %d) and its index entry (%d to %d) differ in offsets "+
			"or timestamps", h.BaseOffset, h.LastOffset(), r.base, r.last)
	}
	out.ok = len(k.Problems) == before
	if !out.ok { // continue after the offsets in the row
		h.BaseOffset, h.LastDelta = 0, 0
		k.c.off, k.c.begun, k.c.txns.unknown = r.last+1, true, true
		k.c.r.Batches++
	} else {
		k.c.batch(k.logName, r.pos, &h, r.term)
		k.c.txns.batch(&h, data)
	}
	if r.timestamp > k.max {
		k.max, k.offsetOfMax = r.timestamp, r.base
	}
	if visit == nil {
		return nil
	}
	out.header, _ = batch.ParseHeader(data)
	return visit(out, true)
}

// inLog compares a row with the copy of its entry that the log may still have.
func (k *segmentCheck) inLog(r *row) {
	if k.g == nil {
		return
	}
	e, ok := k.g.entries[r.index]
	if ok && r.index <= k.g.hs.Commit && (e.Term != r.term || crc32.Checksum(e.Data, castagnoli) != r.crc) {
		k.problem(k.logName, max(r.pos, 0), "entry %d (term %d) differs from the log's entry (term %d)",
			r.index, r.term, e.Term)
	}
}

// end compares what was read with what the manifest says.
func (k *segmentCheck) end() {
	manifest := path.Join(path.Dir(k.logName), manifestName)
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
