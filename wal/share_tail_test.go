package wal

import (
	"bytes"
	"testing"

	"chronik/wal/internal/disktest"
	"chronik/wal/vfs/memfs"
)

func TestKeptFileLosesItsPreviousUse(t *testing.T) {
	t.Parallel()
	for _, copies := range []bool{false, true} {
		disk, record := memfs.NewMem(), []byte("a deleted record")
		l, _, err := Open(disk, "wal", Options{FileSize: 64 << 10})
		disktest.Must(t, err)
		f := l.files[0]
		_, err = f.f.WriteAt(record, f.size/2)
		disktest.Must(t, err)
		f.load.copies = copies
		disktest.Must(t, l.nextFile(0))
		disktest.Must(t, l.keep(f))
		left := bytes.Contains(disktest.Read(t, disk, f.shared.KeptName()), record)
		if marked := f.shared.HasLeftovers(disk); left || marked != copies {
			t.Errorf("copies: %v, record left: %v, marked: %v", copies, left, marked)
		}
	}
}
