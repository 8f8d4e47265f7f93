package segment

import (
	"errors"
	"io/fs"
	"path"
	"slices"

	"chronik/wal"
	"chronik/wal/vfs"
)

// copyName is the file that records the progress of an unfinished copy from a peer. It has the format of a
// manifest.
const copyName = "copy"

// takeUp continues the unfinished copy of an earlier process, and cuts off what copyName does not cover. It
// returns the copy's files with their sizes. If copyName does not match the files, it is removed durably:
// these will be written again, and it must not reappear.
func (p *partition) takeUp(fsys vfs.FS, damaged bool) (files map[string]int64, err error) {
	st, err := readState(fsys, path.Join(p.dir, copyName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	p.noted = true
	// If the manifest covers as much, the copy has ended. A rebuilt index does not have the copy's rows.
	if err != nil || damaged || p.reindexed > 0 || st.Last.Index <= p.state.Last.Index {
		return nil, p.forgetCopy(fsys)
	}
	files = map[string]int64{copyName: 0}
	for i := range st.Segments {
		for _, f := range st.Segments[i].all() {
			err := cutTo(fsys, p.dir, f)
			if damage := (*wal.CorruptionError)(nil); errors.As(err, &damage) { // it is gone, or too short
				return nil, p.forgetCopy(fsys)
			} else if err != nil {
				return nil, err
			}
			files[f.name] = f.size
		}
	}
	p.held = st
	for _, seg := range p.state.Segments {
		if !st.names(&seg) {
			p.obsolete = append(p.obsolete, seg)
		}
	}
	return files, nil
}

// removeHeld removes the files of a copy that starts again, since its new files may have other names.
func (s *Segments) removeHeld(p *partition, held *SegmentState) error {
	for i := range held.Segments {
		if seg := &held.Segments[i]; !p.state.names(seg) {
			if err := s.remove(p, seg); err != nil {
				return err
			}
		}
	}
	return nil
}

// names reports whether a state contains a segment with the same files.
func (st *SegmentState) names(seg *SegmentInfo) bool {
	return slices.ContainsFunc(st.Segments, func(s SegmentInfo) bool { return s.Base == seg.Base && s.Generation == seg.Generation })
}

// forgetCopy removes copyName durably, before the copy's files are overwritten, so that no start continues
// that copy.
func (p *partition) forgetCopy(fsys vfs.FS) error {
	if !p.noted {
		return nil
	}
	if err := fsys.Remove(path.Join(p.dir, copyName)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	p.noted = false
	return fsys.SyncDir(p.dir)
}
