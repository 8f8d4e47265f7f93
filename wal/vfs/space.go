package vfs

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// space describes the file system of a directory, in bytes.
type space struct {
	free, total int64
	copyOnWrite bool
	inMemory    bool
}

func statSpace(dir string) (space, error) {
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		return space{}, err
	}
	return spaceOf(&st), nil
}

// Free implements FS.
func (OS) Free(dir string) (int64, error) {
	s, err := statSpace(dir)
	return s.free, err
}

// Total implements FS.
func (OS) Total(dir string) (int64, error) {
	s, err := statSpace(dir)
	return s.total, err
}

// maxMargin is room for the log to finish its file and create a spare one, for a restart, and for free space that is
// reported some seconds late.
const maxMargin = 512 << 20

// CopyOnWrite is implemented by file systems on which Allocate may reserve nothing, because overwriting a block takes a
// new one.
type CopyOnWrite interface {
	// Margin returns how many bytes must stay free, so that overwrites in dir succeed. It is 0 if they need no space.
	Margin(dir string) int64
}

// Margin implements CopyOnWrite.
func (OS) Margin(dir string) int64 {
	s, err := statSpace(dir)
	if err != nil || !s.copyOnWrite {
		return 0
	}
	return min(maxMargin, s.total/4)
}

// Margin implements CopyOnWrite.
func (f *Faults) Margin(dir string) int64 { return Margin(f.FS, dir) }

// Margin returns the margin of a copy-on-write file system, and 0 for any other.
func Margin(fsys FS, dir string) int64 {
	if c, ok := fsys.(CopyOnWrite); ok {
		return c.Margin(dir)
	}
	return 0
}

// CheapOverwrites reports whether a block in dir is synced faster once it has been written. That is not so in memory, or
// with copy-on-write.
func CheapOverwrites(fsys FS, dir string) bool {
	if _, ok := unwrap(fsys).(OS); !ok {
		return Margin(fsys, dir) == 0
	}
	s, err := statSpace(dir)
	return err == nil && !s.copyOnWrite && !s.inMemory
}

// KeepMargin returns a file whose WriteV fails with ENOSPC rather than use the margin. dir is the file's directory.
func KeepMargin(fsys FS, f File, dir string) File {
	margin := Margin(fsys, dir)
	if margin == 0 {
		return f
	}
	return &marginFile{File: f, fs: fsys, dir: dir, margin: margin}
}

type marginFile struct {
	File
	fs     FS
	dir    string
	margin int64
}

// WriteV implements File.
func (f *marginFile) WriteV(parts [][]byte, off int64) error {
	need := f.margin
	for _, p := range parts {
		need += int64(len(p))
	}
	if free, err := f.fs.Free(f.dir); err == nil && free < need {
		return fmt.Errorf("%s: the last %d MiB of this file system are kept for the write-ahead log: %w",
			f.dir, f.margin>>20, unix.ENOSPC)
	}
	return f.File.WriteV(parts, off)
}
