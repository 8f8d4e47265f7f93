package vfs

import (
	"errors"
	"io/fs"
	"path/filepath"
	"syscall"
)

// Tmpfs is OS for a directory in memory. Its files count against the memory limit of the process, which would be killed
// long before a write fails. So Tmpfs reports a smaller size, and has writers keep a margin.
type Tmpfs struct {
	OS
	// Size is how many bytes the directory may take. The caller may lower it before the first use.
	Size int64

	foreign int64 // bytes of other files at the start
}

// FindTmpfs returns nil unless dir is on a tmpfs, or will be created on one.
func FindTmpfs(dir string) *Tmpfs {
	s, err := statSpace(dir)
	for at := dir; errors.Is(err, fs.ErrNotExist) && at != filepath.Dir(at); {
		at = filepath.Dir(at)
		s, err = statSpace(at)
	}
	if err != nil || !s.inMemory || s.total == 0 { // one without a size reports no use either
		return nil
	}
	return &Tmpfs{Size: s.total, foreign: max(0, s.total-s.free-allocatedBelow(dir))}
}

// allocatedBelow returns the bytes of the readable files in a tree.
func allocatedBelow(dir string) (bytes int64) {
	_ = filepath.WalkDir(dir+"/", func(name string, _ fs.DirEntry, _ error) error { // the slash follows a symbolic link
		var st syscall.Stat_t
		if syscall.Lstat(name, &st) == nil {
			bytes += st.Blocks * 512
		}
		return nil
	})
	return bytes
}

// Free implements FS.
func (t *Tmpfs) Free(dir string) (int64, error) {
	s, err := statSpace(dir)
	used := max(0, s.total-s.free-t.foreign)
	return max(0, min(s.free, t.Size-used)), err
}

// Total implements FS.
func (t *Tmpfs) Total(string) (int64, error) { return t.Size, nil }

// Margin implements CopyOnWrite.
func (t *Tmpfs) Margin(string) int64 { return min(maxMargin, t.Size/8) }
