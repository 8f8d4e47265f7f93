package wal

import (
	"bytes"
	"errors"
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
	l, _, err := Open(disk, "wal", Options{FileSize: recycledSize, FirstFile: fillUnit})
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

func TestLostDrainedFileIsReplaced(t *testing.T) {
	l := openForRecycling(t, memfs.NewMem())
	offerOldRecords(t, l)
	disktest.Must(t, errors.Join(l.fs.Remove("drained"), l.EnsureRoom()))
	if len(l.free) != 1 {
		t.Errorf("%d files are free", len(l.free))
	}
}
