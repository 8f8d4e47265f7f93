package tier

import (
	"strings"

	"chronik/wal/remote"
)

// Inherited returns the first row that belongs to the partition from which that of dir was restored, or nil. The
// source may have had the same group number, if the metadata were rolled back since.
func (s *State) Inherited(dir Dir) *remote.Object {
	rows := s.Value().Objects
	if len(rows) == 0 {
		return nil
	}
	own := dir.Parent()
	for i := range rows {
		if rows[i].Store != "" || !strings.HasPrefix(rows[i].Key, own) {
			return &rows[i]
		}
	}
	return nil
}
