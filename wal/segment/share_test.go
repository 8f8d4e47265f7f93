package segment

import (
	"bytes"
	"errors"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"testing"

	"chronik/protocol/batch"
	"chronik/wal"
	"chronik/wal/internal/codec"
	"chronik/wal/internal/disktest"
	"chronik/wal/vfs/memfs"
)

func TestLargeBatchesAreWrittenOnce(t *testing.T) {
	t.Parallel()
	n, disk := mustStart(t, 2)
	n.fill(t, 20)
	for _, name := range filesEnding(disk, ".log") {
		if size, _ := disk.Stat(name); size > 0 {
			t.Errorf("%s has %d bytes", name, size)
		}
	}
	if kept := filesEnding(disk, ".data"); len(kept) < 18 {
		t.Errorf("the log has kept %d of 20 files", len(kept))
	}
	disktest.Must(t, n.check())
	VerifyDir(t, disk)
}

func TestSmallBatchesGoToOwnFiles(t *testing.T) {
	t.Parallel()
	n, disk := mustStart(t, 1)
	for n.log.Newest() < 10 {
		disktest.Must(t, errors.Join(n.write(2, n.feeds[2].batch(1), n.feeds[2].batch(2)), n.flush(2)))
	}
	if shared := append(filesEnding(disk, ".data"), filesEnding(disk, ".ref")...); len(shared) > 0 {
		t.Errorf("small batches of one group have left %v", shared)
	}
	disktest.Must(t, n.check())
}

// TestManyGroupsShareOneSync: a flush of many groups writes nothing but the journal.
func TestManyGroupsShareOneSync(t *testing.T) {
	t.Parallel()
	n, disk := mustStart(t, 12)
	var as []SegmentAppend
	for _, id := range n.ids() {
		disktest.Must(t, n.write(id, n.feeds[id].batch(10)))
		as = append(as, SegmentAppend{Group: id, Name: "t", Entries: n.tail[id]})
	}
	_, _, err := n.segs.Journal(as[:1]) // creates the journal and the reserve
	disktest.Must(t, err)
	syncs := 0
	disk.Before = func(op, name string) error {
		if op == "sync" {
			syncs++
		}
		if !strings.HasPrefix(name, "data/segments/journal/") {
			t.Errorf("%s %s", op, name)
		}
		return nil
	}
	if _, done, err := n.segs.Journal(as[1:]); err != nil || slices.Contains(done, false) || syncs != 1 {
		t.Fatalf("%d syncs for %v: %v", syncs, done, err)
	}
}

// TestNothingIsSharedBeforeItsLevel: an older release can read what is written until Share.
func TestNothingIsSharedBeforeItsLevel(t *testing.T) {
	t.Parallel()
	n, disk := mustStart(t, 2)
	log, _, err := wal.Open(disk, "data/wal", wal.Options{FileSize: testFileSize, LargeEntry: 200})
	disktest.Must(t, err)
	n.log = log
	n.segs, err = OpenSegments(disk, "data/segments", log.Sharing())
	disktest.Must(t, err)
	n.fill(t, 10)
	disktest.Must(t, n.delete(3))
	n.wait(t, 10)
	for _, name := range disk.Names() {
		if wal.IsKept(name) || strings.HasSuffix(name, ".ref") || strings.Contains(name, journalName) {
			t.Errorf("there is %s", name)
		}
	}
	if version := disktest.Read(t, disk, "data/segments/2/manifest")[8]; version != 1 {
		t.Errorf("the manifest has version %d", version)
	}
	n.segs.Share()
	n.fill(t, 10)
	disktest.Must(t, n.check())
}

// stored returns the bytes that the kept files and the segments' own files take on a disk that has sparse files.
func stored(t *testing.T, disk *memfs.Mem) (n int64) {
	for _, name := range filesEnding(disk, ".data") {
		size, _ := disk.Stat(name)
		n += size
	}
	for _, name := range filesEnding(disk, ".log") {
		for sector := range slices.Chunk(disktest.Read(t, disk, name), memfs.Sector) {
			if bytes.Count(sector, []byte{0}) < len(sector) {
				n += memfs.Sector
			}
		}
	}
	return n
}

// TestSpaceComesBack writes a group that keeps everything beside others that keep little.
func TestSpaceComesBack(t *testing.T) {
	t.Parallel()
	for _, short := range []int{1, 2, 6} {
		n, disk := mustStart(t, 1+short)
		for range 40 {
			n.fill(t, 3)
			for _, id := range n.ids()[1:] {
				n.start[id] = n.acked[id]
				disktest.Must(t, errors.Join(n.write(id, n.feeds[id].other(true), n.feeds[id].batch(40)), n.flush(id)))
			}
			n.wait(t, 2)
			live := int64(0)
			for _, st := range n.segs.Groups() {
				for _, seg := range st.Segments {
					live += seg.Bytes
				}
			}
			if used := stored(t, disk); used > live*3/2+8*testFileSize {
				t.Fatalf("beside %d short groups, %d bytes take %d", short, live, used)
			}
		}
		disktest.Must(t, n.check())
	}
}

