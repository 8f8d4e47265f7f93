package memfs

import (
	"maps"
	"math/rand/v2"
	"path"
)

// Crash returns the disk after a power failure. All synced data and directory entries survive. Each unsynced 512-byte
// sector and each unsynced entry survives with probability p.
func (m *Mem) Crash(rng *rand.Rand, p float64) *Mem { return m.crash(rng, p, false) }

// crash implements Crash. If readOnly is set, the result must not be written to: it shares the data of fully synced files.
func (m *Mem) crash(rng *rand.Rand, p float64, readOnly bool) *Mem {
	n := m.empty()
	entries := make(map[string]*inode, len(m.files))
	for _, f := range sortedNames(m.stable) {
		if m.files[f] != nil || rng.Float64() >= p { // an unsynced removal may or may not have happened
			entries[f] = m.stable[f]
		}
	}
	for _, f := range sortedNames(m.files) {
		if m.stable[f] == m.files[f] || rng.Float64() < p {
			entries[f] = m.files[f]
		}
	}
	m.keepRenamed(entries)
	for _, f := range sortedNames(entries) {
		old := entries[f]
		n.dirs[path.Dir(f)] = true
		if readOnly && len(old.dirty) == 0 && len(old.data) >= len(old.stable) {
			n.files[f] = &inode{data: old.stable, stable: old.stable}
			n.stable[f] = n.files[f]
			continue
		}
		data := append([]byte(nil), old.stable...)
		if len(old.data) < len(data) && rng.Float64() < p { // an unsynced Truncate
			data = data[:len(old.data)]
		}
		for _, s := range sortedSectors(old.dirty) {
			if rng.Float64() >= p {
				continue
			}
			lo, hi := s*Sector, min((s+1)*Sector, int64(len(old.data)))
			if lo >= hi {
				continue
			}
			for int64(len(data)) < hi {
				data = append(data, 0)
			}
			copy(data[lo:hi], old.data[lo:hi])
		}
		n.files[f] = &inode{data: data, stable: append([]byte(nil), data...), dirty: map[int64]bool{}}
		n.stable[f] = n.files[f]
	}
	return n
}

// keepRenamed keeps renames atomic: a durable file that loses its old name in the crash survives under its new one.
func (m *Mem) keepRenamed(entries map[string]*inode) {
	for _, old := range sortedNames(m.stable) {
		if entries[old] != nil {
			continue
		}
		for name, i := range m.files {
			if i == m.stable[old] {
				entries[name] = i
			}
		}
	}
}

// Kill returns the disk as the next process finds it after this one was killed: with all data that was
// written. Unsynced data is only in the page cache, so a later Crash can still lose it. All locks are
// released.
func (m *Mem) Kill() *Mem {
	n := m.empty()
	copies := map[*inode]*inode{}
	for _, tree := range []map[string]*inode{m.files, m.stable} {
		for _, f := range sortedNames(tree) {
			i := tree[f]
			if copies[i] == nil {
				copies[i] = &inode{data: append([]byte(nil), i.data...), stable: append([]byte(nil), i.stable...), dirty: maps.Clone(i.dirty)}
			}
		}
	}
	for f, i := range m.files {
		n.files[f] = copies[i]
	}
	for f, i := range m.stable {
		n.stable[f] = copies[i]
	}
	return n
}

func (m *Mem) empty() *Mem {
	return &Mem{files: make(map[string]*inode, len(m.files)), stable: make(map[string]*inode, len(m.files)), dirs: maps.Clone(m.dirs),
		locks: map[string]bool{}, Capacity: m.Capacity}
}
