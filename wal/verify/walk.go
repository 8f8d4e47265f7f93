package verify

import (
	"chronik/wal"
	"chronik/wal/vfs"
)

// Stored is one batch that the directory of a stopped node holds.
type Stored struct {
	Group      wal.GroupID
	Base, Last int64
	Data       []byte // valid until visit returns
	Intact     bool   // every checksum fits
	Committed  bool   // the directory knows that it is committed
}

// Walk is Verify for the wanted groups only. It also passes their Birth to born, and each of their batches to
// visit, in the order of offsets.
func Walk(fsys vfs.FS, dir string, want func(wal.GroupID) bool, born func(*wal.Birth), visit func(*Stored)) (*Report, error) {
	s, err := openStopped(fsys, dir, nil)
	if err != nil {
		return nil, err
	}
	defer s.close()
	for _, id := range s.ids() {
		if !want(id) {
			continue
		}
		if g := s.logs[id]; g != nil && g.Birth != nil {
			born(g.Birth)
		}
		err := s.group(id, func(b *located, committed bool) error {
			visit(&Stored{Group: id, Base: b.row.Base, Last: b.row.Last, Data: b.data, Intact: b.ok, Committed: committed})
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return s.Report, nil
}
