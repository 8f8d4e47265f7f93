package segment

import (
	"bytes"
	"errors"
	"path"
	"slices"
	"testing"

	"chronik/protocol/batch"
	"chronik/wal"
	"chronik/wal/internal/disktest"
	"chronik/wal/vfs"
	"chronik/wal/vfs/memfs"
)

const plenty = 1 << 30

// withLargePersonal gives group 3 one batch that is worth a mapping, in a kept file that group 2 still needs.
func withLargePersonal(t *testing.T, fsys vfs.FS) *node {
	t.Helper()
	n, err := startNode(fsys, newPromises(), 1)
	disktest.Must(t, err)
	n.create()
	f := n.feeds[n.create()]
	b := batch.Build(batch.Params{}, []batch.Record{{Value: bytes.Repeat(personal, 80)}})
	disktest.Must(t, errors.Join(n.write(3, f.stamped(b)), n.flush(3)))
	delete(n.feeds, 3)
	n.fill(t, 6)
	n.feeds[3] = f
	n.wait(t, 1)
	return n
}

// readMapped reads the first batches of a group. release is nil if they were copied.
func (n *node) readMapped(g wal.GroupID, limit int64) (batches [][]byte, release func(), err error) {
	r, l := n.segs.Reader(), &Lookahead{Now: n.now, Mapped: limit}
	batches, err = r.Into(r.buffer, l).Read(ColdRange{Group: g, To: n.acked[g], MaxBytes: 3000, MinOne: true})
	return batches, l.Release(), err
}

func (n *node) mustMap(t *testing.T, g wal.GroupID) (first []byte, release func()) {
	t.Helper()
	batches, release, err := n.readMapped(g, plenty)
	if err != nil || release == nil || !bytes.Equal(batches[0], n.feeds[g].batches[0]) {
		t.Fatalf("group %d: %d batches, mapped: %v, %v", g, len(batches), release != nil, err)
	}
	return batches[0], release
}

func TestMaxFirstLimitsMinOne(t *testing.T) {
	t.Parallel()
	n := withLargePersonal(t, memfs.NewMem())
	size := len(n.feeds[3].batches[0])
	for most, want := range map[int]int{0: 1, size: 1, size - 1: 0} {
		batches, err := n.segs.Reader().Read(ColdRange{Group: 3, To: n.acked[3], MaxBytes: 1, MinOne: true, MaxFirst: most})
		if err != nil || len(batches) != want {
			t.Errorf("a batch of %d bytes, MaxFirst %d: %d batches, %v", size, most, len(batches), err)
		}
	}
}

func TestMappedBatchSurvivesErasure(t *testing.T) {
	t.Parallel()
	for _, stalled := range []bool{true, false} {
		disk := memfs.NewMem()
		n := withLargePersonal(t, disk)
		got, release := n.mustMap(t, 3)
		want := slices.Clone(got)
		if !stalled {
			release()
		}
		disktest.Must(t, n.delete(3))
		n.wait(t, 60)
		n.fill(t, 10) // reuses every file of the log
		if stalled && !bytes.Equal(got, want) {
			t.Error("the batch changed before it was sent")
		}
		if names, drained := withRecord(t, disk), n.segs.Usage().Drained > 0; len(names) > 0 || drained != stalled {
			t.Errorf("stalled: %v; the record is in %v; drained: %v", stalled, names, drained)
		}
		disktest.Must(t, n.check())
	}
}

