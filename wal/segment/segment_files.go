package segment

import (
	"errors"
	"io/fs"
	"path"
	"slices"

	"chronik/wal"
	"chronik/wal/vfs"
)

// mostOpen is how many groups keep the files open that they append to, if there are enough descriptors. A node may
// have 10,000 groups.
const mostOpen = 200

// Half of the descriptors for segments are for the groups of a round, and half for those that stay open.
const descriptorsInRound, descriptorsWhileOpen = 5, 3

// MaxRound returns for how many groups AppendAll has descriptors.
func (s *Segments) MaxRound() int { return max(vfs.SegmentDescriptors(s.fs)/2/descriptorsInRound, 1) }

// keepOpen closes the files that were opened first if too many groups have open ones.
func (s *Segments) keepOpen(round []*appending) error {
	for _, x := range round {
		if x != nil && !x.p.stays {
			x.p.stays = true
			s.open = append(s.open, x.p)
		}
	}
	most := min(mostOpen, vfs.SegmentDescriptors(s.fs)/2/descriptorsWhileOpen)
	for ; len(s.open) > most; s.open = s.open[1:] {
		if err := s.open[0].leaveFiles(s.fs); err != nil {
			return err
		}
		s.open[0].stays = false
	}
	return nil
}

// openFiles opens the files of the segment that is appended to.
func (p *partition) openFiles(fsys vfs.FS, seg SegmentInfo) error {
	if p.log != nil {
		return nil
	}
	for _, x := range []struct {
		f    *vfs.File
		name string
	}{{&p.log, seg.files()[0]}, {&p.idx, seg.files()[1]}} {
		f, err := p.openOrCreate(fsys, x.name)
		if err != nil {
			p.closeFiles()
			return err
		}
		*x.f = f
	}
	p.log = vfs.Direct(fsys, p.log, path.Join(p.dir, seg.files()[0]), 1)
	p.log = vfs.KeepMargin(fsys, p.log, p.dir)
	return nil
}

// openOrCreate opens a file for writing, and creates it if it is missing: either it is a new one, or it was
// lost, and its content comes again from a peer or from the batches. syncNames makes its name durable.
func (p *partition) openOrCreate(fsys vfs.FS, name string) (vfs.File, error) {
	name = path.Join(p.dir, name)
	f, err := fsys.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		f, err = fsys.Create(name)
		p.unnamed = true
	}
	return f, err
}

// syncNames makes the names of new files durable, for several groups with one commit of the file system's
// journal.
func syncNames(fsys vfs.FS, ps ...*partition) error {
	var dirs []string
	for _, p := range ps {
		if p.unnamed {
			dirs = append(dirs, p.dir)
		}
	}
	if err := vfs.SyncDirs(fsys, dirs); err != nil {
		return err
	}
	for _, p := range ps {
		p.unnamed = false
	}
	return nil
}

// Settle makes durable what an earlier process may have left only in the page cache: the names of manifests
// that cover more than the log has released. The log is about to release what these manifests cover. Settle
// also deletes outdated log files.
func (s *Segments) Settle(log map[wal.GroupID]*wal.GroupState) error {
	var dirs []string
	for _, id := range s.ids() {
		if g := log[id]; s.groups[id].hasDir && (g == nil || g.Base.Index < s.groups[id].state.Last.Index) {
			dirs = append(dirs, s.groups[id].dir)
		}
	}
	if err := vfs.SyncDirs(s.fs, dirs); err != nil {
		return err
	}
	return s.removeOutdated(log)
}

// remove removes the files of a segment that no manifest names any more.
func (s *Segments) remove(p *partition, seg *SegmentInfo) error {
	for _, f := range seg.all() {
		left, err := unlink(s.fs, p.dir, f.name)
		if err != nil {
			return err
		}
		s.left, s.collector.changed = s.left || left, true
	}
	files, _ := s.filesOfRemoved(p, []SegmentInfo{*seg})
	return s.noteRemoved(files)
}

// unsynced returns the files that were written to and not synced.
func (p *partition) unsynced() []vfs.File {
	if !p.dirty {
		return nil
	}
	return slices.DeleteFunc([]vfs.File{p.log, p.idx, p.txn, p.ref}, func(f vfs.File) bool { return f == nil })
}

// synced records that these files are durable.
func (p *partition) synced() {
	for _, f := range []vfs.File{p.txn, p.ref} {
		if f != nil {
			_ = f.Close() // a failed write would have failed the sync
		}
	}
	p.txn, p.ref, p.dirty = nil, nil, false
}

// leaveFiles syncs and closes the files of the open segment.
func (p *partition) leaveFiles(fsys vfs.FS) error {
	err := vfs.SyncAll(fsys, p.unsynced())
	if err != nil && p.held != nil { // fatal even if it is ENOSPC, since earlier pieces may be lost
		return errors.New("syncing copied batches: " + err.Error())
	}
	if err != nil {
		return err
	}
	p.closeFiles()
	return nil
}

// releaseFiles closes the files. It first syncs those of a copy, whose earlier pieces may be unsynced.
func (p *partition) releaseFiles(fsys vfs.FS) error {
	if p.held != nil {
		return p.leaveFiles(fsys)
	}
	p.closeFiles()
	return nil
}

func (p *partition) closeFiles() {
	if p.log != nil {
		_ = p.log.Close()
	}
	if p.idx != nil {
		_ = p.idx.Close()
	}
	p.log, p.idx = nil, nil
	p.synced()
}
