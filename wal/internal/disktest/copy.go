package disktest

import (
	"path"
	"testing"

	"chronik/wal/vfs/memfs"
)

// CopyOver copies all files of a disk to another, and deletes none there.
func CopyOver(t testing.TB, from, to *memfs.Mem) {
	t.Helper()
	for _, name := range from.Names() {
		Must(t, to.MkdirAll(path.Dir(name)))
		Write(t, to, path.Dir(name), path.Base(name), Read(t, from, name))
	}
}
