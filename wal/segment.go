package wal

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path"
	"slices"
	"sort"
	"strconv"
	"syscall"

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

// row is one entry in a segment's index file (.idx). Entries without records have rows, too, so that indexes
// have no gaps; their data is not kept.
type row struct {
	index     Index
	term      Term
	kind      EntryType
	length    uint32
	pos       int64
	base      int64 // -1: no records
	last      int64
	crc       uint32 // CRC-32C of the whole stamped entry
	timestamp int64  // largest in the batch
}

func (r row) encode(b []byte) {
	le.PutUint64(b, uint64(r.index))
	le.PutUint64(b[8:], uint64(r.term))
	le.PutUint64(b[16:], uint64(r.pos))
	le.PutUint64(b[24:], uint64(r.base))
	le.PutUint64(b[32:], uint64(r.last))
	le.PutUint64(b[40:], uint64(r.timestamp))
	le.PutUint32(b[48:], r.length)
	le.PutUint32(b[52:], r.crc)
	b[56] = byte(r.kind)
	le.PutUint32(b[60:], crc32.Checksum(b[:60], castagnoli))
}

func decodeRow(b []byte) (r row, ok bool) {
	r = row{index: Index(le.Uint64(b)), term: Term(le.Uint64(b[8:])), pos: int64(le.Uint64(b[16:])), base: int64(le.Uint64(b[24:])),
		last: int64(le.Uint64(b[32:])), timestamp: int64(le.Uint64(b[40:])), length: le.Uint32(b[48:]), crc: le.Uint32(b[52:]), kind: EntryType(b[56])}
	return r, crc32.Checksum(b[:60], castagnoli) == le.Uint32(b[60:])
}

// SegmentState is what a group has in segments, according to its manifest.
type SegmentState struct {
	Name       string
	Checkpoint []byte
	Last       Position
	NextOffset int64
	Segments   []SegmentInfo
	CleanedTo  int64 // the log is compacted up to this offset
	GoneTo     Index // entries up to here may have been tombstones or markers that compaction has removed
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
	groups map[GroupID]*partition
	open   []*partition // groups whose files stay open, in the order of opening
	left   bool         // Leaving has something to do
	moved  bool         // group directories were created or removed since dir was synced
	// reserved is the size of the reserve (see reserveName), wanted the size that it should have, in bytes.
	reserved, wanted int64
	// Reindexed is how many segments had a missing or damaged index that was rebuilt when they were opened.
	Reindexed int
	// Damaged has the damage that OpenSegments found: files that are too short or missing, and manifests that
	// do not verify.
	Damaged map[GroupID][]*CorruptionError
}

// OpenSegments reads the manifest of every group in dir, which is created if it is missing, and removes what
// a crash left behind. Missing and damaged indexes are rebuilt from the batches. Other damage is reported in
// Damaged and left as it is; a group whose manifest does not verify is treated as absent.
func OpenSegments(fsys vfs.FS, dir string) (*Segments, error) {
	return openSegmentsWith(fsys, dir, func(*SegmentInfo) bool { return true })
}

// OpenSegmentsToMend is OpenSegments for a node with peers. It rebuilds the indexes of compacted segments
// only: the peers can repair the others, and know the Raft indexes that cannot be derived from batches.
func OpenSegmentsToMend(fsys vfs.FS, dir string) (*Segments, error) {
	return openSegmentsWith(fsys, dir, func(s *SegmentInfo) bool { return s.Compacted })
}

func openSegmentsWith(fsys vfs.FS, dir string, reindex func(*SegmentInfo) bool) (*Segments, error) {
	budget, txns, unpromised := new(int64(checkedRows)), new(int64(checkedRows)), map[GroupID]bool{}
	s := &Segments{fs: fsys, dir: dir, groups: map[GroupID]*partition{}, Damaged: map[GroupID][]*CorruptionError{}}
	if err := fsys.MkdirAll(dir); err != nil {
		return nil, err
	}
	names, err := fsys.List(dir)
	if err != nil {
		return nil, err
	}
	for _, n := range names {
		id, err := strconv.ParseUint(n, 10, 64)
		if err != nil {
			continue
		}
		p := &partition{dir: path.Join(dir, n)}
		if err := p.read(fsys); errors.Is(err, fs.ErrNotExist) {
			if _, err := fsys.Stat(path.Join(p.dir, copyName)); err != nil {
				continue // a crash before the first manifest: there is nothing to keep
			}
			unpromised[GroupID(id)] = true
		} else if damage := (*CorruptionError)(nil); errors.As(err, &damage) {
			s.Damaged[GroupID(id)] = append(s.Damaged[GroupID(id)], damage)
			continue
		} else if err != nil {
			return nil, err
		}
		s.groups[GroupID(id)] = p
	}
	for _, id := range s.ids() { // all formats are known: only now are files changed
		damaged, err := s.groups[id].clean(fsys, reindex, budget, txns)
		if err != nil {
			return nil, err
		}
		if len(damaged) > 0 {
			s.Damaged[id] = damaged
		}
		s.Reindexed += s.groups[id].reindexed
		if unpromised[id] && s.groups[id].held == nil {
			delete(s.groups, id) // its first copy cannot be continued
		}
	}
	for _, p := range s.groups {
		s.needReserve(&p.state)
	}
	return s, s.keepReserve()
}