// A corrupt manifest forbids draining its group's files.
func TestErasureResumesAfterMappedRead(t *testing.T) {
	t.Parallel()
	disk := memfs.NewMem()
	n := withLargePersonal(t, disk)
	_, err := n.segs.fold(2)
	disktest.Must(t, err)
	delete(n.feeds, 2)
	disk.Flip("data/segments/2/manifest", 20, 1)
	n.log, _, err = wal.Open(disk, "data/wal", n.log.Sharing().Options)
	disktest.Must(t, err)
	n.segs, err = OpenSegments(disk, "data/segments", n.log.Sharing())
	disktest.Must(t, err)
	n.segs.Share()
	_, release := n.mustMap(t, 3)
	disktest.Must(t, n.delete(3))
	n.wait(t, 3700)
	if !n.segs.Status(n.now).ErasureStalled {
		t.Error("an erasure that has waited for an hour is not reported")
	}
	release()
	n.wait(t, 15)
	if len(withRecord(t, disk)) > 0 {
		t.Errorf("the record is still in %v", withRecord(t, disk))
	}
}

func TestFileIsNotMappedWhileItIsErased(t *testing.T) {
	t.Parallel()
	n := withLargePersonal(t, memfs.NewMem())
	_, release := n.mustMap(t, 3)
	release()
	first := n.segs.keptFiles()[0]
	n.segs.collector.erasure = &erasure{file: first}
	n.segs.log.Options.FileSize = 1 // the file takes several steps only if it is large
	f, err := first.Open(n.fs)
	disktest.Must(t, errors.Join(err, f.Truncate(100<<10)))
	for n.segs.collector.erasure != nil {
		disktest.Must(t, n.segs.advanceErasure(n.now))
		batches, release, err := n.readMapped(3, plenty)
		if erasing := n.segs.collector.erasure != nil; err != nil || len(batches) != 1 || erasing == (release != nil) {
			t.Fatalf("erasing: %v, mapped: %v, %v", erasing, release != nil, err)
		}
	}
}

func TestMappedFileIsEmptiedUnlessLinked(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"1.data", "2-0.log"} {
		for _, linked := range []bool{false, true} {
			n, disk := mustStart(t, 0)
			f, name := leavingFile(t, disk, name, 3*leavingPiece)
			want := int64(0)
			if linked {
				disktest.Must(t, disk.Link(name, "backup"))
				want = 3 * leavingPiece
			}
			m, err := vfs.Map(f, func() {})
			disktest.Must(t, err)
			leaving := n.segs.Leaving()
			leaving.Look()
			more, err := leaving.Free(false)
			if size, _ := f.Size(); more || err != nil || size != want {
				t.Errorf("%s, linked: %v; more: %v, %d bytes are left, %v", name, linked, more, size, err)
			}
			m.Release()
		}
	}
}

// leavingFile creates a file that is to be deleted, and also returns its path.
func leavingFile(t *testing.T, disk vfs.FS, name string, size int64) (vfs.File, string) {
	t.Helper()
	dir := path.Join("data/segments", goneName)
	disktest.Must(t, disk.MkdirAll(dir))
	f, err := disk.Create(path.Join(dir, name))
	disktest.Must(t, errors.Join(err, f.Truncate(size)))
	return f, path.Join(dir, name)
}

func TestMappableFileIsCutBetweenChunks(t *testing.T) {
	t.Parallel()
	n, disk := mustStart(t, 0)
	f, _ := leavingFile(t, disk, "2-0.log", 2*vfs.ChunkSize+100)
	leaving := n.segs.Leaving()
	leaving.Look()
	_, err := leaving.Free(false)
	if size, _ := f.Size(); err != nil || size != 2*vfs.ChunkSize {
		t.Errorf("%d bytes are left, %v", size, err)
	}
}

