package segment

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"chronik/wal"
	"chronik/wal/internal/disktest"
	"chronik/wal/vfs/memfs"
)

// sealed returns a node whose group 2 has a sealed segment in shared files, and that segment's entries.
func sealed(t *testing.T) (*node, *memfs.Mem, []SegmentEntry) {
	t.Helper()
	n, disk := mustStart(t, 2)
	n.fill(t, 12)
	disktest.Must(t, errors.Join(n.write(2, n.feeds[2].other(true)), n.flush(2)))
	n.fill(t, 1)
	c, err := n.segs.Reader().Entries(CopyRange{Group: 2, From: 1, UpTo: math.MaxInt64, MaxBytes: math.MaxInt32})
	disktest.Must(t, err)
	return n, disk, c.Entries
}

func scrub(r *SegmentReader, g wal.GroupID, seg SegmentInfo) error {
	s, err := r.Scrub(g, seg)
	if err != nil {
		return err
	}
	defer s.Close()
	for done := false; err == nil && !done; {
		_, done, err = s.Step()
	}
	return err
}

// TestSharedDamageIsFoundAndRepaired: what is damaged is never served, and a peer's entries repair it for good.
func TestSharedDamageIsFoundAndRepaired(t *testing.T) {
	t.Parallel()
	refs := "data/segments/2/" + refName(0, 0)
	inShared := func(disk *memfs.Mem) (string, int64) {
		r, _ := decodeRef(disktest.Read(t, disk, refs)[5*refSize:])
		return fmt.Sprintf("data/wal/%020d.data", r.file), int64(r.offset)
	}
	for name, damage := range map[string]func(disk *memfs.Mem){
		"batch":           func(disk *memfs.Mem) { file, at := inShared(disk); disk.Flip(file, at+100, 1) },
		"lost file":       func(disk *memfs.Mem) { file, _ := inShared(disk); _ = disk.Remove(file) },
		"reference":       func(disk *memfs.Mem) { disk.Flip(refs, 5*refSize+9, 1) },
		"first reference": func(disk *memfs.Mem) { disk.Flip(refs, 1, 1) },
		"last reference":  func(disk *memfs.Mem) { size, _ := disk.Stat(refs); disk.Flip(refs, size-1, 1) },
		"lost references": func(disk *memfs.Mem) { _ = disk.Remove(refs) },
	} {
		n, disk, entries := sealed(t)
		damage(disk)
		seg := n.segs.Result(2).Segments[0]
		var found *wal.CorruptionError
		if _, err := n.read(2, 0); !errors.As(err, &found) || !seg.Has(found.File) {
			t.Fatalf("%s: a read returns %v", name, err)
		}
		if err := scrub(n.segs.Reader(), 2, seg); !errors.As(err, &found) {
			t.Fatalf("%s: scrubbing returns %v", name, err)
		}
		m := Mend{Group: 2}
		for m.Entries = range slices.Chunk(entries, 3) {
			if why, err := n.segs.Mend(&m); why != "" || err != nil {
				t.Fatalf("%s: %s %v", name, why, err)
			}
			for _, e := range m.Entries {
				m.At, m.Pos = m.At+1, m.Pos+int64(len(e.Data))
			}
		}
		disktest.Must(t, n.delete(3))
		n.drainAll(t)
		for range 2 {
			disktest.Must(t, errors.Join(scrub(n.segs.Reader(), 2, seg), n.check()))
			n.wait(t, 15)
		}
		if kept := filesEnding(disk, ".data"); len(kept) > 0 {
			t.Errorf("%s: %v stay", name, kept)
		}
		VerifyDir(t, disk.Crash(rand.New(rand.NewPCG(1, 1)), 0))
	}
}

// TestDrainKeepsWhatItCannotFind: the batch of a damaged reference is still in its file, which must not go.
func TestDrainKeepsWhatItCannotFind(t *testing.T) {
	t.Parallel()
	t.Run("flipped", func(t *testing.T) { drainWithCorruptRef(t, func([]byte) []byte { return []byte{1} }) })
	t.Run("zeroed", func(t *testing.T) { drainWithCorruptRef(t, slices.Clone) })
}

