package segment

import (
	"errors"
	"fmt"
	"path"
	"syscall"
	"testing"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/vfs"
	"chronik/wal/vfs/memfs"
)

// badDisk has one sector that can no longer be read. Like a real disk, it returns what comes before the sector,
// and EIO.
type badDisk struct {
	vfs.FS
	name string
	at   int64
}

func (b *badDisk) Open(name string) (vfs.File, error) {
	f, err := b.FS.Open(name)
	if err == nil && path.Base(name) == b.name {
		return &badFile{f, b}, nil
	}
	return f, err
}

type badFile struct {
	vfs.File
	b *badDisk
}

func (f *badFile) ReadAt(p []byte, off int64) (int, error) {
	if off+int64(len(p)) <= f.b.at || off >= f.b.at+512 {
		return f.File.ReadAt(p, off)
	}
	n, _ := f.File.ReadAt(p[:max(0, f.b.at-off)], off)
	return n, syscall.EIO
}

// TestBadSector: a sector that cannot be read is damage, like a changed bit: it is reported, so that it can be
// repaired, and keeps no node from starting.
func TestBadSector(t *testing.T) {
	mem := memfs.NewMem()
	segs, err := OpenSegments(mem, "/s", nil)
	if err != nil {
		t.Fatal(err)
	}
	a := SegmentAppend{Group: 2, Name: "t-0", Checkpoint: []byte{1}}
	for i := range 10 {
		b := batch.Build(batch.Params{}, []batch.Record{{Timestamp: 1, Key: fmt.Append(nil, "k", i), Value: make([]byte, 2000)}})
		batch.Stamp(b, kafka.Offset(i), 1)
		a.Entries = append(a.Entries, SegmentEntry{Entry: wal.Entry{Index: wal.Index(i + 1), Term: 1, Data: b}, BaseOffset: int64(i), LastOffset: int64(i), MaxTimestamp: 1, Roll: i == 9})
	}
	res, err := segs.Append(a)
	if err != nil || !res.Segments[0].Sealed {
		t.Fatal(err, res)
	}
	segs.Close()
	damage := func(what string, err error) {
		t.Helper()
		if d := (*wal.CorruptionError)(nil); !errors.As(err, &d) {
			t.Errorf("%s: %v", what, err)
		}
	}
	disk := &badDisk{mem, res.Segments[0].files()[0], 10240}
	r := NewSegmentReader(disk, "/s")
	_, err = r.Read(ColdRange{Group: 2, Rows: 10, To: 10, MaxBytes: 1 << 20})
	damage("a fetch", err)
	s, err := r.Scrub(2, res.Segments[0])
	if err != nil {
		t.Fatal(err)
	}
	_, _, err = s.Step()
	damage("scrubbing", err)
	c, err := NewCleaning(NewSegmentReader(disk, "/s"), CleanJob{Group: 2, UpTo: 10, Now: 1, SegmentBytes: 1 << 20})
	if err != nil || c == nil {
		t.Fatal(c, err)
	}
	_, _, err = c.Step(1 << 20)
	damage("compaction", err)
	for _, name := range []string{res.Segments[0].files()[1], manifestName} {
		if _, err := OpenSegmentsToMend(&badDisk{mem, name, 0}, "/s", nil); err != nil {
			t.Errorf("a node of a cluster does not start with a bad sector in %s: %v", name, err)
		}
		if _, err := OpenSegments(&badDisk{mem, name, 0}, "/s", nil); err != nil {
			t.Errorf("a single node does not start with a bad sector in %s: %v", name, err)
		}
	}
}
