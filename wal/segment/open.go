package segment

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"syscall"

	"chronik/wal"
	"chronik/wal/vfs"
)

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
	budget, txns, unpromised := new(int64(checkedRows)), new(int64(checkedRows)), map[wal.GroupID]bool{}
	s := &Segments{fs: fsys, dir: dir, groups: map[wal.GroupID]*partition{}, Damaged: map[wal.GroupID][]*wal.CorruptionError{}}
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
			unpromised[wal.GroupID(id)] = true
		} else if damage := (*wal.CorruptionError)(nil); errors.As(err, &damage) {
			s.Damaged[wal.GroupID(id)] = append(s.Damaged[wal.GroupID(id)], damage)
			continue
		} else if err != nil {
			return nil, err
		}
		s.groups[wal.GroupID(id)] = p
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
			err := cutTo(fsys, path.Join(p.dir, f.name), max(f.size, held[f.name]))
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

func cutTo(fsys vfs.FS, name string, size int64) error {
	have, err := fsys.Stat(name)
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
	defer f.Close()
	if err := f.Truncate(size); err != nil {
		return err
	}
	return f.Sync()
}
