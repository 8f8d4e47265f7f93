package memfs

import (
	"math/rand/v2"
	"path"
	"slices"
)

// These functions inspect or damage a disk from outside. They are not part of FS.

// Stable returns the disk as a power failure would leave it now if all unsynced data were lost. The result is
// only for reading, and valid until m changes, since it shares data with m.
func (m *Mem) Stable() *Mem {
	n := m.empty()
	for f, i := range m.stable {
		seen := &inode{data: i.stable, stable: i.stable}
		n.files[f], n.stable[f] = seen, seen
		n.dirs[path.Dir(f)] = true
	}
	return n
}

// Crashed returns what Crash would return now. The result is only for reading, and valid until m changes,
// since it shares data with m.
func (m *Mem) Crashed(rng *rand.Rand, p float64) *Mem { return m.crash(rng, p, true) }

// Names returns the full paths of all files, sorted.
func (m *Mem) Names() []string { return sortedNames(m.files) }

// Used returns the total size of all files, in bytes.
func (m *Mem) Used() int64 { return m.used() }

// Flip changes bits of one byte of a file, like a disk that returns wrong data, and returns the new byte.
// Readers see it at once, as if the page cache had read it again. ok is false if the file is shorter.
func (m *Mem) Flip(name string, off int64, bits byte) (now byte, ok bool) {
	i := m.files[path.Clean(name)]
	if i == nil || off < 0 || off >= int64(len(i.data)) {
		return 0, false
	}
	if i.mappings > 0 { // the pages in use stay as they are
		i.data = slices.Clone(i.data)
	}
	i.data[off] ^= bits
	if off < int64(len(i.stable)) {
		i.stable[off] ^= bits
	}
	return i.data[off], true
}
