package segment

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"syscall"
	"time"

	"chronik/wal"
	"chronik/wal/vfs"
)

// OpenSegments reads the manifest of every group in dir, which is created if it is missing, and the journal, and removes
// what a crash left behind. Missing and damaged indexes are rebuilt from the batches. Other damage is reported in
// Damaged and left as it is; a group whose manifest does not verify is treated as absent. A damaged journal is an
// error. log is that of the same data directory, just opened; if it is nil, no batch can be in a shared file.
func OpenSegments(fsys vfs.FS, dir string, log *wal.Sharing) (*Segments, error) {
	return openSegmentsWith(fsys, dir, log, func(*SegmentInfo) bool { return true })
}

// OpenSegmentsToMend is OpenSegments for a node with peers. It rebuilds the indexes of compacted segments
// only: the peers can repair the others, and know the Raft indexes that cannot be derived from batches.
func OpenSegmentsToMend(fsys vfs.FS, dir string, log *wal.Sharing) (*Segments, error) {
	return openSegmentsWith(fsys, dir, log, func(s *SegmentInfo) bool { return s.Compacted })
}

func openSegmentsWith(fsys vfs.FS, dir string, log *wal.Sharing, reindex func(*SegmentInfo) bool) (*Segments, error) {
	s := &Segments{fs: fsys, dir: dir, log: log, catalog: &catalog{}, groups: map[wal.GroupID]*partition{},
		unknown: map[wal.GroupID]bool{}, Damaged: map[wal.GroupID][]*wal.CorruptionError{},
		defragmenter: defragmenter{failed: map[uint64]time.Duration{}},
		collector: collector{sizes: map[uint64]int64{}, deleteAt: map[uint64]time.Duration{}, retry: map[uint64]time.Duration{},
			unerasable: map[uint64]bool{}, inUse: map[uint64]time.Duration{}}}
	copyOnly, err := s.readManifests()
	if err != nil {
		return nil, err
	}
	stale, err := s.recoverJournal()
	if err == nil { // all formats are known: only now are segments changed
		s.findLost()
		stale = slices.DeleteFunc(stale, func(id wal.GroupID) bool { return s.unknown[id] })
		s.attachLogFiles()
		s.resumePurge()
		err = s.cleanAll(reindex, copyOnly)
	}
	if err == nil {
		err = s.dropStale(stale)
	}
	if err == nil {
		err = s.endRecycling()
	}
	if err != nil {
		return nil, err
	}
	s.findLostFiles()
	return s, s.keepReserve()
}

// readManifests finds the groups' directories. It returns the groups that have an unfinished copy from a peer, but no
// manifest.
func (s *Segments) readManifests() (copyOnly map[wal.GroupID]bool, err error) {
	if err := s.fs.MkdirAll(s.dir); err != nil {
		return nil, err
	}
	ids, err := listGroups(s.fs, s.dir)
	if err != nil {
		return nil, err
	}
	copyOnly = map[wal.GroupID]bool{}
	for _, id := range ids {
		p := s.newPartition(id)
		st, err := readManifest(s.fs, p.dir)
		var damage *wal.CorruptionError
		switch {
		case err == nil:
			p.state = *st
		case errors.Is(err, fs.ErrNotExist):
			if _, err := s.fs.Stat(path.Join(p.dir, copyName)); err != nil {
				continue // a crash before the first manifest: there is nothing to keep
			}
			copyOnly[id] = true
		case errors.As(err, &damage):
			s.Damaged[id], s.unknown[id] = append(s.Damaged[id], damage), true
			continue
		default:
			return nil, err
		}
		s.groups[id], p.hasDir = p, true
	}
	return copyOnly, nil
}

// findLost marks a group's state as unknown if the log has released entries that its segments lack. Its manifest or the
// journal is missing, and may yet be restored.
func (s *Segments) findLost() {
	if s.log == nil {
		return
	}
	for id, released := range s.log.Released {
		if p := s.groups[id]; id != wal.MetaGroup && (p == nil || p.state.Last.Index < released) {
			s.unknown[id] = true
		}
	}
	s.log.Released = nil
}

