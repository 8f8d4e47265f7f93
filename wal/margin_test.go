package wal

import (
	"testing"

	"chronik/wal/internal/disktest"
	"chronik/wal/vfs/memfs"
)

// TestLogIsFullNearMargin: files can still be created, but new data must be refused.
func TestLogIsFullNearMargin(t *testing.T) {
	disk := &disktest.CopyOnWrite{FS: memfs.NewMem()}
	o := Options{FileSize: 16 << 10, FirstFile: 16 << 10, Files: 2}
	l, _ := mustOpen(t, disk, o)
	for _, full := range []bool{false, true, false} {
		disk.Room = disktest.Margin + o.FileSize
		if full {
			disk.Room--
		}
		if _, err := l.Reclaim(); err != nil {
			t.Fatal(err)
		}
		if err := l.EnsureRoom(); err != nil || l.Full() != full {
			t.Fatalf("%d bytes Room: full is %v, error %v", disk.Room, l.Full(), err)
		}
	}
}

// TestRingShrinksNearMargin: the log gives its space back, and keeps its entries.
func TestRingShrinksNearMargin(t *testing.T) {
	disk := &disktest.CopyOnWrite{FS: memfs.NewMem(), Room: 2 * disktest.Margin}
	o := Options{FileSize: 16 << 10, FirstFile: 16 << 10, Files: 12}
	l, _ := mustOpen(t, disk, o)
	m := model{}
	commit := func(w Write) { m.apply(w); mustCommit(t, l, w) }
	commit(Write{Group: 8, Entries: entriesOf(1, 1, 1, 10), HardState: &HardState{1, 1, 1}}) // holds the oldest file
	for i := Index(1); len(l.files) < 8; i++ {
		commit(Write{Group: 7, Entries: entriesOf(1, i, i, 1500), HardState: &HardState{1, 1, i}, Release: &Position{i, 1}})
	}
	disk.Room = disktest.Margin
	if _, err := l.Reclaim(); err != nil {
		t.Fatal(err)
	}
	if n := len(l.files) + len(l.free); n > 3 {
		t.Errorf("the ring keeps %d files", n)
	}
	_, r := mustOpen(t, disk, o)
	if why := m.differ(r.Groups); why != "" {
		t.Fatal(why)
	}
}

// TestStartOnFullDisk checks that a node on a full disk can restart more than once.
func TestStartOnFullDisk(t *testing.T) {
	disk, o := memfs.NewMem(), Options{FileSize: 1 << 20, FirstFile: 64 << 10}
	l, _ := mustOpen(t, disk, o)
	index := Index(0)
	write := func() {
		index++
		mustCommit(t, l, Write{Group: 2, Entries: entriesOf(1, index, index, 1500)})
	}
	for len(l.files) < 2 {
		write()
		if err := l.EnsureRoom(); err != nil {
			t.Fatal(err)
		}
	}
	disk.Capacity = disk.Used()
	for range 3 {
		write()
		disk = disk.Kill()
		again, r, err := Open(disk, "wal", o)
		if err != nil || r.Groups[2].LastIndex() != index {
			t.Fatalf("after entry %d: %v", index, err)
		}
		l = again
	}
}