func TestOwnFileIsMapped(t *testing.T) {
	t.Parallel()
	disk := memfs.NewMem()
	n := withLargePersonal(t, disk)
	n.drainAll(t)
	n.segs.collector.changed = true
	n.wait(t, 10)
	if _, release, err := n.readMapped(3, plenty); release != nil || err != nil {
		t.Errorf("the end of an open segment was mapped: %v", err)
	}
	n.roll(t)
	mapped := &n.segs.catalog.mappings.bytes
	if _, release, err := n.readMapped(3, vfs.ChunkSize-1); release != nil || err != nil || mapped.Load() > 0 {
		t.Errorf("a window was mapped beyond the limit: %v", err)
	}
	_, first := n.mustMap(t, 3)
	window := mapped.Load()
	_, second := n.mustMap(t, 3)
	if mapped.Load() != window || window != plenty/leastWindows {
		t.Errorf("one read has mapped %d bytes, and two %d", window, mapped.Load())
	}
	first()
	second()
	n.wait(t, 1)
	if mapped.Load() != 0 {
		t.Error("an idle window stays")
	}

	name := path.Join("data/segments/3", n.segs.groups[3].state.Segments[0].File())
	disk.Flip(name, int64(bytes.Index(disktest.Read(t, disk, name), personal)), 1)
	var corrupt *wal.CorruptionError
	if batches, release, err := n.readMapped(3, plenty); batches != nil || release != nil || !errors.As(err, &corrupt) {
		t.Errorf("%d batches of a corrupt file, %v", len(batches), err)
	}
}

// A replay on a small node must not need memory for the windows that it has left.
func TestReplayKeepsOneWindowMapped(t *testing.T) {
	t.Parallel()
	const size, read = 8 * vfs.ChunkSize, 700_000
	f, err := memfs.NewMem().Create("f")
	disktest.Must(t, errors.Join(err, f.Truncate(size)))
	var c catalog
	for pos := int64(0); pos+read <= size; pos += read {
		_, err := f.WriteAt(personal, pos)
		disktest.Must(t, err)
		l := &Lookahead{Mapped: 2 * vfs.ChunkSize}
		if part := c.mappedPart(mappedFile{own: "f"}, func() vfs.File { return f }, pos, read, l); !bytes.HasPrefix(part, personal) {
			t.Fatalf("%d bytes at %d", len(part), pos)
		}
		l.dropHeld()
	}
}

func TestCorruptMappedBatchIsRepaired(t *testing.T) {
	t.Parallel()
	disk := memfs.NewMem()
	n := withLargePersonal(t, disk)
	name := n.segs.keptFiles()[0].Path()
	disk.Flip(name, int64(bytes.Index(disktest.Read(t, disk, name), personal)), 1)
	var corrupt *wal.CorruptionError
	if batches, release, err := n.readMapped(3, plenty); batches != nil || release != nil || !errors.As(err, &corrupt) {
		t.Fatalf("%d batches, %v", len(batches), err)
	}
	neighbour, release := n.mustMap(t, 2)
	defer release()
	want := n.feeds[3].batches[0]
	entry := SegmentEntry{Entry: wal.Entry{Index: 1, Term: 1, Data: want}}
	if why, err := n.segs.Mend(&Mend{Group: 3, Entries: []SegmentEntry{entry}, Other: true}); why != "" || err != nil {
		t.Fatal(why, err)
	}
	if batches, _, err := n.readMapped(3, plenty); err != nil || !bytes.Equal(batches[0], want) {
		t.Errorf("after the repair: %v", err)
	}
	if !bytes.Equal(neighbour, n.feeds[2].batches[0]) {
		t.Error("the repair changed a batch that was not sent yet")
	}
}

func TestMappingsAreBounded(t *testing.T) {
	t.Parallel()
	n := withLargePersonal(t, memfs.NewMem())
	count := &n.segs.catalog.mappings.bytes
	if _, release, err := n.readMapped(3, testFileSize-1); release != nil || err != nil || count.Load() > 0 {
		t.Errorf("a file was mapped beyond the limit: %v", err)
	}
	_, release := n.mustMap(t, 3)
	n.wait(t, 1)
	if count.Load() != testFileSize {
		t.Errorf("%d bytes are counted while a response has one", count.Load())
	}
	release()
	if count.Load() != 0 {
		t.Error("an idle mapping stays")
	}
	_, release = n.mustMap(t, 3)
	release()
	n.segs.Close()
	if count.Load() != 0 {
		t.Error("a mapping outlives the segments")
	}
}
