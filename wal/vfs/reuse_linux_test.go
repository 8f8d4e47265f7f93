//go:build linux && !portable

package vfs_test

import (
	"path/filepath"
	"testing"

	"chronik/wal/vfs"
)

func TestOpenFileIsNotReusable(t *testing.T) {
	name := filepath.Join(t.TempDir(), "file")
	f, err := vfs.OS{}.Create(name)
	ok(t, err)
	defer func() { _ = f.Close() }()
	ok(t, f.Allocate(1<<20))
	reader, err := vfs.OS{}.Open(name)
	ok(t, err)
	if vfs.Reusable(f) {
		t.Error("it is reusable beside a reader")
	}
	ok(t, reader.Close())
	// A child process that another test is starting has copies of all descriptors, so this one is not parallel.
	if !vfs.Reusable(f) {
		t.Error("it is not reusable after the reader has closed it")
	}
}
