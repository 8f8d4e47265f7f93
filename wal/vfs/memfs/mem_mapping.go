package memfs

import "chronik/wal/vfs"

var _ vfs.Mapper = (*memFile)(nil)

// A mapping of a simulated file shares its memory, so that changes show in what a simulated socket has not sent yet.

func (f *memFile) MapAll(unmapped func()) (*vfs.Mapping, error) {
	f.i.mappings++
	return vfs.NewMapping(f.i.data, func([]byte) error { return nil }, func() {
		f.i.mappings--
		unmapped()
	}), nil
}

func (f *memFile) Cached(int64, int64) bool { return true }
func (f *memFile) InUse() bool              { return f.i.mappings > 0 }
