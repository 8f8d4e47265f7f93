package vfs

import (
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

func TestCloseUnlocksDespiteAnInheritedDescriptor(t *testing.T) {
	name := filepath.Join(t.TempDir(), "lock")
	for range 2 {
		l, err := OS{}.Lock(name)
		if err != nil {
			t.Fatal(err)
		}
		inherited, err := unix.Dup(int(l.(lockedFile).file.Fd())) // as after fork
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = unix.Close(inherited) })
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
