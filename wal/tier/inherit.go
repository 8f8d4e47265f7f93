package tier

import (
	"strings"

	"chronik/wal/remote"
)

// Inherited returns the first row that still refers to an object of the restore source, or nil. dir is the restored
// partition's directory. The source may have had the same group number, if the metadata were rolled back since.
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
