package rig

import (
	"bytes"
	"math/rand/v2"
	"path"
	"strings"

	"chronik/wal/vfs/memfs"
)

// OnDisk returns the nodes whose log or segments would still hold some bytes if all nodes lost power now,
// and with it everything that is not synced.
func (r *Rig) OnDisk(what []byte) (nodes []int) {
	for _, m := range r.Machines {
		if m.Durable(what) {
			nodes = append(nodes, m.ID)
		}
	}
	return nodes
}

// Durable reports whether the node's log or segments would still hold some bytes after a power cut now.
func (m *Machine) Durable(what []byte) bool {
	disk := m.Disk.Crash(rand.New(rand.NewPCG(1, 1)), 0)
	return holds(disk, path.Join(DataDir, "wal"), what) || holds(disk, path.Join(DataDir, "segments"), what)
}

func holds(disk *memfs.Mem, dir string, what []byte) bool {
	names, err := disk.List(dir)
	if err != nil {
		return false
	}
	for _, n := range names {
		name := path.Join(dir, n)
		size, err := disk.Stat(name)
		if err != nil || !strings.Contains(n, ".") && size == 0 {
			if holds(disk, name, what) {
				return true
			}
			continue
		}
		f, err := disk.Open(name)
		if err != nil {
			continue
		}
		b := make([]byte, size)
		_, _ = f.ReadAt(b, 0)
		_ = f.Close()
		if bytes.Contains(b, what) {
			return true
		}
	}
	return false
}

// InSegments reports whether the node's segments hold some bytes, synced or not.
func (m *Machine) InSegments(what []byte) bool {
	return holds(m.Disk.Kill(), path.Join(DataDir, "segments"), what)
}
