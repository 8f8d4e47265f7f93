package segment

import (
	"path"

	"chronik/wal"
)

// removeOutdated deletes the retired files that the log and the journal have found at their start. They stay while any group
// in the log has missing or corrupt data, which a repair may recover from them.
func (s *Segments) removeOutdated(log map[wal.GroupID]*wal.GroupState) error {
	if s.log == nil {
		return nil
	}
	for id := range log {
		if s.unknown[id] || len(s.Damaged[id]) > 0 {
			return nil
		}
	}
	names := s.log.Outdated
	if s.journal != nil {
		names = append(names, s.journal.Sharing().Outdated...)
	}
	for _, name := range names {
		s.log.Options.Logf("deleting %s, an outdated copy of a retired log file", name)
		if err := s.fs.Remove(name); err != nil {
			return err
		}
		if err := s.fs.SyncDir(path.Dir(name)); err != nil {
			return err
		}
	}
	return nil
}
