//go:build !portable

package segment

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"golang.org/x/sys/unix"

	"chronik/wal/internal/disktest"
	"chronik/wal/vfs"
)

// onRealDisk is withLargePersonal, and also returns the batch's kept file, which is cached.
func onRealDisk(t *testing.T) (*node, vfs.File) {
	t.Helper()
	t.Chdir(t.TempDir())
	n := withLargePersonal(t, vfs.OS{})
	f, err := n.segs.keptFiles()[0].Open(n.fs)
	disktest.Must(t, err)
	t.Cleanup(func() { _ = f.Close() })
	vfs.LoadChunk(f, 0)
	if m, err := vfs.Map(f, func() {}); err != nil || !vfs.Mappable(f, 0, 1) {
		t.Skip("files are not mapped on this system")
	} else {
		m.Release()
	}
	return n, f
}

func TestFaultInMappingFailsTheRead(t *testing.T) {
	n, f := onRealDisk(t)
	defer n.segs.Close()
	mapped, release := n.mustMap(t, 3)
	defer release()
	disktest.Must(t, f.Truncate(0))
	if _, err := Summarize([][]byte{mapped}); !errors.Is(err, vfs.ErrFault) {
		t.Error("a batch in an emptied file has a summary")
	}
	if batches, _, err := n.readMapped(3, plenty); err == nil {
		t.Errorf("%d batches were read from an emptied file", len(batches))
	}
}

// A pipe keeps pages as a socket does, after the mapping has ended and even after a restart.
func TestQueuedPagesSurviveErasure(t *testing.T) {
	n, f := onRealDisk(t)
	mapped, release := n.mustMap(t, 3)
	want := slices.Clone(mapped)
	r, w, err := os.Pipe()
	disktest.Must(t, err)
	defer func() { _, _ = r.Close(), w.Close() }()
	part := unix.Iovec{Base: &mapped[0]}
	part.SetLen(len(mapped))
	if _, err := unix.Vmsplice(int(w.Fd()), []unix.Iovec{part}, 0); err != nil {
		t.Skip("vmsplice:", err)
	}
	release()
	n.segs.Close()
	n = n.restarted(t)
	disktest.Must(t, n.delete(3))
	n.wait(t, 60)
	n.fill(t, 10)
	got := make([]byte, len(want))
	if _, err := io.ReadFull(r, got); err != nil || !bytes.Equal(got, want) {
		t.Errorf("the queued batch has changed: %v", err)
	}
	if size, err := f.Size(); size > 0 || err != nil {
		t.Errorf("the deleted file still has %d bytes: %v", size, err)
	}
	names, err := filepath.Glob("data/wal/*")
	disktest.Must(t, err)
	for _, name := range names {
		if bytes.Contains(disktest.Read(t, n.fs, name), personal) {
			t.Errorf("the record is still in %s", name)
		}
	}
	disktest.Must(t, n.check())
}
