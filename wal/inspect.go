package wal

import (
	"io"
	"path"

	"chronik/wal/vfs"
)

// Inspection is the verified directory of a stopped node. It stays locked until Close.
type Inspection struct {
	*Report
	// Logs has the groups of the write-ahead log. It is nil if that log is corrupt.
	Logs map[GroupID]*GroupState

	lock io.Closer
}

// Inspect is Verify for a caller that acts on the result, and so needs the lock.
func Inspect(fsys vfs.FS, dir string, progress Progress) (*Inspection, error) {
	s, err := openStopped(fsys, dir, progress)
	if err != nil {
		return nil, err
	}
	for _, id := range s.ids() {
		if err := s.group(id, nil); err != nil {
			_ = s.lock.Close()
			return nil, err
		}
	}
	return &Inspection{Report: s.Report, Logs: s.logs(), lock: s.lock}, nil
}

func (s *stopped) logs() map[GroupID]*GroupState {
	if s.wal == nil {
		return nil
	}
	logs := map[GroupID]*GroupState{}
	for id, g := range s.wal.groups {
		state, err := g.state(id, path.Join(s.Dir, "wal"))
		if err != nil {
			return nil // the report has the problem
		}
		logs[id] = state
	}
	return logs
}

// Close releases the lock.
func (i *Inspection) Close() error { return i.lock.Close() }
