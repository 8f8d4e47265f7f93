package segment

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"syscall"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/wal/internal/disktest"
	"chronik/wal/vfs"
	"chronik/wal/vfs/memfs"
)

// reindexed has the indexes of all segments written anew that fit, as a running node does; between the steps it is written on.
func reindexed(s *Segments, h *history, fits func(*SegmentInfo) bool) error {
	for _, seg := range slices.Clone(s.Groups()[2].Segments) {
		if !fits(&seg) {
			continue
		}
		x, why := s.RestoreIndex(2, seg.Base, seg.Generation)
		for done := false; !done; {
			if why != "" {
				return errors.New(why)
			}
			if h != nil {
				if _, err := s.Append(h.append(h.entries(2)...)); err != nil {
					return err
				}
			}
			var err error
			if _, done, why, err = s.StepIndex(x); err != nil {
				return err
			}
		}
	}
	return nil
}

// TestReindexRunning rebuilds damaged indexes: those of compacted segments at the start of a node with peers,
// all others while it runs. After a crash at any operation they must be damaged or correct. If only rows of
// batches were damaged, the result must be the same as before, byte for byte.
func TestReindexRunning(t *testing.T) {
	suite.Require(t, suite.Integration)
	compacted, exact := 0, 0
	for seed := range uint64(6) {
		disk := memfs.NewMem()
		s := openSegments(t, disk)
		h := newHistory(seed)
		for i := range 4 {
			mustAppend(t, s, h.append(append(h.entries(12), h.other(true))...))
			if i == 1 {
				h.clean(0, h.offset, 0, 1<<40)
				if _, err := compactOnce(disk, s, CleanJob{Group: 2, UpTo: h.offset, DeleteRetention: 1 << 40, SegmentBytes: 700}); err != nil {
					t.Fatal(err)
				}
			}
		}
		mustAppend(t, s, h.append(h.entries(7)...))
		s.Close()
		was := map[string][]byte{}
		for _, seg := range s.Groups()[2].Segments {
			name := seg.files()[1]
			b := disktest.Read(t, disk, path.Join("segments/2", name))
			was[name] = b
			b = slices.Clone(b)
			if seed%2 == 0 {
				b = nil
			} else {
				b[h.rng.IntN(len(b))] ^= 4
			}
			disktest.Write(t, disk, "segments/2", name, b)
		}
		dense := func(seg *SegmentInfo) bool { return !seg.Compacted }
		for n, done := 0, false; !done; n++ {
			run := disk.Kill()
			count := disktest.CrashAt(run, n)
			s, err := OpenSegmentsToMend(run, "segments", nil)
			if err == nil {
				compacted += s.Reindexed
				err = reindexed(s, nil, dense)
			}
			where := fmt.Sprintf("seed %d, operation %d", seed, n)
			if done = *count <= n; done && err != nil && !strings.Contains(err.Error(), "its indexes are corrupt") {
				t.Fatalf("%s: %v", where, err)
			}
			run = run.Crash(rand.New(rand.NewPCG(seed, uint64(n))), float64(n%3)/2)
			if s = openSegments(t, run); len(s.Damaged) > 0 {
				t.Fatalf("%s: %v", where, s.Damaged)
			}
			if got, err := inLog(run, s.Groups()[2]); err != nil || !maps.Equal(got, h.left()) {
				t.Fatalf("%s: read is\n%v\nwanted\n%v\n%v", where, got, h.left(), err)
			}
			for _, seg := range s.Groups()[2].Segments {
				if b := was[seg.files()[1]]; done && string(disktest.Read(t, run, path.Join("segments/2", seg.files()[1]))) == string(b) {
					exact++
				}
			}
			s.Close()
		}
		s, err := OpenSegmentsToMend(disk, "segments", nil)
		if err != nil {
			t.Fatal(err)
		}
		open := func(seg *SegmentInfo) bool { return !seg.Sealed }
		if err := reindexed(s, h, open); err != nil && !strings.Contains(err.Error(), "its indexes are corrupt") {
			t.Fatal(err)
		}
		s.Close()
		s = openSegments(t, disk)
		st := s.Groups()[2]
		if got, err := inLog(disk, st); err != nil || !maps.Equal(got, h.left()) {
			t.Fatalf("seed %d, written on: %v", seed, err)
		}
		checkCopies(t, disk, st, h)
		s.Close()
	}
	if compacted < 20 || exact < 10 {
		t.Errorf("%d indexes of compacted segments were written by the start, %d are what they were", compacted, exact)
	}
}

// TestReindexComparesRows changes the epoch of a batch, which its own CRC does not cover. If the batch's row
// still verifies, the change must be found.
func TestReindexComparesRows(t *testing.T) {
	disk := memfs.NewMem()
	s := openSegments(t, disk)
	f := newFeed(2)
	mustAppend(t, s, f.append(f.batch(3), f.batch(2)))
	s.Close()
	for name, at := range map[string]int64{logName(0, 0): 15, idxName(0, 0): rowSize + 5} { // the first batch's epoch, and the second row
		if _, ok := disk.Flip("segments/2/"+name, at, 1); !ok {
			t.Fatal("nothing was changed")
		}
	}
	if s, err := OpenSegments(disk, "segments", nil); err != nil || len(s.Damaged[2]) == 0 {
		t.Fatalf("a batch with another epoch: %v, noted is %v", err, s.Damaged)
	}
}

// TestReindexNoRoom checks that a node starts even if there is no room for an index.
func TestReindexNoRoom(t *testing.T) {
	disk := memfs.NewMem()
	s := openSegments(t, disk)
	f := newFeed(2)
	mustAppend(t, s, f.append(f.batch(3)))
	s.Close()
	disk.Flip("segments/2/"+idxName(0, 0), 5, 1)
	faults := vfs.NewFaults(disk)
	faults.Add(vfs.Fault{Op: vfs.OpWrite, Name: "*.idx.new", Err: syscall.ENOSPC})
	if s, err := OpenSegments(faults, "segments", nil); err != nil || len(s.Damaged[2]) == 0 {
		t.Fatalf("%v, noted is %v", err, s.Damaged)
	}
	if s = openSegments(t, disk); s.Reindexed != 1 || len(s.Damaged) > 0 {
		t.Fatalf("with room %d indexes were written, damaged are %v", s.Reindexed, s.Damaged)
	}
}

func TestReindexKeepsNoRowsBetweenSteps(t *testing.T) {
	disk := memfs.NewMem()
	s, f := openSegments(t, disk), newFeed(2)
	f.time = 0 // as in the batches
	for range 3 {
		mustAppend(t, s, f.append(f.stamped(personalBatch(stepBytes/len(personal)))))
	}
	name := "segments/2/" + idxName(0, 0)
	want := disktest.Read(t, disk, name)
	disk.Flip(name, 5, 1)
	x, _ := s.RestoreIndex(2, 0, 0)
	for step := range 4 {
		_, done, why, err := s.StepIndex(x)
		if err != nil || why != "" || done != (step == 3) || len(x.rows) > 0 {
			t.Fatalf("step %d: done is %v, with %d bytes of rows; %q, %v", step, done, len(x.rows), why, err)
		}
		if step == 0 { // as after a failed append
			_, err = s.groups[2].clean(disk, nil, nil, nil)
			disktest.Must(t, err)
		}
	}
	if !slices.Equal(disktest.Read(t, disk, name), want) {
		t.Error("the rebuilt index differs")
	}
}
