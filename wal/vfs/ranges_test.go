package vfs_test

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"path/filepath"
	"testing"

	"chronik/wal/vfs"
	"chronik/wal/vfs/memfs"
)

// TestReadRanges reads near and distant ranges of real and simulated files, some of them beyond the end.
func TestReadRanges(t *testing.T) {
	t.Parallel()
	rng, content := rand.New(rand.NewPCG(1, 2)), make([]byte, 200_000)
	for i := range content {
		content[i] = byte(rng.Uint32())
	}
	for name, fsys := range map[string]vfs.FS{filepath.Join(t.TempDir(), "f"): vfs.OS{}, "f": memfs.NewMem()} {
		f, err := fsys.Create(name)
		ok(t, err)
		ok(t, vfs.Reserve(f, int64(len(content))))
		_, err = f.WriteAt(content, 0)
		ok(t, err)
		for range 200 {
			var ranges []vfs.Range
			whole := 0
			for at := int64(0); len(ranges) < 40; {
				at += int64(rng.IntN(3) * rng.IntN(vfs.MaxGap))
				r := vfs.Range{at, make([]byte, 1+rng.IntN(6000))}
				ranges, at = append(ranges, r), at+int64(len(r.Into))
				if at <= int64(len(content)) {
					whole++
				}
			}
			if n, err := vfs.ReadRanges(f, ranges); n != whole || (err == nil) != (whole == len(ranges)) {
				t.Fatalf("%d of %d ranges were read: %v", n, whole, err)
			}
			for _, r := range ranges[:whole] {
				if !bytes.Equal(r.Into, content[r.Offset:][:len(r.Into)]) {
					t.Fatalf("wrong bytes at %d", r.Offset)
				}
			}
		}
		ok(t, f.Close())
	}
}

func TestUnwritten(t *testing.T) {
	t.Parallel()
	f, err := vfs.OS{}.Create(filepath.Join(t.TempDir(), "f"))
	ok(t, err)
	defer func() { ok(t, f.Close()) }()
	ok(t, vfs.Reserve(f, 4<<20))
	if vfs.DeviceOffset(f) == 0 {
		t.Skip("the file system does not report extents")
	}
	_, err = f.WriteAt(make([]byte, 1<<20), 0)
	ok(t, errors.Join(err, f.Sync()))
	if vfs.Unwritten(f, 1<<19) || !vfs.Unwritten(f, 3<<20) {
		t.Errorf("unwritten: the first part %v, the rest %v", vfs.Unwritten(f, 1<<19), vfs.Unwritten(f, 3<<20))
	}
}
