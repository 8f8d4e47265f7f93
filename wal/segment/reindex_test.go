package segment

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"path"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/wal/internal/disktest"
	"chronik/wal/vfs/memfs"
)

// TestReindex starts with missing, short and damaged indexes, also of compacted segments. Afterwards
// everything can be read, timestamps are found, peers can copy the same data, verify-log finds no damage, and
// more can be appended. A crash at any operation of the start must not change that.
func TestReindex(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	for seed := range suite.Size[uint64](t, 8, 25) {
		disk := memfs.NewMem()
		s := openSegments(t, disk)
		h := newHistory(seed)
		cleaned := int64(0)
		for range 5 {
			mustAppend(t, s, h.append(append(h.entries(15), h.other(true))...))
			if h.rng.IntN(2) == 0 {
				cleaned = h.clean(cleaned, h.offset, 0, 1<<40)
				if _, err := compactOnce(disk, s, CleanJob{Group: 2, UpTo: h.offset, DeleteRetention: 1 << 40, SegmentBytes: 700}); err != nil {
					t.Fatal(err)
				}
			}
		}
		mustAppend(t, s, h.append(h.entries(7)...))
		before := *s.Groups()[2]
		s.Close()
		damaged := 0
		for i := range before.Segments {
			seg := &before.Segments[i]
			name := seg.files()[1]
			if h.rng.IntN(2) == 0 || seg.Rows == 0 {
				continue
			}
			damaged++
			b := disktest.Read(t, disk, path.Join("segments/2", name))
			switch h.rng.IntN(3) {
			case 0:
				if err := disk.Remove(path.Join("segments/2", name)); err != nil {
					t.Fatal(err)
				}
				continue
			case 1:
				b = b[:h.rng.IntN(len(b))]
			default:
				b[h.rng.IntN(len(b))] ^= 4
			}
			if err := disk.Remove(path.Join("segments/2", name)); err != nil {
				t.Fatal(err)
			}
			disktest.Write(t, disk, "segments/2", name, b)
		}
		disk = disk.Kill()
		for n := 0; ; n++ {
			run := disk.Kill()
			count := disktest.CrashAt(run, n)
			s, err := OpenSegments(run, "segments", nil)
			where := fmt.Sprintf("seed %d, operation %d", seed, n)
			if err != nil {
				if !errors.Is(err, disktest.ErrCrash) {
					t.Fatalf("%s: %v", where, err)
				}
			} else {
				s.Close()
			}
			done := *count <= n
			run = run.Crash(rand.New(rand.NewPCG(seed, uint64(n))), float64(n%3)/2)
			s = openSegments(t, run)
			got, err := inLog(run, s.Groups()[2])
			if want := h.left(); err != nil || !maps.Equal(got, want) {
				t.Fatalf("%s: read is\n%v\nwanted\n%v\n%v", where, got, want, err)
			}
			st := s.Groups()[2]
			if st.Last != before.Last || st.NextOffset != before.NextOffset || string(st.Checkpoint) != string(before.Checkpoint) {
				t.Fatalf("%s: %+v, before %+v", where, st, before)
			}
			checkTimes(t, run, st, h)
			checkCopies(t, run, st, h)
			if !done {
				s.Close()
				continue
			}
			mustAppend(t, s, h.append(h.entries(3)...))
			if got, err = inLog(run, s.Groups()[2]); err != nil || !maps.Equal(got, h.left()) {
				t.Fatalf("%s: after an append: %v", where, err)
			}
			s.Close()
			break
		}
		if damaged == 0 && seed > 3 {
			t.Logf("seed %d damaged nothing", seed)
		}
	}
}

// TestReindexRefuses checks that no index is rebuilt if the batches do not determine it.
func TestReindexRefuses(t *testing.T) {
	disk := memfs.NewMem()
	s := openSegments(t, disk)
	f := newFeed(2)
	mustAppend(t, s, f.append(f.batch(3), f.batch(2)))
	s.Close()
	if err := disk.Remove("segments/2/" + idxName(0, 0)); err != nil {
		t.Fatal(err)
	}
	name := logName(0, 0)
	b := disktest.Read(t, disk, "segments/2/"+name)
	b[len(b)-3] ^= 1
	if err := disk.Remove("segments/2/" + name); err != nil {
		t.Fatal(err)
	}
	disktest.Write(t, disk, "segments/2", name, b)
	if s, err := OpenSegments(disk, "segments", nil); err != nil || len(s.Damaged[2]) == 0 {
		t.Fatalf("a damaged batch without its row: %v, noted is %v", err, s.Damaged)
	}
}
