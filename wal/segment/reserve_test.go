package segment

import (
	"errors"
	"reflect"
	"strings"
	"syscall"
	"testing"

	"chronik/protocol/batch"
	"chronik/wal/internal/disktest"
	"chronik/wal/vfs/memfs"
)

// TestReserve checks that on a full disk segments below a new log start are removed, however large the new
// manifest is, and that this works more than once.
func TestReserve(t *testing.T) {
	disk := memfs.NewMem()
	s := openSegments(t, disk)
	f := newFeed(2)
	large := make([]byte, 200<<10)
	for range 4 {
		a := f.append(f.batch(3), f.other(true))
		a.Checkpoint = large
		mustAppend(t, s, a)
	}
	disk.Capacity = disk.Used()
	for range 3 {
		segments := s.Groups()[2].Segments
		a := f.append()
		a.Checkpoint, a.LogStart = large, segments[0].NextOffset
		res, err := s.Append(a)
		if err != nil || len(res.Segments) != len(segments)-1 {
			t.Fatalf("%d segments of %d are left: %v", len(res.Segments), len(segments), err)
		}
	}
	if again := openSegments(t, disk); len(again.Damaged) > 0 || len(again.Groups()[2].Segments) != 1 {
		t.Errorf("after a restart: %v, %+v", again.Damaged, again.Groups()[2])
	}
}

// TestCopyLeavesRoom checks that a copy on a nearly full disk leaves the room that the log needs for its next
// file.
func TestCopyLeavesRoom(t *testing.T) {
	disk := memfs.NewMem()
	s := openSegments(t, disk)
	defer s.Close()
	const room = 100 << 20
	disk.Capacity = disk.Used() + room
	f := newFeed(2)
	for n := 0; ; n++ {
		b := batch.Build(batch.Params{}, []batch.Record{{Value: make([]byte, 5<<20)}})
		a := f.append(f.stamped(b))
		a.Hold = true
		_, err := s.Append(a)
		if free, _ := disk.Free(""); free < room*3/4 || err != nil && (n == 0 || !errors.Is(err, syscall.ENOSPC)) {
			t.Fatalf("%d bytes are free after %d pieces: %v", free, n, err)
		}
		if err != nil {
			break
		}
	}
	mustAppend(t, s, SegmentAppend{Group: 2, Revert: true})
	disk.Capacity = 0
	mustAppend(t, s, newFeed(2).append(newFeed(2).batch(3)))
}

// TestReserveTaken checks that a node continues if an operator has deleted the reserve to make room.
func TestReserveTaken(t *testing.T) {
	disk := memfs.NewMem()
	s := openSegments(t, disk)
	f := newFeed(2)
	mustAppend(t, s, f.append(f.batch(3), f.other(true), f.batch(3)))
	if err := disk.Remove("segments/" + reserveName); err != nil {
		t.Fatal(err)
	}
	disk.Capacity = disk.Used()
	a := f.append()
	a.LogStart = f.offset
	if _, errs, err := s.AppendAll([]SegmentAppend{a}, false); err != nil || !errors.Is(errs[0], syscall.ENOSPC) {
		t.Fatal(errs, err)
	}
	disk.Capacity = 0
	mustAppend(t, s, a)
}

// TestReserveForDeletion deletes a topic on a full disk, where even the new name of its directory needs room.
func TestReserveForDeletion(t *testing.T) {
	disk := memfs.NewMem()
	s := openSegments(t, disk)
	mustAppend(t, s, newFeed(2).append(newFeed(2).batch(3)))
	disk.Before = func(op, _ string) error {
		if _, err := disk.Stat("segments/" + reserveName); op == "rename" && err == nil {
			return syscall.ENOSPC
		}
		return nil
	}
	mustAppend(t, s, SegmentAppend{Group: 2, Delete: true})
	if _, err := disk.Stat("segments/2"); err == nil {
		t.Error("it is there")
	}
}

// TestMendNoRoom checks that a lost file for which there is no room is repaired later.
func TestMendNoRoom(t *testing.T) {
	disk := memfs.NewMem()
	s := openSegments(t, disk)
	f := newFeed(2)
	a := f.append(f.batch(3), f.other(true))
	mustAppend(t, s, a)
	if err := disk.Remove("segments/2/" + logName(0, 0)); err != nil {
		t.Fatal(err)
	}
	disk.Before = func(string, string) error { return syscall.ENOSPC }
	if why, err := s.Mend(&Mend{Group: 2, Entries: a.Entries}); why == "" || err != nil {
		t.Fatal(why, err)
	}
	disk.Before = nil
	if why, err := s.Mend(&Mend{Group: 2, Entries: a.Entries}); why != "" || err != nil {
		t.Fatal(why, err)
	}
}

func TestSegmentsKeepMargin(t *testing.T) {
	disk := &disktest.CopyOnWrite{FS: memfs.NewMem(), Room: disktest.Margin}
	s, f := openSegments(t, disk), newFeed(2)
	a := f.append(f.batch(3))
	if _, err := s.Append(a); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("an append into the margin returned %v, want ENOSPC", err)
	}
	disk.Room = 2 * disktest.Margin
	mustAppend(t, s, a)
	if got, err := readGroup(disk, 2, s.Groups()[2]); err != nil || !reflect.DeepEqual(got, f.batches) {
		t.Fatalf("the batch is not there: %v", err)
	}
}

// TestReserveDoesNotEndCopy checks that the last piece of a copy is not repeated without the earlier ones.
func TestReserveDoesNotEndCopy(t *testing.T) {
	disk := memfs.NewMem()
	s := openSegments(t, disk)
	f := newFeed(2)
	mustAppend(t, s, f.append(f.batch(3), f.other(true), f.batch(3)))
	piece := f.append(f.batch(3))
	piece.Hold = true
	mustAppend(t, s, piece)
	failures := 2 // a round tries the manifest twice
	disk.Before = func(op, name string) error {
		if failures == 0 || op != "write" || !strings.Contains(name, manifestName) {
			return nil
		}
		failures--
		return syscall.ENOSPC
	}
	last := f.append()
	last.LogStart = 3
	if res, err := s.Append(last); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("the copy ends at entry %d of %d: %v", res.Last.Index, f.index, err)
	}
}