// TestEqualRetentionDrainsNothing: files whose groups expire together are deleted whole.
func TestEqualRetentionDrainsNothing(t *testing.T) {
	t.Parallel()
	n, disk := mustStart(t, 3)
	for range 20 {
		before := maps.Clone(n.acked)
		n.fill(t, 8)
		n.start = before
		for _, id := range n.ids() {
			disktest.Must(t, n.write(id, n.feeds[id].other(true)))
		}
		disktest.Must(t, n.flush(n.ids()...))
		n.wait(t, 2)
	}
	if kept := len(filesEnding(disk, ".data")); n.segs.Usage().Drained > 0 || kept > 12 {
		t.Errorf("%d files are kept, %+v", kept, n.segs.Usage())
	}
	disktest.Must(t, n.check())
}

// TestDeletedGroupLeavesTheDisk: no file has its records after the purge, also if the node restarts before that.
func TestDeletedGroupLeavesTheDisk(t *testing.T) {
	t.Parallel()
	secret := []byte("a record that must not stay")
	for _, restart := range []bool{false, true} {
		n, disk := mustStart(t, 3)
		id := n.create()
		for i := range 12 {
			b := batch.Build(batch.Params{}, []batch.Record{{Value: bytes.Repeat(secret, 1+i%2*20)}})
			disktest.Must(t, n.write(id, n.feeds[id].stamped(b)))
			f := n.feeds[id]
			delete(n.feeds, id) // fill leaves it alone
			n.fill(t, 1)
			n.feeds[id] = f
			if i < 11 {
				disktest.Must(t, n.flush(id))
			}
		}
		disktest.Must(t, n.write(2, n.feeds[2].batch(1))) // it holds the newest file
		disktest.Must(t, n.delete(id))
		if restart {
			disk = disk.Crash(rand.New(rand.NewPCG(1, 1)), 0)
			var err error
			n, err = startNode(disk, n.promises, 1)
			disktest.Must(t, err)
		}
		n.wait(t, 15)
		for _, name := range disk.Names() {
			if bytes.Contains(disktest.Read(t, disk, name), secret) {
				t.Errorf("restart %v: %s still has records of the group", restart, name)
			}
		}
		if p := n.segs.purge; len(p.deletedGroups)+len(p.due) > 0 {
			t.Errorf("the purge does not end: %+v", p)
		}
		disktest.Must(t, n.check())
	}
}

// TestFullDiskIsFreedByDeleting: the deleted group shares every file, and there is no room for a copy but the reserve.
func TestFullDiskIsFreedByDeleting(t *testing.T) {
	t.Parallel()
	n, disk := mustStart(t, 2)
	n.fill(t, 30)
	disk.Capacity = disk.Used()
	disktest.Must(t, n.delete(3))
	n.wait(t, 3)
	if free, _ := disk.Free(""); free < 8*testFileSize {
		t.Errorf("%d bytes are free", free)
	}
	if size, _ := disk.Stat("data/segments/" + reserveName); size < testFileSize {
		t.Errorf("the reserve has %d bytes", size)
	}
	disktest.Must(t, n.check())
}

// TestJournalStaysSmall: groups that keep appending have their records merged, and idle ones are folded.
func TestJournalStaysSmall(t *testing.T) {
	t.Parallel()
	n, disk := mustStart(t, 3)
	disktest.Must(t, errors.Join(n.write(4, n.feeds[4].batch(40)), n.flush(4)))
	for i := range 1500 {
		id := wal.GroupID(2 + i%2)
		disktest.Must(t, errors.Join(n.write(id, n.feeds[id].other(false)), n.flush(id), n.collect()))
	}
	if files, _ := disk.List("data/segments/" + journalName); len(files) > journalFiles+2 {
		t.Errorf("the journal has %d files", len(files))
	}
	if n.segs.Groups()[4].pending() != nil {
		t.Error("the idle group still has pending rows")
	}
	n, err := startNode(disk.Crash(rand.New(rand.NewPCG(1, 1)), 0), n.promises, 1)
	disktest.Must(t, err)
	disktest.Must(t, n.check())
}

// TestSpansBoundTheirFiles: however they are merged, spans cover every file and count every byte.
func TestSpansBoundTheirFiles(t *testing.T) {
	t.Parallel()
	for seed := range uint64(50) {
		rng := rand.New(rand.NewPCG(seed, 2))
		p := &placement{}
		file := uint64(1)
		total := int64(0)
		var files []uint64
		for range 200 {
			file += uint64(rng.IntN(2) * rng.IntN(20))
			r := ref{file: file, length: uint32(1 + rng.IntN(1<<rng.IntN(20)))}
			p.refer(&r)
			files, total = append(files, file), total+int64(r.length)
		}
		for _, s := range p.spans {
			total -= s.bytes
		}
		if total != 0 || len(p.spans) > maxSpans || slices.ContainsFunc(files, func(f uint64) bool { return !p.touches(f, f) }) {
			t.Fatalf("seed %d: %d bytes are missing in %v", seed, total, p.spans)
		}
		in := &codec.Reader{B: appendPlacement(nil, p)}
		if got := decodePlacement(in); in.Bad || !reflect.DeepEqual(got, p) {
			t.Fatalf("seed %d: %v is decoded as %v", seed, p, got)
		}
	}
}

