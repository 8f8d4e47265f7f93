package segment

import (
	"errors"
	"io/fs"
	"path"
	"slices"
	"syscall"

	"chronik/wal"
	"chronik/wal/vfs"
)

// Stored returns the groups that have any file or journal record, in order.
func (s *Segments) Stored() ([]wal.GroupID, error) {
	ids, err := listGroups(s.fs, s.dir)
	ids = slices.DeleteFunc(ids, func(id wal.GroupID) bool {
		if s.groups[id] != nil {
			return true
		}
		names, err := s.fs.List(s.dirOf(id))
		return err == nil && len(names) == 0
	})
	return slices.Sorted(slices.Values(append(ids, s.ids()...))), err
}

// SetAside moves a group's segments to another data directory on the same disk, with links to the shared files that
// they may refer to.
func (s *Segments) SetAside(id wal.GroupID, to string) error {
	if ok, err := s.fold(id); err != nil {
		return err
	} else if !ok {
		return syscall.ENOSPC
	}
	log, segments := path.Join(to, "wal"), path.Join(to, "segments")
	if err := errors.Join(s.fs.MkdirAll(log), s.fs.MkdirAll(segments)); err != nil {
		return err
	}
	for _, f := range s.catalog.files() {
		if p := s.groups[id]; p != nil && !p.state.refersTo(f.Gen) {
			continue
		}
		if err := wal.LinkOrCopy(s.fs, f.Path(), path.Join(log, path.Base(f.KeptName()))); err != nil {
			return err
		}
	}
	if err := s.fs.SyncDir(log); err != nil {
		return err
	}
	dir := s.dirOf(id)
	if err := s.fs.Rename(dir, path.Join(segments, path.Base(dir))); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := vfs.SyncDirs(s.fs, []string{segments, s.dir}); err != nil {
		return err
	}
	delete(s.Damaged, id)
	_, err := s.Append(SegmentAppend{Group: id, Delete: true})
	return err
}

func (st *SegmentState) refersTo(gen uint64) bool {
	return slices.ContainsFunc(st.Segments, func(seg SegmentInfo) bool {
		return seg.place != nil &&
			slices.ContainsFunc(seg.place.spans, func(x span) bool { return x.first <= gen && gen <= x.last })
	})
}
