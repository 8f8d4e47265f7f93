// Package disktest provides disk helpers for the tests of packages wal, segment and verify.
package disktest

import (
	"errors"
	"path"
	"testing"

	"chronik/wal/vfs"
	"chronik/wal/vfs/memfs"
)

// ErrCrash is what every operation returns after the power has failed.
var ErrCrash = errors.New("power failure")

// CrashAt simulates a power failure at operation n, counted from 0. It returns a running count of operations.
func CrashAt(m *memfs.Mem, n int) (count *int) {
	count = new(int)
	m.Before = func(string, string) error {
		*count++
		if *count > n {
			return ErrCrash
		}
		return nil
	}
	return count
}

// Read returns the content of a file.
func Read(t testing.TB, fsys vfs.FS, name string) []byte {
	t.Helper()
	f, err := fsys.Open(name)
	Must(t, err)
	size, err := f.Size()
	Must(t, err)
	b := make([]byte, size)
	if n, err := f.ReadAt(b, 0); n < len(b) {
		t.Fatal(err)
	}
	Must(t, f.Close())
	return b
}

// Write creates or replaces a file, durably.
func Write(t testing.TB, fsys vfs.FS, dir, name string, b []byte) {
	t.Helper()
	Must(t, fsys.MkdirAll(dir))
	f, err := fsys.Create(path.Join(dir, name))
	Must(t, err)
	_, err = f.WriteAt(b, 0)
	Must(t, errors.Join(err, f.Sync(), f.Close(), fsys.SyncDir(dir)))
}

// Must ends the test if there is an error.
func Must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Margin is the number of bytes that must stay free on a CopyOnWrite disk.
const Margin = 1 << 20

// CopyOnWrite is a disk that has a margin, and reports whatever free space the test sets.
type CopyOnWrite struct {
	vfs.FS
	Room int64
}

// Margin implements vfs.CopyOnWrite.
func (d *CopyOnWrite) Margin(string) int64 { return Margin }

// Free implements vfs.FS.
func (d *CopyOnWrite) Free(string) (int64, error) { return d.Room, nil }
