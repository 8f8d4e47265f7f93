package tier

import (
	"chronik/wal"
	"chronik/wal/remote"
)

// Inherited returns the first row that belongs to the partition from which a group was restored, or nil.
func (s *State) Inherited(group wal.GroupID) *remote.Object {
	rows := s.Value().Objects
	for i := range rows {
		if k, _ := ParseKey(rows[i].Key); rows[i].Store != "" || k.Group != group {
			return &rows[i]
		}
	}
	return nil
}
