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
	manifestVersion = 5 // an older one is written if it can represent the state
	manifestName    = "manifest"
	rowSize         = 64
)

// SegmentState is what a group has in segments, according to its manifest and the journal.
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

	logged generations // the log's files that may have copies of its batches; known from feature level 3 on
	// purgedTo is the file generation below which all files were scheduled for erasure. Afterwards these have only batches of
	// segments that refer to them.
	purgedTo uint64
	resume   resumePoint

	summarized bool // see storeSummaries
}

// find returns the position of a segment, or -1.
func (st *SegmentState) find(base int64, generation uint32) int {
	i := sort.Search(len(st.Segments), func(i int) bool { return st.Segments[i].Base >= base })
	if i == len(st.Segments) || st.Segments[i].Base != base || st.Segments[i].Generation != generation {
		return -1
	}
	return i
}

// partition is what the segment writer knows of one group's directory.
type partition struct {
	groupFiles
	id    wal.GroupID
	state SegmentState // published by Segments.set
	log   vfs.File     // the open segment's files, nil until needed
	idx   vfs.File
	txn   vfs.File // nil unless it has unsynced rows
	ref   vfs.File // likewise
	dirty bool     // they were written to and are not synced

	reindexed int // number of damaged indexes that were rebuilt

	held     *SegmentState // the unfinished copy, which the manifest does not cover
	noted    bool          // copyName exists
	obsolete []SegmentInfo // to be removed when the manifest covers held

	records wal.Index // how many the journal has of the group
	idle    bool      // it has appended nothing since they were merged
	hasDir  bool

	stays   bool // it is in Segments.open
	unnamed bool // dir has new files whose names are not durable
}