func drainWithCorruptRef(t *testing.T, bitsOf func(row []byte) []byte) {
	n, disk, entries := sealed(t)
	refs := "data/segments/2/" + refName(0, 0)
	bits := bitsOf(disktest.Read(t, disk, refs)[5*refSize:][:refSize])
	flip := func() {
		for i, b := range bits {
			disk.Flip(refs, int64(5*refSize+i), b)
		}
	}
	flip()
	disktest.Must(t, n.delete(3))
	n.drainAll(t)
	reported := false
	for range 20 {
		var damage *DrainError
		if err := n.collect(); errors.As(err, &damage) && damage.Group == 2 {
			reported = true
		} else {
			disktest.Must(t, err)
		}
	}
	flip()
	if err := n.check(); err != nil || !reported {
		t.Fatalf("reported: %v, %v", reported, err)
	}
	if kept := filesEnding(disk, ".data"); len(kept) > 2 {
		t.Errorf("one damaged reference keeps %v", kept)
	}

	flip()
	for _, repaired := range []int{1, len(entries)} {
		if why, err := n.segs.Mend(&Mend{Group: 2, Entries: entries[:repaired]}); why != "" || err != nil {
			t.Fatal(why, err)
		}
		disktest.Must(t, n.collect())
		if stuck := n.segs.Status(n.now).Stuck; (len(stuck) == 0) != (repaired == len(entries)) {
			t.Errorf("with %d of %d entries repaired, %v wait for a retry", repaired, len(entries), stuck)
		}
	}
}

// TestLostIndexOfSharedSegment: a start rebuilds it from the batches, also beside pending rows.
func TestLostIndexOfSharedSegment(t *testing.T) {
	t.Parallel()
	n, disk, _ := sealed(t)
	n.fill(t, 8)
	for n.segs.Groups()[2].pending() == nil {
		disktest.Must(t, errors.Join(n.write(2, n.feeds[2].batch(40)), n.flush(2)))
	}
	for _, name := range filesEnding(disk, ".idx") {
		disktest.Must(t, disk.Remove(name))
	}
	for range 2 {
		var err error
		n, err = startNode(disk, n.promises, 1)
		disktest.Must(t, err)
		n.fill(t, 1)
		disktest.Must(t, n.check())
	}
	VerifyDir(t, disk)
}

// TestCompactionOfSharedSegments: the new segments are in their own files, and the shared ones go.
func TestCompactionOfSharedSegments(t *testing.T) {
	t.Parallel()
	n, disk := mustStart(t, 1)
	n.fill(t, 12)
	disktest.Must(t, errors.Join(n.write(2, n.feeds[2].other(true)), n.flush(2)))
	end := n.acked[2]
	n.fill(t, 1)
	c, err := NewCleaning(n.segs.Reader(), CleanJob{Group: 2, UpTo: end, SegmentBytes: 1 << 20})
	disktest.Must(t, err)
	_, done, err := c.Step(math.MaxInt32)
	disktest.Must(t, err)
	if _, ok, err := n.segs.Replace(done); !ok || err != nil || done.Removed != end-40 {
		t.Fatalf("%d of %d records were removed: %v %v", done.Removed, end, ok, err)
	}
	n.wait(t, 3)
	if kept := filesEnding(disk, ".data"); len(kept) > 2 {
		t.Errorf("%v stay", kept)
	}
	n.start[2] = end - 40
	disktest.Must(t, n.check())
	VerifyDir(t, disk)
}

// TestDamagedManifestKeepsSharedFiles: nobody knows which files it names, so all stay until it is back or replaced.
func TestDamagedManifestKeepsSharedFiles(t *testing.T) {
	t.Parallel()
	for _, lost := range []bool{false, true} {
		n, disk := mustStart(t, 1)
		n.fill(t, 12)
		manifest := disktest.Read(t, disk, "data/segments/2/manifest")
		disk.Flip("data/segments/2/manifest", 20, 1)
		if lost {
			disktest.Must(t, disk.Remove("data/segments/2/manifest"))
		}
		log, _, err := wal.Open(disk, "data/wal", wal.Options{FileSize: testFileSize})
		disktest.Must(t, err)
		n.log = log
		n.segs, err = OpenSegments(disk, "data/segments", log.Sharing())
		disktest.Must(t, err)
		n.wait(t, 5)
		disktest.Write(t, disk, "data/segments/2", manifestName, manifest)
		n, err = startNode(disk, n.promises, 1)
		disktest.Must(t, err)
		disktest.Must(t, n.check())
	}
}

// drainAll makes the collector drain the files that the log has written so far.
func (n *node) drainAll(t *testing.T) {
	_, err := n.segs.Collect(n.now)
	if damage := (*DrainError)(nil); !errors.As(err, &damage) {
		disktest.Must(t, err)
	}
	for gen := range n.log.Newest() + 1 {
		n.segs.collector.unerasable[gen] = true
	}
}
