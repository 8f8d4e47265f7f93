package segment

import (
	"errors"
	"io/fs"
	"math"
	"math/rand/v2"
	"strings"
	"syscall"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/wal"
	"chronik/wal/internal/disktest"
	"chronik/wal/vfs"
	"chronik/wal/vfs/memfs"
)

// recycle drains some files for the log.
func (n *node) recycle(files sharedFiles) (err error) {
	n.segs.Recycle(true)
	n.segs.beginDefragmentation(files)
	for n.segs.defragmenter.drain != nil && err == nil {
		_, err = n.segs.Defragment(n.now, defragmentAfter(0))
	}
	return err
}

// withOfferedRecord returns a node that has offered the log an old file, which has the only copy in the log of group 3's record.
func withOfferedRecord(t *testing.T) (*node, *memfs.Mem) {
	t.Helper()
	n, disk := withoutDrains(t)
	f := n.feeds[3]
	delete(n.feeds, 3)
	n.fill(t, 1)
	disktest.Must(t, errors.Join(n.write(2, n.feeds[2].batch(40), n.feeds[2].batch(40)), n.flush(2)))
	n.feeds[3] = f
	disktest.Must(t, errors.Join(n.write(3, f.stamped(personalBatch(200))), n.flush(3)))
	gen := n.log.Newest()
	delete(n.feeds, 3)
	n.fill(t, 14)
	n.wait(t, 1)
	disktest.Must(t, n.recycle(sharedFiles{n.segs.catalog.files().find(gen)}))
	if n.log.Sharing().Offers.Len() != 1 {
		t.Fatal("the file was not offered")
	}
	return n, disk
}

func TestRecycledFilesLoseDeletedRecords(t *testing.T) {
	t.Parallel()
	restart := func(n *node) *node {
		n.feeds[3] = newFeed(3) // or the start would delete the group
		defer delete(n.feeds, 3)
		return n.restarted(t)
	}
	keepTail := func(n *node) *node {
		for end := n.log.Newest() + 2; n.log.Newest() < end; {
			disktest.Must(t, errors.Join(n.write(2, n.feeds[2].batch(10)), n.flush(2)))
		}
		n = restart(n)
		n.fill(t, 14)
		return n
	}
	for name, before := range map[string]func(*node) *node{
		"offered":                  func(n *node) *node { return n },
		"offered before a restart": restart,
		"free": func(n *node) *node {
			n.fill(t, 1)
			return n
		},
		"kept with its tail after a restart": keepTail,
		"kept with its tail long ago": func(n *node) *node {
			n = keepTail(n)
			n.fill(t, uint64(n.log.Sharing().Options.MaxFiles))
			return restart(restart(n))
		},
	} {
		n, disk := withOfferedRecord(t)
		n = before(n)
		disktest.Must(t, n.delete(3))
		n.wait(t, 30)
		disktest.Must(t, n.check())
		if left := withRecord(t, disk); len(left) > 0 {
			t.Errorf("%s: the record is still in %v", name, left)
		}
	}
}

// restartedAfterRecycling returns a node that has recycled a file before its start, and has deleted nothing.
func restartedAfterRecycling(t *testing.T) (*node, *memfs.Mem) {
	t.Helper()
	n, disk := withOfferedRecord(t)
	n.fill(t, 2)
	n.feeds[3] = newFeed(3) // or the start would delete the group
	defer delete(n.feeds, 3)
	return n.restarted(t), disk
}

func TestStartAfterRecyclingPurgesNothing(t *testing.T) {
	t.Parallel()
	n, _ := restartedAfterRecycling(t)
	head := n.log.Newest()
	n.wait(t, 30)
	if cost := n.segs.TakeCost(); n.log.Newest() != head || cost.Bytes > 0 {
		t.Errorf("the log went from file %d to %d, and erasing cost %+v", head, n.log.Newest(), cost)
	}
}

func TestFullJournalAfterRecyclingForgetsNoDeletion(t *testing.T) {
	t.Parallel()
	n, disk := restartedAfterRecycling(t)
	disk.Before = func(op, name string) error {
		if op == "create" && strings.Contains(name, journalName) {
			return syscall.ENOSPC
		}
		return nil
	}
	for !n.segs.journal.Full() {
		disktest.Must(t, n.segs.dropRecords([]wal.GroupID{1000}))
	}
	first := n.segs.groups[3].state.logged.first
	disktest.Must(t, n.delete(3))
	disk.Before = nil
	if p := &n.restarted(t).segs.purge; !p.deletedGroups.contain(first) && !p.removedSegments.contain(first) {
		t.Errorf("file %d is not scheduled: %+v", first, p)
	}
}

func TestFileThatAwaitsErasureIsNotRecycled(t *testing.T) {
	t.Parallel()
	n, _ := interleaved(t, 3, 12)
	n.wait(t, 1)
	files := n.segs.keptFiles()[:1]
	n.segs.purge.due = ranges{{files[0].Gen, files[0].Gen}}
	disktest.Must(t, n.recycle(files))
	if n.log.Sharing().Offers.Len() > 0 {
		t.Error("it was offered")
	}
}