// read reads the manifest.
func (p *partition) read(fsys vfs.FS) error {
	st, err := readManifest(fsys, p.dir)
	if err == nil {
		p.state = *st
	}
	return err
}

// clean cuts off what neither the manifest nor a copy that can be continued covers, and removes files that
// neither names. It rebuilds damaged indexes of the segments that reindex selects (nil: none), and returns
// the other damage. .txn files are checked as far as txns allows; the running node rebuilds them.
func (p *partition) clean(fsys vfs.FS, reindex func(*SegmentInfo) bool, budget, txns *int64) (damaged []*CorruptionError, err error) {
	for i := range p.state.Segments {
		if reindex == nil || !reindex(&p.state.Segments[i]) {
			continue
		}
		err := p.restoreIndex(fsys, i, budget)
		if damage := (*CorruptionError)(nil); errors.As(err, &damage) {
			damaged = append(damaged, damage)
		} else if err != nil {
			return nil, err
		}
	}
	keep := map[string]bool{manifestName: true}
	held, err := p.takeUp(fsys, len(damaged) > 0)
	if err != nil {
		return nil, err
	}
	for name := range held {
		keep[name] = true
	}
	for i := range p.state.Segments {
		seg := &p.state.Segments[i]
		for _, f := range seg.all() {
			keep[f.name] = true
			err := cutTo(fsys, path.Join(p.dir, f.name), max(f.size, held[f.name]))
			if size := seg.Aborted * txnSize; err == nil && f.name == seg.TxnFile() && txns != nil && *txns >= size {
				*txns -= size
				err = checkTxns(fsys, p.dir, seg, nil)
			}
			if damage := (*CorruptionError)(nil); errors.As(err, &damage) {
				damaged = append(damaged, damage)
			} else if err != nil {
				return nil, err
			}
		}
	}
	names, err := fsys.List(p.dir)
	names = slices.DeleteFunc(names, func(n string) bool { return keep[n] })
	// The newest manifest may be in the page cache only, and the one before it may name these files.
	if err == nil && len(names) > 0 {
		err = fsys.SyncDir(p.dir)
	}
	for _, n := range names {
		if err == nil {
			_, err = unlink(fsys, p.dir, n)
		}
	}
	return damaged, err
}

// restoreIndex rebuilds a segment's index if it is damaged.
func (p *partition) restoreIndex(fsys vfs.FS, i int, budget *int64) error {
	seg := &p.state.Segments[i]
	whole, err := indexWhole(fsys, p.dir, seg, budget)
	if err != nil || whole {
		return err
	}
	if have, err := fsys.Stat(path.Join(p.dir, seg.files()[0])); err != nil || have < seg.Bytes {
		return &CorruptionError{File: path.Join(p.dir, seg.files()[0]), Offset: max(have, 0), What: "the segment is truncated and its index is missing"}
	}
	if err := p.reindex(fsys, i); errors.Is(err, syscall.ENOSPC) {
		return &CorruptionError{File: path.Join(p.dir, seg.files()[1]), What: "corrupt, and there is not enough disk space to rebuild it"}
	} else if err != nil {
		return err
	}
	p.reindexed++
	return nil
}

func cutTo(fsys vfs.FS, name string, size int64) error {
	have, err := fsys.Stat(name)
	if errors.Is(err, fs.ErrNotExist) {
		return &CorruptionError{File: name, What: "listed in the manifest but missing"}
	}
	if err != nil {
		return err
	}
	if have < size {
		return &CorruptionError{File: name, Offset: have, What: fmt.Sprintf(
			"the file has %d bytes, but the manifest says %d", have, size)}
	}
	if have == size {
		return nil
	}
	f, err := fsys.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := f.Truncate(size); err != nil {
		return err
	}
	return f.Sync()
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
func (s *Segments) Groups() map[GroupID]*SegmentState {
	out := map[GroupID]*SegmentState{}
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
	next.Segments, next.NextOffset, next.Last = nil, a.NextOffset, Position{}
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
func (s *Segments) delete(id GroupID, dir string) error {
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
		st.Last = Position{e.Index, e.Term}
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
func (s *SegmentInfo) pierce(next Index) {
	s.Compacted, s.DataEnd, s.FirstIndex = true, s.NextOffset, next-Index(s.Rows)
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

func (s *Segments) ids() []GroupID {
	ids := make([]GroupID, 0, len(s.groups))
	for id := range s.groups {
		ids = append(ids, id)
	}
	sort.Slice(ids, func(i, j int) bool { return ids[i] < ids[j] })
	return ids
}
