package vfs

// A mapping of a simulated file shares its memory, so that changes show in what a simulated socket has not sent yet.

func (f *memFile) mapAll(unmapped func()) (*Mapping, error) {
	f.i.mappings++
	return newMapping(f.i.data, func([]byte) error { return nil }, func() {
		f.i.mappings--
		unmapped()
	}), nil
}

func (f *memFile) cached(int64, int64) bool { return true }
func (f *memFile) inUse() bool              { return f.i.mappings > 0 }
