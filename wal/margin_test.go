package wal

import (
	"errors"
	"reflect"
	"syscall"
	"testing"

	"chronik/wal/vfs"
)

const testMargin = 1 << 20

// copyOnWriteDisk has a margin, and reports whatever free space the test sets.
type copyOnWriteDisk struct {
	vfs.FS
	free int64
}

func (d *copyOnWriteDisk) Margin(string) int64        { return testMargin }
func (d *copyOnWriteDisk) Free(string) (int64, error) { return d.free, nil }

// TestLogIsFullNearMargin: files can still be created, but new data must be refused.
func TestLogIsFullNearMargin(t *testing.T) {
	disk := &copyOnWriteDisk{FS: vfs.NewMem()}
	o := Options{FileSize: 16 << 10, FirstFile: 16 << 10, Files: 2}
	l, _ := mustOpen(t, disk, o)
	for _, full := range []bool{false, true, false} {
		if disk.free = testMargin + o.FileSize; full {
			disk.free--
		}
		if _, err := l.Reclaim(); err != nil {
			t.Fatal(err)
		}
		if err := l.EnsureRoom(); err != nil || l.Full() != full {
			t.Fatalf("%d bytes free: full is %v, error %v", disk.free, l.Full(), err)
		}
	}
}

func TestSegmentsKeepMargin(t *testing.T) {
	disk := &copyOnWriteDisk{FS: vfs.NewMem(), free: testMargin}
	s, f := openSegments(t, disk), newFeed(2)
	a := f.append(f.batch(3))
	if _, err := s.Append(a); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("an append into the margin returned %v, want ENOSPC", err)
	}
	disk.free = 2 * testMargin
	mustAppend(t, s, a)
	if got, err := readGroup(disk, 2, s.Groups()[2]); err != nil || !reflect.DeepEqual(got, f.batches) {
		t.Fatalf("the batch is not there: %v", err)
	}
}

// TestRingShrinksNearMargin: the log gives its space back, and keeps its entries.
func TestRingShrinksNearMargin(t *testing.T) {
	disk := &copyOnWriteDisk{FS: vfs.NewMem(), free: 2 * testMargin}
	o := Options{FileSize: 16 << 10, FirstFile: 16 << 10, Files: 12}
	l, _ := mustOpen(t, disk, o)
	m := model{}
	commit := func(w Write) { m.apply(w); mustCommit(t, l, w) }
	commit(Write{Group: 8, Entries: entriesOf(1, 1, 1, 10), HardState: &HardState{1, 1, 1}}) // holds the oldest file
	for i := Index(1); len(l.files) < 8; i++ {
		commit(Write{Group: 7, Entries: entriesOf(1, i, i, 1500), HardState: &HardState{1, 1, i}, Release: &Position{i, 1}})
	}
	disk.free = testMargin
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
