package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// Disk is an ext4 file system in a file, which can simulate a power failure.
type Disk struct {
	image, Dir string
	mounted    bool
}

const (
	// shutdownFS is EXT4_IOC_SHUTDOWN. With the flag noLogFlush, the journal is not flushed: from then on
	// nothing reaches the disk, and data that was not synced is lost.
	shutdownFS = 0x8004587d
	noLogFlush = 2
)

// NewDisk creates and mounts an empty file system of size bytes. If that is not possible here, the test is
// skipped.
func NewDisk(t testing.TB, size int64) *Disk {
	t.Helper()
	Needs(t, "mkfs.ext4", "mount", "umount", "losetup")
	dir := t.TempDir()
	d := &Disk{image: filepath.Join(dir, "image"), Dir: filepath.Join(dir, "disk")}
	f, err := os.Create(d.image)
	if err == nil {
		err = f.Truncate(size)
	}
	if err == nil {
		err = f.Close()
	}
	if err == nil {
		err = os.Mkdir(d.Dir, 0o755)
	}
	if err != nil {
		t.Fatal(err)
	}
	if out, err := Run(t, time.Minute, "", "mkfs.ext4", "-q", "-F", d.image); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if out, err := Run(t, time.Minute, "", "mount", "-o", "loop", d.image, d.Dir); err != nil {
		Unavailable(t, fmt.Sprintf("file systems in files cannot be mounted here: %v %s", err, out))
	}
	d.mounted = true
	t.Cleanup(func() { d.unmount(t) })
	return d
}

// Sync makes everything written so far durable.
func (d *Disk) Sync(t testing.TB) {
	t.Helper()
	f, err := os.Open(d.Dir)
	if err == nil {
		err = syncFS(f)
		f.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
}

// Cut simulates a power failure: nothing is written any more, and every later write fails.
func (d *Disk) Cut(t testing.TB) {
	t.Helper()
	f, err := os.Open(d.Dir)
	if err == nil {
		err = unix.IoctlSetPointerInt(int(f.Fd()), shutdownFS, noLogFlush)
		f.Close()
	}
	if err != nil {
		t.Fatalf("cutting the power of %s: %v", d.Dir, err)
	}
}

// Power mounts the disk again after Cut. All processes that used it must have ended.
func (d *Disk) Power(t testing.TB) {
	t.Helper()
	d.unmount(t)
	d.release(t)
	if out, err := Run(t, time.Minute, "", "mount", "-o", "loop", d.image, d.Dir); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	d.mounted = true
}

// release waits until the unmounted file system is gone. A mount namespace that was created meanwhile has a copy of
// the mount, and mounting the image would bring that back, still without power. Removing the mount point detaches
// the copies; see mount_namespaces(7).
func (d *Disk) release(t testing.TB) {
	t.Helper()
	if err := errors.Join(os.Remove(d.Dir), os.Mkdir(d.Dir, 0o755)); err != nil {
		t.Fatal(err)
	}
	Eventually(t, 20*time.Second, "releasing "+d.image, func() error {
		out, err := Run(t, time.Minute, "", "losetup", "--associated", d.image)
		if err == nil && out != "" {
			err = fmt.Errorf("still attached: %s", out)
		}
		return err
	})
}

func (d *Disk) unmount(t testing.TB) {
	t.Helper()
	if !d.mounted {
		return
	}
	Eventually(t, 20*time.Second, "unmounting "+d.Dir, func() error {
		if out, err := Run(t, time.Minute, "", "umount", d.Dir); err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	})
	d.mounted = false
}

// SmallDisk mounts a disk of a size in memory and returns where.
func SmallDisk(t *testing.T, size string) string {
	t.Helper()
	dir := t.TempDir()
	if err := mountTmpfs(dir, size); err != nil {
		Unavailable(t, fmt.Sprintf("mounting a small disk: %v", err))
	}
	t.Cleanup(func() { _ = DetachMount(dir) })
	return dir
}

// MoveData lets a node that does not run have its data elsewhere from now on.
func (n *Node) MoveData(dir string) {
	n.Args[slices.Index(n.Args, "--data-dir")+1] = dir
	n.Dir = dir
}

// Fill writes a file until there is no room.
func Fill(t *testing.T, name string) {
	t.Helper()
	f, err := os.Create(name)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for size := 1 << 20; size >= 4096; size /= 2 {
		for err == nil {
			_, err = f.Write(make([]byte, size))
		}
		if !errors.Is(err, syscall.ENOSPC) {
			t.Fatal(err)
		}
		err = nil
	}
}
