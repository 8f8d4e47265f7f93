package segment

import (
	"maps"
	"path"
	"testing"

	"chronik/wal"
	"chronik/wal/vfs"
	"chronik/wal/vfs/memfs"
)

// TestCompactionBesideRetention deletes segments that a compaction reads, because the log start has passed
// them, at any of its steps. The compaction must still take effect for the remaining segments.
func TestCompactionBesideRetention(t *testing.T) {
	across := 0
	for seed := range uint64(60) {
		disk, s, h := aborting(t, seed, 10)
		segs := s.Groups()[2].Segments
		sealed := len(segs)
		for !segs[sealed-1].Sealed {
			sealed--
		}
		c, err := NewCleaning(NewSegmentReader(disk, "segments"), CleanJob{Group: 2, UpTo: segs[sealed-1].NextOffset, DeleteRetention: 1 << 40, SegmentBytes: 2000})
		if err != nil {
			t.Fatal(err)
		}
		start := segs[1+h.rng.IntN(sealed-1)].Base
		var done *Cleaned
		for when, step := h.rng.IntN(250), 0; done == nil || step <= when; step++ {
			if step == when {
				drop(t, disk, s, h, start)
			}
			if done == nil {
				if _, done, err = c.Step(1); err != nil {
					t.Fatalf("seed %d: %v", seed, err)
				}
			}
		}
		if len(done.Old) == 0 { // a transaction was open from the beginning on
			continue
		}
		_, ok, err := s.Replace(done)
		if err != nil || ok != (done.Old[len(done.Old)-1].NextOffset > start) {
			t.Fatalf("seed %d: %v, %v", seed, ok, err)
		}
		if !ok {
			c.Abandon()
		}
		st := s.Groups()[2]
		if st.Segments[0].Base < start {
			across++
		}
		log, err := inLog(disk, st)
		if err != nil || st.Segments[0].NextOffset <= start {
			t.Fatalf("seed %d: %v, the log begins at %d: %+v", seed, err, start, st.Segments)
		}
		for _, x := range h.records {
			x.gone = false
		}
		all := h.left()
		for _, of := range []map[int64]string{log, all} {
			maps.DeleteFunc(of, func(o int64, _ string) bool { return o < start })
		}
		if got, want := h.values(log), h.values(all); !maps.Equal(got, want) {
			t.Fatalf("seed %d: left is\n%v\nwanted\n%v", seed, got, want)
		}
		if names, _ := disk.List("segments/2"); len(names) != filesOf(st) {
			t.Fatalf("seed %d: files are %v", seed, names)
		}
		s.Close()
		verifySegments(t, disk)
	}
	if across < 5 {
		t.Errorf("%d times a segment lay across the log start", across)
	}
}

// TestCompactionBesideCopy copies segments from a peer while a compaction runs. The group must keep the
// peer's GoneTo.
func TestCompactionBesideCopy(t *testing.T) {
	disk := memfs.NewMem()
	s := openSegments(t, disk)
	f := newFeed(2)
	mustAppend(t, s, f.append(f.batch(3), f.batch(3), f.other(true)))
	c, err := NewCleaning(NewSegmentReader(disk, "segments"), CleanJob{Group: 2, UpTo: f.offset, SegmentBytes: 2000})
	if err != nil {
		t.Fatal(err)
	}
	a := f.append(f.batch(2), f.other(true))
	a.Holes = &Holes{Last: wal.Position{Index: f.index, Term: f.term}, NextOffset: f.offset, GoneTo: f.index - 1}
	mustAppend(t, s, a)
	var done *Cleaned
	for done == nil {
		if _, done, err = c.Step(1 << 20); err != nil {
			t.Fatal(err)
		}
	}
	if _, ok, err := s.Replace(done); !ok || err != nil {
		t.Fatal(ok, err)
	}
	if got := s.Groups()[2].GoneTo; got != f.index-1 {
		t.Errorf("entries up to %d may miss something, wanted is %d", got, f.index-1)
	}
}

// drop moves the log start, and empties the files that go, as happens to large ones.
func drop(t *testing.T, disk *memfs.Mem, s *Segments, h *history, start int64) {
	t.Helper()
	var files []vfs.File
	for _, seg := range s.Groups()[2].Segments {
		for _, x := range seg.all() {
			f, err := disk.Open(path.Join("segments/2", x.name))
			if err != nil {
				t.Fatal(err)
			}
			if seg.NextOffset <= start {
				files = append(files, f)
			}
		}
	}
	a := h.append(h.other(false))
	a.LogStart = start
	mustAppend(t, s, a)
	for _, f := range files {
		if err := f.Truncate(0); err != nil {
			t.Fatal(err)
		}
	}
}

// verifySegments makes the segments those of a stopped node, and verifies it.
func verifySegments(t *testing.T, disk *memfs.Mem) {
	t.Helper()
	d, err := wal.OpenDir(disk, "data", 1, wal.DirectoryID{1})
	if err == nil {
		err = d.Close()
	}
	if err == nil {
		err = disk.Rename("segments", "data/segments")
	}
	if err == nil {
		err = disk.MkdirAll("data/segments/2")
	}
	if err != nil {
		t.Fatal(err)
	}
	VerifyDir(t, disk)
}
