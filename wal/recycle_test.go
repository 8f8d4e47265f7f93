package wal

import (
	"bytes"
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"
	"time"

	"chronik/wal/internal/disktest"
	"chronik/wal/vfs"
	"chronik/wal/vfs/memfs"
)

const recycledSize = 8 * fillUnit

var oldRecords = bytes.Repeat([]byte("old "), (recycledSize-fillUnit)/4)

func openForRecycling(t *testing.T, disk vfs.FS) *Log {
	t.Helper()
	l, _, err := Open(disk, "wal", Options{FileSize: recycledSize, FirstFile: fillUnit, Salt: 7})
	disktest.Must(t, err)
	return l
}

func offerOldRecords(t *testing.T, l *Log) {
	t.Helper()
	disktest.Must(t, ReplaceFile(l.fs, ".", "drained", oldRecords))
	l.sharing.Offers.Add(DrainedFile{Gen: 1, Path: "drained"})
}

func TestZerosAreWrittenOnceAtMost(t *testing.T) {
	for _, c := range []struct {
		drained, fallocate bool
		want               int64
	}{{false, true, recycledSize}, {false, false, recycledSize}, {true, true, fillUnit}, {true, false, fillUnit}} {
		disk := vfs.NewFaults(memfs.NewMem())
		l := openForRecycling(t, disk)
		if c.drained {
			offerOldRecords(t, l)
		}
		if !c.fallocate && (c.drained || vfs.CanReserve) {
			disk.Add(vfs.Fault{Op: vfs.OpAllocate, Times: 1, Err: syscall.EOPNOTSUPP})
		}
		var now time.Duration
		device := vfs.NewDevice(vfs.Volume{}, func(step vfs.Step) { now += step(now) })
		disk.UseDevice(device)
		s := l.MakeSpare()
		s.FillLater()
		disktest.Must(t, s.Make())
		for s.Unfilled() {
			disktest.Must(t, s.Fill(fillUnit))
		}
		metadata := int64(3 * fillUnit)
		if got := device.Usage().WrittenBytes; got < c.want || got > c.want+metadata || s.file.size != recycledSize {
			t.Errorf("%+v: wrote %d bytes for a file of %d", c, got, s.file.size)
		}
	}
}

func TestPurgeReachesAFileThatIsBeingRecycled(t *testing.T) {
	for _, offeredLate := range []bool{false, true} {
		disk := memfs.NewMem()
		l := openForRecycling(t, disk)
		reclaim := func() {
			_, err := l.Reclaim()
			disktest.Must(t, err)
		}
		if offeredLate { // the second request below then joins the first
			l.sharing.Purge()
			reclaim()
		}
		offerOldRecords(t, l)
		s := l.MakeSpare()
		l.sharing.Offers.Take(func(uint64) bool { return true }) // as the segments do before a purge
		l.sharing.Purge()
		reclaim()
		disktest.Must(t, s.Make())
		l.KeepSpare(s)
		for range 3 {
			reclaim()
			disktest.Must(t, l.EnsureRoom())
		}
		for _, f := range slices.Concat(l.free, l.files) {
			if l.sharing.Purging() || bytes.Contains(disktest.Read(t, disk, f.name), oldRecords[:40]) {
				t.Errorf("offered late: %v: purging: %v, or %s has old records", offeredLate, l.sharing.Purging(), f.name)
			}
		}
	}
}

func TestPurgeOutlastsItsFilesWhileOneIsRecycled(t *testing.T) {
	disk := memfs.NewMem()
	l := openForRecycling(t, disk)
	offerOldRecords(t, l)
	s := l.MakeSpare()
	l.sharing.Purge()
	disktest.Must(t, l.nextFile(0))
	_, err := l.Reclaim()
	disktest.Must(t, errors.Join(err, s.Make()))
	l.KeepSpare(s)
	_, err = l.Reclaim()
	disktest.Must(t, err)
	if _, err := disk.Stat(s.name); err == nil {
		t.Error("the recycled file is still there")
	}
}

func commitEntry(l *Log, index Index) error {
	return l.Commit([]Write{{Group: 2, Entries: []Entry{{Index: index, Term: 1, Data: oldRecords[:fillUnit+fillUnit/2]}}}})
}