func TestDeletionReturnsSpaceDespiteRecycling(t *testing.T) {
	t.Parallel()
	n, _ := interleaved(t, 3, 12)
	n.wait(t, 1)
	disktest.Must(t, n.delete(3))
	files := n.segs.keptFiles()[:1]
	disktest.Must(t, n.recycle(files))
	if n.segs.catalog.files().find(files[0].Gen) != nil {
		t.Fatal("the file was not drained")
	}
	if n.log.Sharing().Offers.Len() > 0 {
		t.Error("a file with batches of the deleted group was offered")
	}
}

func TestFileInUseIsNotRecycled(t *testing.T) {
	t.Parallel()
	for _, use := range []string{"none", "open", "mapped", "linked"} {
		n, disk := interleaved(t, 3, 12)
		n.wait(t, 1)
		files := n.segs.keptFiles()[:1]
		f, err := files[0].Open(disk)
		disktest.Must(t, err)
		switch use {
		case "mapped":
			_, err = vfs.Map(f, func() {})
		case "linked":
			err = disk.Link(files[0].KeptName(), "backup")
		}
		if use != "open" {
			err = errors.Join(err, f.Close())
		}
		disktest.Must(t, errors.Join(err, n.recycle(files)))
		if offered := n.log.Sharing().Offers.Len() > 0; offered != (use == "none") {
			t.Errorf("use %s: offered: %v", use, offered)
		}
	}
}

// A reader may open the file between the check for other users and its renaming.
func TestLateReaderMissesARecycledFile(t *testing.T) {
	t.Parallel()
	n, disk := interleaved(t, 3, 12)
	n.wait(t, 1)
	files := n.segs.keptFiles()[:1]
	var late error
	disk.Before = func(op, name string) error {
		if op == "rename" && wal.IsKept(name) {
			_, late = files[0].Open(disk)
		}
		return nil
	}
	disktest.Must(t, n.recycle(files))
	if !errors.Is(late, fs.ErrNotExist) {
		t.Errorf("got %v, want a missing file", late)
	}
}

func TestRecycledFileNeverReturnsAsKept(t *testing.T) {
	t.Parallel()
	n, disk := interleaved(t, 3, 12)
	n.wait(t, 1)
	files := n.segs.keptFiles()[:1]
	disktest.Must(t, n.recycle(files))
	var after *memfs.Mem
	disk.Before = func(op, name string) error {
		if op == "write" && wal.IsKept(name) {
			after = disk.Crash(rand.New(rand.NewPCG(0, 0)), 0)
		}
		return nil
	}
	for after == nil && n.log.Sharing().Offers.Len() > 0 { // without a flush, nothing else syncs the directory
		disktest.Must(t, n.write(2, n.feeds[2].batch(40)))
	}
	if _, err := after.Stat(files[0].KeptName()); err == nil {
		t.Error("a crash at its first write brings the kept file back")
	}
}

func TestOfferedFilesGiveTheirSpaceBack(t *testing.T) {
	t.Parallel()
	for _, idle := range []bool{true, false} {
		n, disk := withOfferedRecord(t)
		n.segs.Recycle(!idle)
		if !idle {
			for _, name := range disk.Names() {
				disk.Capacity += int64(len(disktest.Read(t, disk, name)))
			}
			disk.Capacity += 8 * testFileSize
		}
		_, err := n.segs.Collect(n.now)
		disktest.Must(t, err)
		if names, err := disk.List("data/segments/" + drainedName); err != nil || len(names) > 0 {
			t.Errorf("idle: %v: %v remain, error %v", idle, names, err)
		}
	}
}

func TestRecyclingSurvivesCrashes(t *testing.T) {
	t.Parallel()
	var offered, filled int
	work := func(n *node) error {
		err := errors.Join(n.collect(), n.recycle(n.segs.keptFiles()[:2]))
		offered = n.log.Sharing().Offers.Len()
		n.fills = &filled
		for end := n.log.Newest() + 4; err == nil && n.log.Newest() < end; {
			err = n.write(2, n.feeds[2].batch(80))
			if err == nil {
				err = n.flush(2)
			}
		}
		return err
	}
	n, disk := interleaved(t, 3, 12)
	total := disktest.CrashAt(disk, math.MaxInt)
	disktest.Must(t, work(n))
	if left := n.log.Sharing().Offers.Len(); offered != 2 || left > 0 || (filled == 0 && vfs.CanReserve) {
		t.Fatalf("%d files were offered, %d are left, and %d pieces were filled", offered, left, filled)
	}
	for k := 0; k <= *total; k += suite.Size(t, 7, 1) {
		n, disk := interleaved(t, 3, 12)
		disktest.CrashAt(disk, k)
		_ = work(n) // it ends with the power
		disk = disk.Crash(rand.New(rand.NewPCG(uint64(k), 0)), 0.5)
		n, err := startNode(disk, n.promises, 2)
		if err == nil {
			err = errors.Join(n.check(), n.defragment(10, defragmentAfter(0)), n.check())
		}
		if err != nil {
			t.Fatalf("power failure at operation %d: %v", k, err)
		}
		VerifyDir(t, disk)
	}
}
