package memfs

import (
	"io"

	"chronik/wal/vfs"
)

var _ vfs.Mapper = (*memFile)(nil)

// Map implements vfs.Mapper. The mapping shares the file's memory, so a later write also changes data that a
// simulated socket has yet to send.
func (f *memFile) Map(offset, length int64, unmapped func()) (*vfs.Mapping, error) {
	size := int64(len(f.i.data))
	if offset >= size {
		return nil, io.EOF
	}
	f.i.mappings++
	return vfs.NewMapping(f.i.data[offset:min(offset+length, size)], offset, func([]byte) error { return nil }, func() {
		f.i.mappings--
		unmapped()
	}), nil
}

func (f *memFile) Cached(int64, int64) bool { return true }
func (f *memFile) InUse() bool              { return f.i.mappings > 0 }

// NewSlab is a vfs.SlabAllocator. What is freed is wiped, so that a later use shows.
func NewSlab(size int, freed func()) (*vfs.Mapping, error) {
	data := make([]byte, size)
	return vfs.NewMapping(data, 0, func([]byte) error { return nil }, func() {
		clear(data)
		freed()
	}), nil
}