// withDrainedFile returns a log that was offered its file of generation 2, which had two entries.
func withDrainedFile(t *testing.T) (*Log, *memfs.Mem) {
	t.Helper()
	disk := memfs.NewMem()
	l := openForRecycling(t, disk)
	disktest.Must(t, errors.Join(l.nextFile(0), commitEntry(l, 1), commitEntry(l, 2)))
	kept := l.files[1].shared
	kept.Claim()
	disktest.Must(t, errors.Join(l.nextFile(0), l.Commit([]Write{{Group: 2, Release: &Position{Index: 2, Term: 1}}})))
	disktest.Must(t, errors.Join(commitEntry(l, 3), commitEntry(l, 4), commitEntry(l, 5))) // a spare file becomes due
	_, err := l.Reclaim()
	disktest.Must(t, errors.Join(err, disk.Rename(kept.KeptName(), "drained")))
	l.sharing.Offers.Add(DrainedFile{Gen: kept.Gen, Path: "drained"})
	return l, disk
}

func fillSpare(l *Log) error {
	s := l.MakeSpare()
	err := s.Make()
	for err == nil && s.Unfilled() {
		err = s.Fill(fillUnit)
	}
	l.KeepSpare(s)
	return err
}

// checkSalvaged fails if the drained file counts as a shared or corrupt one.
func checkSalvaged(t *testing.T, disk vfs.FS) *Salvaged {
	t.Helper()
	s, err := Salvage(disk, "wal", Owner{})
	disktest.Must(t, err)
	disktest.Must(t, s.Scan(func(e *Found) {
		if e.Unverified {
			t.Errorf("entry %d is in a corrupt frame", e.Index)
		}
	}))
	disktest.Must(t, s.Recreate(disk, "new", Options{FileSize: recycledSize, FirstFile: fillUnit}, nil, true))
	_, err = disk.Stat((&SharedFile{Gen: 2, dir: "new"}).KeptName())
	if err == nil || slices.ContainsFunc(s.Shared, func(f *SharedFile) bool { return f.Gen == 2 }) {
		t.Error("the recycled file counts as the kept one")
	}
	return s
}

func TestRecycledFileIsNotSalvagedAsKept(t *testing.T) {
	work := func(l *Log) error {
		if err := fillSpare(l); err != nil {
			return err
		}
		if err := l.nextFile(0); err != nil {
			return err
		}
		return commitEntry(l, 6) // the old frames follow it
	}
	l, disk := withDrainedFile(t)
	total := disktest.CrashAt(disk, math.MaxInt)
	disktest.Must(t, work(l))
	for k := range *total + 1 {
		l, disk := withDrainedFile(t)
		disktest.CrashAt(disk, k)
		_ = work(l) // it ends with the power
		disk = disk.Crash(rand.New(rand.NewPCG(uint64(k), 0)), 0.5)
		_ = disk.Remove((&SharedFile{Gen: 2, dir: "wal"}).KeptName()) // an early crash brings it back, unchanged
		if s := checkSalvaged(t, disk); s.Refusal != nil {
			t.Errorf("power failure at operation %d: %v", k, s.Refusal)
		}
	}
}

func TestOldestFileWithoutHeaderIsNotTakenForRecycled(t *testing.T) {
	l, disk := withDrainedFile(t)
	disktest.Must(t, errors.Join(l.nextFile(0), fillSpare(l)))
	disktest.Must(t, l.writeHeader(l.files[0], make([]byte, headerUsed)))
	s := checkSalvaged(t, disk)
	if s.Refusal == nil || len(s.Gaps) > 0 || s.Shared[0].Gen != l.files[0].Gen {
		t.Errorf("refusal %v, gaps %v, first shared file %d", s.Refusal, s.Gaps, s.Shared[0].Gen)
	}
}

func TestLostDrainedFileIsReplaced(t *testing.T) {
	l := openForRecycling(t, memfs.NewMem())
	offerOldRecords(t, l)
	disktest.Must(t, errors.Join(l.fs.Remove("drained"), l.EnsureRoom()))
	if len(l.free) != 1 {
		t.Errorf("%d files are free", len(l.free))
	}
}
