package verify

import (
	"io"

	"chronik/wal"
	"chronik/wal/vfs"
)

// Inspection is the verified directory of a stopped node. It stays locked until Close.
type Inspection struct {
	*Report
	// Logs has the groups of the write-ahead log. It is nil if that log is corrupt.
	Logs map[wal.GroupID]*wal.GroupState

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
			s.close()
			return nil, err
		}
	}
	return &Inspection{Report: s.Report, Logs: s.states(), lock: s.lock}, nil
}

func (s *stopped) states() map[wal.GroupID]*wal.GroupState {
	if s.logs == nil {
		return nil
	}
	logs := map[wal.GroupID]*wal.GroupState{}
	for id, g := range s.logs {
		state, err := g.State()
		if err != nil {
			return nil // the report has the problem
		}
		logs[id] = state
	}
	return logs
}

// Close releases the lock.
func (i *Inspection) Close() error { return i.lock.Close() }
