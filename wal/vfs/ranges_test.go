package vfs

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"path/filepath"
	"testing"
)

// TestReadRanges reads near and distant ranges of real and simulated files, some of them beyond the end.
func TestReadRanges(t *testing.T) {
	t.Parallel()
	rng, content := rand.New(rand.NewPCG(1, 2)), make([]byte, 200_000)
	for i := range content {
		content[i] = byte(rng.Uint32())
	}
	for name, fsys := range map[string]FS{filepath.Join(t.TempDir(), "f"): OS{}, "f": NewMem()} {
		f, err := fsys.Create(name)
		ok(t, err)
		ok(t, Reserve(f, int64(len(content))))
		_, err = f.WriteAt(content, 0)
		ok(t, err)
		for range 200 {
			var ranges []Range
			whole := 0
			for at := int64(0); len(ranges) < 40; {
				at += int64(rng.IntN(3) * rng.IntN(maxGap))
				r := Range{at, make([]byte, 1+rng.IntN(6000))}
				ranges, at = append(ranges, r), at+int64(len(r.Into))
				if at <= int64(len(content)) {
					whole++
				}
			}
			if n, err := ReadRanges(f, ranges); n != whole || (err == nil) != (whole == len(ranges)) {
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
	f, err := OS{}.Create(filepath.Join(t.TempDir(), "f"))
	ok(t, err)
	defer func() { ok(t, f.Close()) }()
	ok(t, Reserve(f, 4<<20))
	if DeviceOffset(f) == 0 {
		t.Skip("the file system does not report extents")
	}
	_, err = f.WriteAt(make([]byte, 1<<20), 0)
	ok(t, errors.Join(err, f.Sync()))
	if Unwritten(f, 1<<19) || !Unwritten(f, 3<<20) {
		t.Errorf("unwritten: the first part %v, the rest %v", Unwritten(f, 1<<19), Unwritten(f, 3<<20))
	}
}