// Segments writes the segments of all groups. It has one owner, the segment writer; readers use
// SegmentReader.
type Segments struct {
	fs      vfs.FS
	dir     string
	groups  map[wal.GroupID]*partition
	catalog *catalog
	open    []*partition // groups whose files stay open, in the order of opening
	left    bool         // Leaving has something to do
	moved   bool         // group directories were created or removed since dir was synced

	log          *wal.Sharing         // nil: there is no log to refer to
	journal      *wal.Log             // nil until it is needed
	pending      int64                // bytes of all pending rows
	runs         []byte               // to encode them
	unknown      map[wal.GroupID]bool // groups whose manifest is damaged or lost
	collector    collector
	defragmenter defragmenter
	purge        purge
	progress     bool // see RecordProgress
	borrowed     bool // a drain uses the room of the reserve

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

func (s *Segments) newPartition(id wal.GroupID) *partition {
	return &partition{id: id, groupFiles: groupFiles{s.fs, s.dirOf(id), s.catalog}}
}

// set puts a group's durable state into force, also for readers.
func (s *Segments) set(p *partition, st SegmentState) {
	s.pending += st.pendingBytes() - p.state.pendingBytes()
	st.allowRebuilding()
	p.state = st
	s.catalog.states.Store(p.id, &st)
	s.needReserve(&st)
}

func (st *SegmentState) pendingBytes() int64 {
	if place := st.pending(); place != nil {
		return int64(len(place.pending))
	}
	return 0
}

// RecordProgress lets manifests record how far erasure and compaction have come, and time summaries. That needs
// feature level 7.
func (s *Segments) RecordProgress() { s.progress = true }

// Reader returns a reader of these segments.
func (s *Segments) Reader() *SegmentReader { return newReader(s.fs, s.dir, s.catalog) }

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
	next.resume = resumePoint{}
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
		s.pending -= p.state.pendingBytes()
		delete(s.groups, id)
		s.catalog.states.Delete(id)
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

// drops reports whether the oldest segment is sealed and wholly below a log start.
func (st *SegmentState) drops(logStart int64) bool {
	return len(st.Segments) > 0 && st.Segments[0].Sealed && st.Segments[0].NextOffset <= logStart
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

// begin adds a segment if none is open, and reports whether it did.
func (st *SegmentState) begin(firstOffset int64) bool {
	n := len(st.Segments)
	if n > 0 && !st.Segments[n-1].Sealed {
		return false
	}
	if n == 0 {
		st.NextOffset = firstOffset
	}
	st.Segments = append(st.Segments, SegmentInfo{Base: st.NextOffset, NextOffset: st.NextOffset, MaxTimestamp: -1,
		OffsetOfMax: -1, Generation: st.Generation &^ 1})
	return true
}

// add counts a row of the open segment.
func (st *SegmentState) add(seg *SegmentInfo, r *row) {
	st.Last = wal.Position{Index: r.index, Term: r.term}
	seg.noteTime(seg.Rows, r)
	if seg.Rows++; r.base < 0 {
		return
	}
	st.NextOffset = r.last + 1
	seg.Bytes, seg.NextOffset = seg.Bytes+int64(r.length), st.NextOffset
}

// begin opens the files of the open segment, or of a new one.
func (p *partition) begin(fsys vfs.FS, st *SegmentState, firstOffset int64) error {
	if st.begin(firstOffset) {
		if err := p.leaveFiles(fsys); err != nil {
			return err
		}
	}
	return p.openFiles(fsys, st.Segments[len(st.Segments)-1])
}

// append writes a run of entries; of batches with a location, only a reference. Only its last one can be a Roll, which seals the segment.
func (p *partition) append(fsys vfs.FS, st *SegmentState, run []SegmentEntry, firstOffset int64, holes bool) error {
	if err := p.begin(fsys, st, firstOffset); err != nil {
		return err
	}
	seg := &st.Segments[len(st.Segments)-1]
	if !seg.Compacted && (holes || slices.ContainsFunc(run, func(e SegmentEntry) bool { return e.SkipTo > 0 })) {
		next := run[0].Index
		if seg.Rows > 0 {
			next = st.Last.Index + 1
		}
		seg.pierce(next)
	}
	before := *seg
	rows := make([]row, len(run))
	var refs []ref
	for i := range run {
		e := &run[i]
		if e.BaseOffset >= 0 && (e.BaseOffset < st.NextOffset || e.BaseOffset > st.NextOffset && !holes) {
			panic(fmt.Sprintf("BUG: %s: a batch at offset %d goes into a segment that ends at %d", st.Name, e.BaseOffset, st.NextOffset))
		}
		if rows[i] = rowOf(e, seg.Bytes); e.BaseOffset >= 0 && e.At.File != nil {
			if refs == nil {
				refs, seg.place = make([]ref, 0, len(run)-i), seg.place.changed()
			}
			refs = append(refs, ref{seg.Bytes, e.At.File.Gen, uint32(e.At.Offset), rows[i].length})
			seg.place.refer(&refs[len(refs)-1])
		}
		st.add(seg, &rows[i])
		if seg.Compacted && e.BaseOffset >= 0 {
			seg.DataEnd = st.NextOffset
		}
		if e.SkipTo > st.NextOffset {
			st.NextOffset, seg.NextOffset = e.SkipTo, e.SkipTo
		}
	}
	if err := p.writeBatches(run, rows); err != nil {
		return err
	}
	if err := p.writeRows(&before, rows, refs); err != nil {
		return err
	}
	if seg.Compacted {
		seg.LastIndex = st.Last.Index
	}
	// A segment without records stays open: the next one would have its name.
	if seg.Sealed = run[len(run)-1].Roll && seg.NextOffset > seg.Base; seg.Sealed {
		failpoint.Here(failpoint.SegmentRoll)
	}
	return nil
}

// writeBatches writes the batches that have no location to the open segment's file, at the positions of their rows.
func (p *partition) writeBatches(run []SegmentEntry, rows []row) error {
	var parts [][]byte
	var from, end int64
	for i := range run {
		if run[i].BaseOffset < 0 || run[i].At.File != nil {
			continue
		}
		if len(parts) > 0 && rows[i].pos != end {
			if err := p.log.WriteV(parts, from); err != nil {
				return err
			}
			parts = nil
		}
		if len(parts) == 0 {
			from = rows[i].pos
		}
		parts, end = append(parts, run[i].Data), rows[i].pos+int64(rows[i].length)
	}
	if len(parts) == 0 {
		return nil
	}
	return p.log.WriteV(parts, from)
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
	s.catalog.mappings.close()
	for _, id := range s.ids() {
		s.groups[id].closeFiles()
	}
	if s.journal != nil {
		_ = s.journal.Close() // all that it has is durable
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