// FuzzJournalRecord replays arbitrary bytes. What is accepted can be decoded again.
func FuzzJournalRecord(f *testing.F) {
	feed := newFeed(2)
	es := []SegmentEntry{feed.other(false), feed.batch(2)}
	es[1].At = wal.Location{File: &wal.SharedFile{Gen: 3}, Offset: 5000}
	f.Add(encodeRecord(&SegmentState{Name: "t-0", Checkpoint: []byte("x")}, appendRun(nil, es, 0, 0)))
	f.Fuzz(func(t *testing.T, record []byte) {
		st := &SegmentState{}
		if ok, _ := st.replay([]wal.Entry{{Index: 1, Data: record}}, "journal"); !ok {
			return
		}
		rows := pendingRows{place: st.pending()}
		if int64(len(rows.rows())) != st.Segments[0].Rows || int64(len(rows.refs())) != st.pending().refs {
			t.Fatalf("%d rows and %d references for %+v", len(rows.rows()), len(rows.refs()), st.Segments[0])
		}
	})
}

// TestFailedFoldKeepsRecords: the journal has a group's rows until a manifest does.
func TestFailedFoldKeepsRecords(t *testing.T) {
	t.Parallel()
	n, disk := mustStart(t, 1)
	n.fill(t, 1)
	disk.Before = func(op, name string) error {
		if strings.HasSuffix(name, manifestName+".new") {
			return syscall.ENOSPC
		}
		return nil
	}
	if ok, err := n.segs.fold(2); ok || err != nil {
		t.Fatal(ok, err)
	}
	n, err := startNode(disk.Crash(rand.New(rand.NewPCG(1, 1)), 0), n.promises, 1)
	disktest.Must(t, err)
	disktest.Must(t, n.check())
}

// TestMergedRecordsAreWhole: the one record that replaces a group's others has all its pending rows.
func TestMergedRecordsAreWhole(t *testing.T) {
	t.Parallel()
	n, disk := mustStart(t, 2)
	n.fill(t, 1)
	for p := n.segs.groups[2]; !p.idle; {
		disktest.Must(t, errors.Join(n.write(3, n.feeds[3].other(false)), n.flush(3), n.collect()))
	}
	if p := n.segs.groups[2]; p.records != 1 || p.state.pending().pendingRows < 4 {
		t.Fatalf("%d records for %+v", p.records, p.state.pending())
	}
	n, err := startNode(disk.Crash(rand.New(rand.NewPCG(1, 1)), 0), n.promises, 1)
	disktest.Must(t, err)
	disktest.Must(t, n.check())
}

// TestFullDiskIsFreedByRetention: the group has pending rows, for which its own files have no room.
func TestFullDiskIsFreedByRetention(t *testing.T) {
	t.Parallel()
	n, disk := mustStart(t, 2)
	n.fill(t, 30)
	disktest.Must(t, errors.Join(n.write(3, n.feeds[3].other(true)), n.flush(3)))
	disktest.Must(t, errors.Join(n.write(3, n.feeds[3].batch(40)), n.flush(3)))
	st := n.segs.Groups()[3]
	n.start[3], disk.Capacity = st.Segments[1].Base, disk.Used()
	if st.pending() == nil {
		t.Fatal("no row is pending")
	}
	mustAppend(t, n.segs, SegmentAppend{Group: 3, Name: st.Name, Checkpoint: st.Checkpoint, LogStart: n.start[3]})
	n.wait(t, 3)
	if free, _ := disk.Free(""); free < 8*testFileSize {
		t.Errorf("%d bytes are free", free)
	}
	disktest.Must(t, n.check())
}

// TestJournalOpensOnFullDisk: each start adds a file to the journal, for which the reserve has room.
func TestJournalOpensOnFullDisk(t *testing.T) {
	t.Parallel()
	n, disk := mustStart(t, 2)
	n.fill(t, 3)
	for _, name := range disk.Names() { // its spare file and its own reserve
		free := !bytes.HasPrefix(disktest.Read(t, disk, name), []byte("CHRONIKW"))
		if free && strings.Contains(name, journalName) {
			disktest.Must(t, disk.Remove(name))
		}
	}
	disk.Capacity = disk.Used()
	s, err := OpenSegments(disk, "data/segments", n.log.Sharing())
	if err != nil || s.Groups()[2].Last != n.segs.Groups()[2].Last {
		t.Fatal(err)
	}
}