func (s *Segments) cleanAll(reindex func(*SegmentInfo) bool, copyOnly map[wal.GroupID]bool) error {
	budget, txns := new(int64(checkedRows)), new(int64(checkedRows))
	for _, id := range s.ids() {
		p := s.groups[id]
		if p.hasDir && !s.unknown[id] { // an outdated manifest does not say which bytes are unused
			damaged, err := p.clean(s.fs, reindex, budget, txns)
			if err != nil {
				return err
			}
			if len(damaged) > 0 {
				s.Damaged[id] = damaged
			}
			s.Reindexed += p.reindexed
		}
		if copyOnly[id] && p.held == nil && p.records == 0 {
			delete(s.groups, id) // its first copy cannot be continued
			continue
		}
		s.pending += p.state.pendingBytes()
		s.set(p, p.state)
	}
	return nil
}

// dropStale removes journal records that do not continue a manifest. It syncs the directories first: the manifests and
// deletions that made these records stale, or shared files unused, may be in the page cache only.
func (s *Segments) dropStale(ids []wal.GroupID) error {
	var dirs []string
	if s.journal != nil || len(s.catalog.files()) > 0 {
		dirs = append(dirs, s.dir)
	}
	for _, id := range ids {
		if p := s.groups[id]; p != nil {
			dirs = append(dirs, p.dir)
		}
	}
	if err := vfs.SyncDirs(s.fs, dirs); err != nil {
		return err
	}
	return s.dropRecords(ids)
}

// clean truncates the data that neither the manifest nor a resumable copy covers, and removes files that neither names. It
// rebuilds damaged indexes of the segments that reindex selects (nil: none), and returns the other damage. .txn files are
// checked as far as txns allows; the running node rebuilds them.
func (p *partition) clean(fsys vfs.FS, reindex func(*SegmentInfo) bool, budget, txns *int64) (damaged []*wal.CorruptionError, err error) {
	for i := range p.state.Segments {
		if reindex == nil || !reindex(&p.state.Segments[i]) {
			continue
		}
		err := p.restoreIndex(fsys, i, budget)
		if damage := (*wal.CorruptionError)(nil); errors.As(err, &damage) {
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
			f.size = max(f.size, held[f.name])
			err := cutTo(fsys, p.dir, f)
			if size := seg.Aborted * txnSize; err == nil && f.name == seg.TxnFile() && txns != nil && *txns >= size {
				*txns -= size
				err = checkTxns(fsys, p.dir, seg, nil)
			}
			if damage := (*wal.CorruptionError)(nil); errors.As(err, &damage) {
				damaged = append(damaged, damage)
			} else if err != nil {
				return nil, err
			}
		}
	}
	if reindex != nil && len(damaged) > 0 {
		return damaged, nil // the manifest may be outdated, and the other files the successors of missing ones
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
	if have, err := fsys.Stat(path.Join(p.dir, seg.files()[0])); seg.place == nil && (err != nil || have < seg.Bytes) {
		return &wal.CorruptionError{File: path.Join(p.dir, seg.files()[0]), Offset: max(have, 0), What: "the segment is truncated and its index is missing"}
	}
	if err := p.reindex(fsys, i); errors.Is(err, syscall.ENOSPC) {
		return &wal.CorruptionError{File: path.Join(p.dir, seg.files()[1]), What: "corrupt, and there is not enough disk space to rebuild it"}
	} else if err != nil {
		return err
	}
	p.reindexed++
	return nil
}

// cutTo truncates a file to its expected size. A shorter or missing file is corrupt, unless it is sparse.
func cutTo(fsys vfs.FS, dir string, file segmentFile) error {
	name, size := path.Join(dir, file.name), file.size
	have, err := fsys.Stat(name)
	if file.sparse && (errors.Is(err, fs.ErrNotExist) || (err == nil && have <= size)) {
		return nil
	}
	if errors.Is(err, fs.ErrNotExist) {
		return &wal.CorruptionError{File: name, What: "listed in the manifest but missing"}
	}
	if err != nil {
		return err
	}
	if have < size {
		return &wal.CorruptionError{File: name, Offset: have, What: fmt.Sprintf(
			"the file has %d bytes, but the manifest says %d", have, size)}
	}
	if have == size {
		return nil
	}
	f, err := fsys.Open(name)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	if err := f.Truncate(size); err != nil {
		return err
	}
	return f.Sync()
}
