package segment

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sort"
	"syscall"

	"chronik/wal"
	"chronik/wal/vfs"
	"chronik/wal/vfs/failpoint"
)

// The layout is drawn in FORMAT.md.
const (
	manifestMagic   = "CHRONIKM"
	manifestVersion = 3 // 1 is written while nothing was compacted, 2 while nothing was aborted
	manifestName    = "manifest"
	rowSize         = 64
)

// SegmentState is what a group has in segments, according to its manifest.
type SegmentState struct {
	Name       string
	Checkpoint []byte
	Last       wal.Position
	NextOffset int64
	Segments   []SegmentInfo
	CleanedTo  int64     // the log is compacted up to this offset
	GoneTo     wal.Index // entries up to here may have been tombstones or markers that compaction has removed
	// Generation is the newest in the names of the files. Odd ones belong to compacted segments, even ones to
	// others.
	Generation uint32
	// IndexedFrom is the offset from which on every abort marker has a row in its segment's .txn file.
	// Transactions aborted below it, by older versions, are named in the checkpoint.
	IndexedFrom int64

	// Copy is the unfinished copy (SegmentAppend.Hold) that an earlier process left, with its own Checkpoint.
	// It must be continued or reverted. Only Groups sets it. If the manifest never covered anything of the
	// group, Last is zero.
	Copy *SegmentState
}

// partition is what the segment writer knows of one group's directory.
type partition struct {
	dir   string
	state SegmentState
	log   vfs.File // the open segment's files, nil until needed
	idx   vfs.File
	txn   vfs.File // nil unless it has unsynced rows
	dirty bool     // they were written to and are not synced

	reindexed int // number of damaged indexes that were rebuilt

	held     *SegmentState // the unfinished copy, which the manifest does not cover
	noted    bool          // copyName exists
	obsolete []SegmentInfo // to be removed when the manifest covers held

	stays   bool // it is in Segments.open
	unnamed bool // dir has new files whose names are not durable
}

// Segments writes the segments of all groups. It has one owner, the segment writer; readers use
// SegmentReader.
type Segments struct {
	fs     vfs.FS
	dir    string
	groups map[wal.GroupID]*partition
	open   []*partition // groups whose files stay open, in the order of opening
	left   bool         // Leaving has something to do
	moved  bool         // group directories were created or removed since dir was synced
	// reserved is the size of the reserve (see reserveName), wanted the size that it should have, in bytes.
	reserved, wanted int64
	// Reindexed is how many segments had a missing or damaged index that was rebuilt when they were opened.
	Reindexed int
	// Damaged has the damage that OpenSegments found: files that are too short or missing, and manifests that
	// do not verify.
	Damaged map[wal.GroupID][]*wal.CorruptionError
}

func logName(base int64, generation uint32) string { return segmentName(base, generation) + ".log" }
func idxName(base int64, generation uint32) string { return segmentName(base, generation) + ".idx" }

func segmentName(base int64, generation uint32) string {
	if generation == 0 {
		return fmt.Sprintf("%020d", base)
	}
	return fmt.Sprintf("%020d-%d", base, generation)
}

// Groups returns what every group has in segments.
func (s *Segments) Groups() map[wal.GroupID]*SegmentState {
	out := map[wal.GroupID]*SegmentState{}
	for id, p := range s.groups {
		st := p.state
		st.Copy = p.held
		out[id] = &st
	}
	return out
}

// next returns the state that an append starts from.
func (p *partition) next(fsys vfs.FS, a *SegmentAppend) (SegmentState, error) {
	from := p.state
	if p.held != nil {
		from = *p.held
	}
	next := from
	next.Segments = append([]SegmentInfo(nil), from.Segments...)
	next.Name, next.Checkpoint = a.Name, a.Checkpoint
	if !a.Restart && a.Hold {
		return next, crowds(fsys, p.dir, littleCopyRoom, p.written)
	}
	if !a.Restart {
		return next, nil
	}
	if err := p.forgetCopy(fsys); err != nil {
		return next, err
	}
	p.closeFiles()
	p.held = nil
	p.obsolete = nil
	next.Segments, next.NextOffset, next.Last = nil, a.NextOffset, wal.Position{}
	next.CleanedTo, next.GoneTo, next.IndexedFrom = 0, 0, 0
	// A new segment may have the same base as one that the manifest still names. Then its files need other
	// names.
	if from.Generation > 0 || slices.ContainsFunc(p.state.Segments, func(s SegmentInfo) bool { return s.Base >= a.NextOffset }) {
		next.Generation = (p.state.Generation | 1) + 1
	}
	p.obsolete = slices.Clone(p.state.Segments)
	return next, nil
}

