package vfs

import (
	"errors"
	"io/fs"
	"path/filepath"
	"sync"
	"syscall"
	"time"
)

const (
	// The directory is measured again after measureEvery, plus measurePause times as long as the last walk took.
	measureEvery = time.Second
	measurePause = 100
	// While it seems more than half full, it is also measured whenever the tmpfs has grown by Size / measureSteps.
	measureSteps = 32
)

// Tmpfs is OS for a directory in memory. Its files count against the memory limit of the process, which would be killed
// long before a write fails. So Tmpfs reports a smaller size, and has writers keep a margin.
type Tmpfs struct {
	OS
	// Size is how many bytes the directory may take. The caller may lower it before the first use.
	Size int64
	// Loan, if set, lets it take more.
	Loan MemoryLoan

	dir string

	mu       sync.Mutex
	own, all int64     // bytes in dir and in the whole tmpfs, when they were last measured
	due      time.Time // of the next measurement
}

// MemoryLoan is memory that a process lends to its files. It must be safe for concurrent use.
type MemoryLoan interface {
	// Available returns the bytes that files may borrow at present.
	Available() int64
	// Borrowed reports how many they have.
	Borrowed(bytes int64)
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
	return &Tmpfs{Size: s.total, dir: dir}
}

// allocatedBelow returns the bytes of the readable files in a tree.
func allocatedBelow(dir string) (bytes int64) {
	// The log and segments share files by hard links.
	seen := map[uint64]bool{}
	_ = filepath.WalkDir(dir+"/", func(name string, _ fs.DirEntry, _ error) error { // the slash follows a symbolic link
		var st syscall.Stat_t
		if syscall.Lstat(name, &st) == nil && !seen[st.Ino] {
			seen[st.Ino] = true
			bytes += st.Blocks * 512
		}
		return nil
	})
	return bytes
}

// Free implements FS.
func (t *Tmpfs) Free(dir string) (int64, error) {
	s, err := statSpace(dir)
	if err != nil {
		return 0, err
	}
	used := t.used(s.total-s.free, time.Now())
	if t.Loan != nil {
		t.Loan.Borrowed(max(used-t.Size, 0))
	}
	return max(0, min(s.free, t.limit()-used)), nil
}

// used returns the bytes in the directory, given those in the whole tmpfs, which other processes may share. Walking the
// directory is slow, so all changes between two walks count as its own.
func (t *Tmpfs) used(all int64, now time.Time) int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	grown := all - t.all
	seemsFull := t.own+grown > t.Size/2 && grown > t.Size/measureSteps
	shrunk := -grown > t.Size/measureSteps // another process's deletions must not pass for room
	if !seemsFull && !shrunk && now.Before(t.due) {
		return max(0, t.own+grown)
	}
	began := time.Now()
	t.own, t.all = allocatedBelow(t.dir), all
	t.due = now.Add(measureEvery + measurePause*time.Since(began))
	return t.own
}

// Total implements FS.
func (t *Tmpfs) Total(string) (int64, error) { return t.limit(), nil }

func (t *Tmpfs) limit() int64 {
	if t.Loan == nil {
		return t.Size
	}
	return t.Size + t.Loan.Available()
}

// Margin implements CopyOnWrite.
func (t *Tmpfs) Margin(string) int64 { return min(maxMargin, t.Size/8) }
