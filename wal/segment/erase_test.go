package segment

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"chronik/protocol/batch"
	"chronik/wal"
	"chronik/wal/internal/disktest"
	"chronik/wal/vfs/memfs"
)

var personal = []byte("a record that must not stay")

// withPersonal returns a node whose group 3 has two records, far apart in the files of group 2.
func withPersonal(t *testing.T) (*node, *memfs.Mem) {
	t.Helper()
	n, disk := mustStart(t, 2)
	f := n.feeds[3]
	for _, size := range []int{1, 20} {
		b := batch.Build(batch.Params{}, []batch.Record{{Value: bytes.Repeat(personal, size)}})
		disktest.Must(t, errors.Join(n.write(3, f.stamped(b)), n.flush(3)))
		delete(n.feeds, 3)
		n.fill(t, 3) // with more, the headers of these small files would make them worth a drain
		n.feeds[3] = f
	}
	return n, disk
}

func withRecord(t *testing.T, disk *memfs.Mem) []string {
	return slices.DeleteFunc(disk.Names(), func(name string) bool { return !bytes.Contains(disktest.Read(t, disk, name), personal) })
}

func TestDeletedRecordsAreErasedInPlace(t *testing.T) {
	t.Parallel()
	for _, how := range []string{"delete", "retention", "retention and restart", "hard link"} {
		n, disk := withPersonal(t)
		var want []string
		if how == "hard link" {
			names := withRecord(t, disk)
			want = []string{"copy"}
			disktest.Must(t, disk.Link(names[len(names)-1], "copy"))
		}
		if f := n.feeds[3]; how == "delete" {
			disktest.Must(t, n.delete(3))
		} else {
			n.start[3] = n.acked[3]
			disktest.Must(t, errors.Join(n.write(3, f.other(true), f.batch(40)), n.flush(3)))
		}
		if how == "retention and restart" {
			var err error
			disk = disk.Crash(n.rng, 0)
			n, err = startNode(disk, n.promises, 1)
			disktest.Must(t, err)
		}
		n.wait(t, 60)
		if names := withRecord(t, disk); !slices.Equal(names, want) || (want == nil && n.segs.Usage().Drained > 0) {
			t.Errorf("%s: the record is in %v, %+v", how, names, n.segs.Usage())
		}
		disktest.Must(t, n.check())
		for _, f := range n.segs.keptFiles() {
			file, err := f.Open(disk)
			disktest.Must(t, err)
			if _, err := wal.EraseEntries(file, f.Gen, 0, testFileSize, func(wal.GroupID, []byte) bool { return false }); err != nil {
				t.Errorf("%s: the frames of %s do not verify: %v", how, f.Path(), err)
			}
		}
	}
}

func TestCorruptManifestKeepsOnlyItsOwnSpace(t *testing.T) {
	t.Parallel()
	n, disk := withPersonal(t)
	_, err := n.segs.fold(3)
	disktest.Must(t, err)
	disk.Flip("data/segments/3/manifest", 20, 1)
	n.log, _, err = wal.Open(disk, "data/wal", n.log.Sharing().Options)
	disktest.Must(t, err)
	n.segs, err = OpenSegments(disk, "data/segments", n.log.Sharing())
	disktest.Must(t, err)
	disktest.Must(t, n.delete(2))
	n.wait(t, 20)
	if kept, st := filesEnding(disk, ".data"), n.segs.Status(n.now); len(kept) > 2 || len(st.Unknown) != 1 {
		t.Errorf("%v are kept, %+v", kept, st)
	}
	disk.Flip("data/segments/3/manifest", 20, 1)
	n, err = startNode(disk, n.promises, 1)
	disktest.Must(t, err)
	disktest.Must(t, n.check())
}

// expire removes all records of group 3.
func (n *node) expire(t *testing.T) {
	t.Helper()
	n.start[3] = n.acked[3]
	disktest.Must(t, errors.Join(n.write(3, n.feeds[3].other(true), n.feeds[3].batch(40)), n.flush(3)))
}

func (n *node) restarted(t *testing.T) *node {
	t.Helper()
	n, err := startNode(n.fs, n.promises, 1)
	disktest.Must(t, err)
	return n
}

func TestRestartsNeitherDelayNorRepeatAPurge(t *testing.T) {
	t.Parallel()
	n, disk := withPersonal(t)
	n.expire(t)
	for range 8 {
		n = n.restarted(t)
		n.wait(t, 12) // less than the delay
	}
	n = n.restarted(t)
	if p, names := &n.segs.purge, withRecord(t, disk); len(p.deletedGroups)+len(p.removedSegments)+len(names) > 0 {
		t.Errorf("the record is in %v, %+v", names, p)
	}
	disktest.Must(t, n.check())
}

func TestUnrecordedPurgeIsMadeUp(t *testing.T) {
	t.Parallel()
	n, disk := withPersonal(t)
	n.expire(t)
	disktest.Must(t, n.segs.dropRecords([]wal.GroupID{purgeGroup}))
	n.restarted(t).wait(t, 60)
	if names := withRecord(t, disk); len(names) > 0 {
		t.Errorf("the record is in %v", names)
	}
}

