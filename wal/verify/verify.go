package verify

import (
	"errors"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"

	"chronik/wal"
	"chronik/wal/segment"
	"chronik/wal/vfs"
)

// Verify checks the data directory of a stopped node and changes nothing. It checks the files of the log,
// every batch in segments and log with its CRCs, the .idx and .txn files, the manifests, that offsets are
// dense, and that leader epochs never decrease. Damage goes into the report and does not stop the check. An
// error means something else: vfs.ErrLocked (a node is using the directory), ErrUnknownVersion, or a
// directory that is not Chronik's or cannot be read. progress may be nil.
func Verify(fsys vfs.FS, dir string, progress Progress) (*Report, error) {
	s, err := openStopped(fsys, dir, progress)
	if err != nil {
		return nil, err
	}
	defer s.close()
	for _, id := range s.ids() {
		if err := s.group(id, nil); err != nil {
			return nil, err
		}
	}
	return s.Report, nil
}

// stopped is the directory of a stopped node while it is being checked.
type stopped struct {
	*Report
	fs       vfs.FS
	lock     io.Closer
	logs     map[wal.GroupID]*wal.StoredGroup // nil: the log is damaged
	shared   []*wal.SharedFile
	reader   *segment.SegmentReader
	segments map[wal.GroupID]*segment.SegmentState
	broken   map[wal.GroupID]bool // the manifest is damaged
	meter    meter
}

func newStopped(fsys vfs.FS, dir string, progress Progress) *stopped {
	return &stopped{Report: &Report{Dir: dir}, fs: vfs.ReadOnly(fsys), segments: map[wal.GroupID]*segment.SegmentState{},
		broken: map[wal.GroupID]bool{}, meter: meter{report: progress}}
}

func openStopped(fsys vfs.FS, dir string, progress Progress) (s *stopped, err error) {
	s = newStopped(fsys, dir, progress)
	if s.Format, s.lock, err = wal.InspectDir(s.fs, dir); s.lock == nil {
		return nil, err
	}
	if err = s.failed(err); err == nil {
		err = s.readLog(path.Join(dir, "wal"))
	}
	if err == nil {
		err = s.readManifests(path.Join(dir, "segments"))
	}
	if err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

func (s *stopped) close() { _ = s.lock.Close() }

// readLog reads all of the log, as a start would.
func (s *stopped) readLog(dir string) error {
	c, err := wal.Read(s.fs, dir, wal.OwnerOf(s.fs, s.Dir, s.Format),
		func(format string, args ...any) { s.problem(dir, -1, format, args...) })
	if err == nil && len(c.Files) == 0 {
		s.note("%s is missing: the node never started", dir)
	}
	s.Files, s.Torn, s.logs, s.shared = c.Files, c.Torn, c.Groups, c.Shared
	return s.failed(err)
}

func (s *stopped) readManifests(dir string) (err error) {
	if s.reader, err = segment.ReadStopped(s.fs, dir, s.shared); s.failed(err) != nil {
		return err
	}
	return s.readStates()
}

func (s *stopped) readStates() error {
	deleted, unknown, err := s.reader.Strangers()
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, name := range deleted {
		s.note("%s is being deleted; the next start completes the deletion", name)
	}
	for _, name := range unknown {
		s.note("%s is not a Chronik file", name)
	}
	ids, err := s.reader.StoredGroups()
	if err != nil {
		return err
	}
	for _, id := range ids {
		st, err := s.reader.State(id)
		if errors.Is(err, fs.ErrNotExist) {
			if g := s.logs[id]; g != nil && g.Base.Index > 0 {
				s.problem(path.Join(s.reader.Dir(id), segment.ManifestName), -1, "missing")
				s.broken[id] = true
			} else if s.logs != nil {
				s.note("%s has no manifest and holds no acknowledged data", s.reader.Dir(id))
			}
			continue
		}
		if err != nil {
			if err := s.failed(err); err != nil {
				return err
			}
			s.broken[id] = true
			continue
		}
		s.segments[id] = st
		for _, seg := range st.Segments {
			s.meter.total += seg.Bytes + seg.Rows*segment.RowSize + seg.Aborted*segment.TxnSize
		}
	}
	return nil
}

// ids returns the groups that are in the log or have segments.
func (s *stopped) ids() []wal.GroupID {
	all := slices.AppendSeq(slices.Collect(maps.Keys(s.logs)), maps.Keys(s.segments))
	slices.Sort(all)
	return slices.Compact(all)
}

// name returns the name of a group from its birth, or else from its manifest.
func (s *stopped) name(id wal.GroupID) string {
	if g := s.logs[id]; g != nil && g.Birth != nil {
		return g.Birth.Name
	}
	if st := s.segments[id]; st != nil {
		return st.Name
	}
	return ""
}
