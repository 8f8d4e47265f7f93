package segment

import (
	"errors"
	"slices"
	"strings"
	"syscall"
	"testing"

	"chronik/wal/vfs"
	"chronik/wal/vfs/memfs"
)

// large makes a file of a group that goes in pieces.
func large(t *testing.T, fsys vfs.FS, dir, name string, size int64) vfs.File {
	t.Helper()
	if err := fsys.MkdirAll(dir); err != nil {
		t.Fatal(err)
	}
	f, err := fsys.Create(dir + "/" + name)
	if err == nil {
		err = f.Truncate(size)
	}
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func sizeIs(t *testing.T, f vfs.File, want int64) {
	t.Helper()
	if have, err := f.Size(); err != nil || have != want {
		t.Fatalf("the file has %d bytes, wanted are %d (%v)", have, want, err)
	}
}

// TestLeaving checks that a large removed file is renamed at once and freed in pieces, or at once if room is
// short. A file with a backup (a hard link) is never truncated, and a file that is still being written to is
// removed at last.
func TestLeaving(t *testing.T) {
	disk := memfs.NewMem()
	s := openSegments(t, disk)
	f := large(t, disk, "segments/2", "a.log", 2*leavingPiece+1)
	if left, err := unlink(disk, "segments/2", "a.log"); err != nil || !left {
		t.Fatal(left, err)
	}
	sizeIs(t, f, 2*leavingPiece+1)
	l := s.Leaving()
	if !l.Look() {
		t.Fatal("there is nothing to be freed")
	}
	for _, want := range []int64{2 * leavingPiece, leavingPiece} {
		if more, err := l.Free(false); err != nil || !more {
			t.Fatal(more, err)
		}
		sizeIs(t, f, want)
		if err := f.Truncate(want + 5*leavingPiece); err != nil {
			t.Fatal(err)
		}
	}
	if more, err := l.Free(false); err != nil || more || l.Look() {
		t.Fatal("it does not come to its end", err)
	}
	backup := large(t, disk, "segments/2", "b.log", 3*leavingPiece)
	if err := disk.Link("segments/2/b.log", "backup"); err != nil {
		t.Fatal(err)
	}
	urgent := large(t, disk, "segments/2", "c.log", 3*leavingPiece)
	for _, name := range []string{"b.log", "c.log"} {
		if _, err := unlink(disk, "segments/2", name); err != nil {
			t.Fatal(err)
		}
	}
	l.Look()
	for _, whole := range []bool{false, true} {
		if _, err := l.Free(whole); err != nil {
			t.Fatal(err)
		}
	}
	sizeIs(t, backup, 3*leavingPiece)
	sizeIs(t, urgent, 3*leavingPiece) // for who reads it
	if l.Look(); !slices.Equal(disk.Names(), []string{"backup", "segments/" + reserveName}) {
		t.Errorf("left are %v", disk.Names())
	}
}

// TestLeavingGroups deletes a group again while its former files are still being removed, also with a restart
// in between. Files that cannot be removed are tried once.
func TestLeavingGroups(t *testing.T) {
	disk := memfs.NewMem()
	s := openSegments(t, disk)
	for range 3 {
		mustAppend(t, s, newFeed(2).append(newFeed(2).batch(1)))
		mustAppend(t, s, SegmentAppend{Group: 2, Delete: true})
	}
	if !s.TakeLeft() || s.TakeLeft() {
		t.Error("it does not tell that something was left")
	}
	s.Close()
	l := openSegments(t, disk).Leaving()
	disk.Before = func(op, name string) error {
		if op == "remove" && strings.HasSuffix(name, ".idx") {
			return syscall.EIO
		}
		return nil
	}
	if more, err := l.Free(false); more || err != nil || !l.Look() {
		t.Fatal("nothing is left of an earlier process", err)
	}
	if more, err := l.Free(false); more || !errors.Is(err, syscall.EIO) || l.Look() {
		t.Errorf("more %v, %v", more, err)
	}
	disk.Before = nil
	if l = s.Leaving(); !l.Look() {
		t.Error("the next start does not try again")
	}
	_, _ = l.Free(false)
	l.Look()
	if names, _ := disk.List("segments"); len(disk.Names()) > 1 || !slices.Equal(names, []string{reserveName}) {
		t.Errorf("left are %v in %v", disk.Names(), names)
	}
}