func TestReadOfRecordsThatAreErasedMeanwhile(t *testing.T) {
	t.Parallel()
	n, _ := withPersonal(t)
	r := n.segs.Reader().Into(func(size int) []byte {
		n.expire(t)
		n.wait(t, 60)
		return make([]byte, size)
	}, &Lookahead{})
	if batches, err := r.Read(ColdRange{Group: 3, To: 2, MaxBytes: 1 << 20}); len(batches) > 0 || err != nil {
		t.Errorf("%d batches, %v", len(batches), err)
	}
}

func TestStalledPurgeIsReported(t *testing.T) {
	t.Parallel()
	n, _ := withPersonal(t)
	disktest.Must(t, n.delete(3))
	for range 300 { // the log gives up none of its files
		n.now += time.Minute
		_, err := n.segs.Collect(n.now)
		disktest.Must(t, err)
	}
	stalled := n.segs.Status(n.now).ErasureStalled
	n.wait(t, 20)
	if st := n.segs.Status(n.now); !stalled || st.ErasureStalled {
		t.Errorf("stalled: %v, then %+v", stalled, st)
	}
}

func TestLostSharedFileIsNamed(t *testing.T) {
	t.Parallel()
	for _, all := range []bool{false, true} {
		n, disk, _ := sealed(t)
		n.fill(t, 6)
		lost := filesEnding(disk, ".data")
		if !all {
			lost = lost[3:4]
		}
		for _, name := range lost {
			disktest.Must(t, disk.Remove(name))
		}
		log, _, err := wal.Open(disk, "data/wal", n.log.Sharing().Options)
		disktest.Must(t, err)
		n.segs, err = OpenSegments(disk, "data/segments", log.Sharing())
		disktest.Must(t, err)
		name := strings.TrimPrefix(lost[0], "data/")
		if found := n.segs.Damaged[2]; len(found) == 0 || !strings.Contains(found[0].What, name) {
			t.Errorf("without %s a start finds %v", name, found)
		}
		if _, err := n.read(2, 0); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("without %s a read returns %v", name, err)
		}
	}
}

func TestSteadyRetentionDoesNotStarveAPurge(t *testing.T) {
	t.Parallel()
	n, disk := withPersonal(t)
	f := n.feeds[3]
	n.start[3] = n.acked[3]
	disktest.Must(t, errors.Join(n.write(3, f.other(true), f.batch(40)), n.flush(3)))
	for range 200 {
		n.now += time.Minute
		disktest.Must(t, n.segs.noteRemoved(n.segs.withFilesOf(nil, 2)))
		_, err := n.segs.Collect(n.now) // one file at a time
		disktest.Must(t, errors.Join(err, n.reclaim()))
	}
	if names := withRecord(t, disk); slices.ContainsFunc(names, wal.IsKept) {
		t.Errorf("the record is in %v", names)
	}
}

func TestDeletedTopicDoesNotWaitForALongPass(t *testing.T) {
	t.Parallel()
	n, disk := mustStart(t, 2)
	f := n.feeds[3]
	delete(n.feeds, 3)
	n.fill(t, 60)
	n.feeds[3] = f
	b := batch.Build(batch.Params{}, []batch.Record{{Value: bytes.Repeat(personal, 20)}})
	disktest.Must(t, errors.Join(n.write(3, f.stamped(b)), n.flush(3)))
	n.segs.purge.due = ranges{{1, n.log.Newest()}}
	disktest.Must(t, n.delete(3))
	for gen := range n.log.Newest() { // keep the collector from draining these small files, so that the erasure runs
		n.segs.collector.retry[gen+1] = n.now + 24*time.Hour
	}
	middle := n.log.Newest() / 2
	for step := 0; len(withRecord(t, disk)) > 0; step++ {
		if step > 200 || !n.segs.purge.due.contain(middle) {
			t.Fatalf("after %d steps the record is in %v: %+v", step, withRecord(t, disk), n.segs.purge)
		}
		n.now += time.Minute
		_, err := n.segs.Collect(n.now) // one file at a time
		disktest.Must(t, errors.Join(err, n.reclaim()))
	}
}

// A copy-on-write file system needs room to overwrite.
func TestErasureWithoutRoomIsLeftToADrain(t *testing.T) {
	t.Parallel()
	n, disk := withPersonal(t)
	disktest.Must(t, n.delete(3))
	disk.Before = func(op, name string) error {
		if op == "sync" && wal.IsKept(name) {
			return syscall.ENOSPC
		}
		return nil
	}
	n.wait(t, 60)
	disktest.Must(t, n.check())
	if names := withRecord(t, disk.Crash(n.rng, 0)); slices.ContainsFunc(names, wal.IsKept) {
		t.Errorf("the record is in %v", names)
	}
}

func TestRestartKeepsTheKindsOfPurgeApart(t *testing.T) {
	t.Parallel()
	before, after := purge{due: ranges{{3, 90}}, urgent: ranges{{70, 80}}, deletedGroups: ranges{{95, 96}}}, purge{}
	after.restore(before.writes()[1].Entries)
	if !slices.Equal(after.deletedGroups, ranges{{70, 80}, {95, 96}}) || !slices.Equal(after.removedSegments, ranges{{3, 69}, {81, 90}}) ||
		after.segmentsWaited < longestDelay {
		t.Errorf("%+v", after)
	}
}
