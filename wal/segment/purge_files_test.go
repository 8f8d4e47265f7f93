package segment

import (
	"bytes"
	"errors"
	"testing"

	"chronik/protocol/batch"
	"chronik/wal"
	"chronik/wal/internal/disktest"
	"chronik/wal/vfs/memfs"
)

func personalBatch(copies int) []byte {
	return batch.Build(batch.Params{}, []batch.Record{{Value: bytes.Repeat(personal, copies)}})
}

// withoutDrains returns a node with groups 2 and 3, and so much other data that no kept file is worth a drain.
func withoutDrains(t *testing.T) (*node, *memfs.Mem) {
	n, disk := mustStart(t, 2)
	f := newFeed(99)
	mustAppend(t, n.segs, f.append(f.stamped(batch.Build(batch.Params{}, []batch.Record{{Value: make([]byte, 2<<20)}}))))
	return n, disk
}

// roll seals the open segment of group 3, and returns its end.
func (n *node) roll(t *testing.T) int64 {
	t.Helper()
	disktest.Must(t, errors.Join(n.write(3, n.feeds[3].other(true)), n.flush(3)))
	return n.acked[3]
}

// expireBelow removes the segments of group 3 below an offset, and waits for their erasure.
func (n *node) expireBelow(t *testing.T, offset int64) {
	t.Helper()
	n.start[3] = offset
	disktest.Must(t, errors.Join(n.write(3, n.feeds[3].batch(40)), n.flush(3)))
	n.wait(t, 120)
	disktest.Must(t, n.check())
}

func TestErasureReadsOnlyTheSegmentsFiles(t *testing.T) {
	t.Parallel()
	n, disk := withoutDrains(t)
	var ends []int64
	for i := range 20 {
		if i < 3 { // one batch stays in the log's file, and one is copied
			disktest.Must(t, errors.Join(n.write(3, n.feeds[3].stamped(personalBatch(20))), n.flush(3)))
			disktest.Must(t, errors.Join(n.write(3, n.feeds[3].stamped(personalBatch(1))), n.flush(3)))
		}
		n.fill(t, 1)
		ends = append(ends, n.roll(t))
	}
	n.wait(t, 120)
	for i, end := range ends[:3] {
		files := int64(3) // a later file that is exactly full may have leftovers
		if i > 0 {
			n = n.restarted(t)
			files += int64(n.segs.log.Options.Files) // inherited files may hide copies
		}
		n.segs.TakeCost()
		n.expireBelow(t, end)
		read := n.segs.TakeCost().Bytes
		if read == 0 || read > files*testFileSize {
			t.Errorf("erasing a segment in two files read %d bytes", read)
		}
	}
	if names := withRecord(t, disk); len(names) > 0 {
		t.Errorf("the record is in %v", names)
	}
}

// The log may have a batch in files before and after those of its segment.
func TestErasureFindsStrayCopies(t *testing.T) {
	t.Parallel()
	for _, how := range []string{"written before the roll was flushed", "rewritten after its flush"} {
		n, disk := withoutDrains(t)
		f := n.feeds[3]
		fillOthers := func(files uint64) {
			delete(n.feeds, 3)
			n.fill(t, files)
			n.feeds[3] = f
		}
		disktest.Must(t, n.write(3, f.batch(1), f.other(true)))
		first := n.acked[3]
		disktest.Must(t, n.write(3, f.stamped(personalBatch(1)), f.other(true)))
		second := n.acked[3]
		if how == "rewritten after its flush" {
			mustAppend(t, n.segs, SegmentAppend{Group: 3, Name: f.name, Entries: n.tail[3]})
			n.tail[3] = nil
			fillOthers(5)
			disktest.Must(t, n.log.Commit([]wal.Write{{Group: 3, Release: &wal.Position{Index: f.index, Term: f.term}}}))
		} else {
			fillOthers(2)
			disktest.Must(t, n.flush(3)) // small batches are copied
		}
		n.fill(t, 6)
		n.expireBelow(t, first)
		n.expireBelow(t, second)
		if names := withRecord(t, disk); len(names) > 0 {
			t.Errorf("%s: the record is in %v", how, names)
		}
	}
}

func TestPausedErasureWaits(t *testing.T) {
	t.Parallel()
	n, _ := withPersonal(t)
	disktest.Must(t, n.delete(3))
	n.segs.Pause(true)
	for range 3 {
		n.now += longestDelay
		_, err := n.segs.Collect(n.now)
		disktest.Must(t, err)
	}
	if cost, st := n.segs.TakeCost(), n.segs.Status(n.now); cost.Bytes > 0 || st.ErasureLeft == 0 {
		t.Errorf("%+v, %+v", cost, st)
	}
}

func TestErasureReachesFilesOfALargerRing(t *testing.T) {
	t.Parallel()
	n, _ := withoutDrains(t)
	n.fill(t, 20)
	uncut := n.log.Newest()
	n = n.restarted(t)
	n.fill(t, 6)
	n.segs.log.Options.MaxFiles = 16
	if files := n.segs.filesWithLeftovers(uncut - 17); !files.contain(uncut) {
		t.Errorf("file %d is not among %v", uncut, files)
	}
}

func TestErasureDistrustsTruncatedFilesOfAnEarlierProcess(t *testing.T) {
	t.Parallel()
	n, _ := withoutDrains(t)
	n.fill(t, 20)
	n = n.restarted(t)
	n.wait(t, 1)
	for gen := uint64(2); gen < 10; gen++ {
		if files := n.segs.filesWithLeftovers(gen - 1); !n.segs.progress || !files.contain(gen) {
			t.Errorf("file %d is not among %v", gen, files)
		}
	}
}