// delete renames a group's directory, which is atomic, and leaves its content to Leaving.
func (s *Segments) delete(id wal.GroupID, dir string) error {
	if p := s.groups[id]; p != nil {
		p.closeFiles()
		s.open = slices.DeleteFunc(s.open, func(x *partition) bool { return x == p })
		delete(s.groups, id)
	}
	name := deletedName(s.fs, dir)
	err := s.fs.Rename(dir, name)
	if errors.Is(err, syscall.ENOSPC) { // the longer name may need room
		if _, err = s.spendReserve(); err == nil {
			err = s.fs.Rename(dir, name)
		}
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	s.left, s.moved = true, true
	return nil
}

// dropBelow removes sealed segments that are wholly below the log start from the state, and returns them.
func (st *SegmentState) dropBelow(logStart int64) []SegmentInfo {
	n := 0
	for n < len(st.Segments)-1 && st.Segments[n].Sealed && st.Segments[n].NextOffset <= logStart {
		n++
	}
	dropped := st.Segments[:n]
	st.Segments = st.Segments[n:]
	return dropped
}

// begin creates a new segment if none is open.
func (p *partition) begin(fsys vfs.FS, st *SegmentState, firstOffset int64) error {
	if n := len(st.Segments); n == 0 || st.Segments[n-1].Sealed {
		base := st.NextOffset
		if n == 0 {
			base = firstOffset
			st.NextOffset = base
		}
		st.Segments = append(st.Segments, SegmentInfo{Base: base, NextOffset: base, MaxTimestamp: -1, OffsetOfMax: -1, Generation: st.Generation &^ 1})
		if err := p.leaveFiles(fsys); err != nil {
			return err
		}
	}
	return p.openFiles(fsys, st.Segments[len(st.Segments)-1])
}

// append writes a run of entries. Only its last one can be a Roll, which seals the segment.
func (p *partition) append(fsys vfs.FS, st *SegmentState, run []SegmentEntry, firstOffset int64, holes bool) error {
	if err := p.begin(fsys, st, firstOffset); err != nil {
		return err
	}
	seg := &st.Segments[len(st.Segments)-1]
	if holes && !seg.Compacted {
		next := run[0].Index
		if seg.Rows > 0 {
			next = st.Last.Index + 1
		}
		seg.pierce(next)
	}
	rows := make([]byte, rowSize*len(run))
	var parts [][]byte
	pos := seg.Bytes
	for i := range run {
		e := &run[i]
		r := rowOf(e, pos)
		if e.BaseOffset >= 0 {
			if e.BaseOffset < st.NextOffset || e.BaseOffset > st.NextOffset && !holes {
				panic(fmt.Sprintf("BUG: %s: a batch at offset %d goes into a segment that ends at %d", st.Name, e.BaseOffset, st.NextOffset))
			}
			parts = append(parts, e.Data)
			pos += int64(len(e.Data))
			st.NextOffset = e.LastOffset + 1
			if e.MaxTimestamp > seg.MaxTimestamp {
				seg.MaxTimestamp, seg.OffsetOfMax = e.MaxTimestamp, e.BaseOffset
			}
		}
		r.encode(rows[i*rowSize:])
		st.Last = wal.Position{e.Index, e.Term}
	}
	if err := p.log.WriteV(parts, seg.Bytes); err != nil {
		return err
	}
	if _, err := p.idx.WriteAt(rows, seg.Rows*rowSize); err != nil {
		return err
	}
	p.dirty = true
	seg.Bytes, seg.NextOffset = pos, st.NextOffset
	seg.Rows += int64(len(run))
	if seg.Compacted {
		seg.LastIndex = st.Last.Index
		if len(parts) > 0 {
			seg.DataEnd = st.NextOffset
		}
	}
	// A segment without records stays open: the next one would have its name.
	if seg.Sealed = run[len(run)-1].Roll && seg.NextOffset > seg.Base; seg.Sealed {
		failpoint.Here(failpoint.SegmentRoll)
	}
	return nil
}

// pierce turns the open segment into one with gaps. next is the index after its last row, which may be
// damaged.
func (s *SegmentInfo) pierce(next wal.Index) {
	s.Compacted, s.DataEnd, s.FirstIndex = true, s.NextOffset, next-wal.Index(s.Rows)
}

// leave applies an append's holes. A log without segments gets an empty one, to record that these offsets
// have no records.
func (p *partition) leave(fsys vfs.FS, st *SegmentState, a *SegmentAppend) error {
	if a.Holes == nil {
		return nil
	}
	if len(st.Segments) == 0 {
		if err := p.begin(fsys, st, a.NextOffset); err != nil {
			return err
		}
		p.dirty = true
	}
	st.leave(a.Holes)
	return nil
}

// leave records that compaction has removed everything between the last entry and the end of the holes.
func (st *SegmentState) leave(h *Holes) {
	next := max(h.NextOffset, st.NextOffset)
	if n := len(st.Segments); n > 0 && (next > st.NextOffset || h.Last.Index > st.Last.Index) {
		seg := &st.Segments[n-1]
		if !seg.Compacted {
			seg.pierce(st.Last.Index + 1)
		}
		seg.NextOffset, seg.LastIndex = next, h.Last.Index
	}
	if n := len(st.Segments); n > 0 && h.Sealed {
		seg := &st.Segments[n-1]
		seg.Sealed = seg.Sealed || seg.NextOffset > seg.Base && seg.Rows > 0
	}
	st.NextOffset, st.Last, st.GoneTo = next, h.Last, max(st.GoneTo, h.GoneTo)
}

// Close closes all files.
func (s *Segments) Close() {
	for _, id := range s.ids() {
		s.groups[id].closeFiles()
	}
}

func (s *Segments) ids() []wal.GroupID {
	ids := make([]wal.GroupID, 0, len(s.groups))
	for id := range s.groups {
		ids = append(ids, id)
	}
	sort.Slice(ids, func(i, j int) bool { return ids[i] < ids[j] })
	return ids
}
