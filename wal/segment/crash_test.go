package segment

import (
	"errors"
	"math/rand/v2"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/wal"
	"chronik/wal/internal/disktest"
	"chronik/wal/vfs/memfs"
)

// TestKilledThenPowerLossOfSegments kills the process while a manifest is being replaced. Then the power
// fails at any operation of the next process, which cleans up and continues. The manifest that is in force
// then must not need anything that the killed process had not synced.
func TestKilledThenPowerLossOfSegments(t *testing.T) {
	suite.Require(t, suite.Integration)
	disk := memfs.NewMem()
	total := disktest.CrashAt(disk, 1<<30)
	compactions(disk, 1)
	for n := 0; n <= *total; n++ {
		disk := memfs.NewMem()
		disktest.CrashAt(disk, n)
		compactions(disk, 1)
		for k, err := 0, disktest.ErrCrash; err != nil; k++ {
			next := disk.Kill()
			disktest.CrashAt(next, k)
			var s *Segments
			s, err = OpenSegments(next, "segments", nil)
			if err == nil && s.Groups()[2] == nil {
				_, err = s.Append(newFeed(2).append(newFeed(2).batch(1)))
			}
			after := next.Crash(rand.New(rand.NewPCG(uint64(k), uint64(n))), 0.5)
			if s, err := OpenSegments(after, "segments", nil); err != nil || len(s.Damaged) > 0 {
				t.Fatalf("killed at operation %d of %d, power loss at %d: %v, damaged %v", n, *total, k, err, s.Damaged)
			}
		}
	}
}

// TestStartSettlesNames kills the process after a manifest or snapshot was renamed, but before that was
// durable. The next process and its log rely on the new file, so it must still be there after a power
// failure.
func TestStartSettlesNames(t *testing.T) {
	disk := memfs.NewMem()
	_, err := wal.OpenDir(disk, "data", 1, wal.DirectoryID{1})
	if err != nil {
		t.Fatal(err)
	}
	s, f := openSegments(t, disk), newFeed(2)
	mustAppend(t, s, f.append(f.batch(1)))
	disk.Before = func(op, _ string) error {
		if op == "syncdir" {
			return disktest.ErrCrash
		}
		return nil
	}
	if _, err := s.Append(f.append(f.batch(1))); !errors.Is(err, disktest.ErrCrash) {
		t.Fatal(err)
	}
	if err := wal.ReplaceFile(disk, "data", "snapshot", []byte("new")); !errors.Is(err, disktest.ErrCrash) {
		t.Fatal(err)
	}
	disk = disk.Kill()
	if _, err = wal.OpenDir(disk, "data", 1, wal.DirectoryID{1}); err != nil {
		t.Fatal(err)
	}
	s = openSegments(t, disk)
	if err := s.Settle(map[wal.GroupID]*wal.GroupState{2: {Base: wal.Position{Index: 1, Term: 1}}}); err != nil {
		t.Fatal(err)
	}
	disk = disk.Crash(rand.New(rand.NewPCG(1, 1)), 0)
	if last := openSegments(t, disk).Groups()[2].Last; last != s.Groups()[2].Last {
		t.Errorf("segments end at %v", last)
	}
	if b, err := wal.ReadFile(disk, "data/snapshot"); err != nil || string(b) != "new" {
		t.Errorf("the snapshot is %q, %v", b, err)
	}
}
