//go:build !portable

package vfs

import (
	"bytes"
	"errors"
	"hash/crc32"
	"path/filepath"
	"runtime"
	"testing"
)

// cachedFile returns a synced file of a chunk and a page, or skips the test if it cannot be mapped.
func cachedFile(t *testing.T) File {
	t.Helper()
	f, err := OS{}.Create(filepath.Join(t.TempDir(), "f"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = f.Close() })
	if err := errors.Join(f.WriteV([][]byte{bytes.Repeat([]byte{7}, ChunkSize+pageSize)}, 0), f.Sync()); err != nil {
		t.Fatal(err)
	}
	if o := underlying(f); !o.tracksPages() || !Mappable(f, 0, 1) {
		t.Skip("files are not mapped on this system")
	}
	return f
}

func mustMap(t *testing.T, f File, unmapped func()) *Mapping {
	t.Helper()
	m, err := Map(f, unmapped)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func TestMapping(t *testing.T) {
	f := cachedFile(t)
	if !Mappable(f, ChunkSize, 1) || Mappable(f, 2*ChunkSize, 1) {
		t.Error("only the chunks of the file are mappable, the last one too")
	}
	m := mustMap(t, f, func() {})
	if !InUse(f) {
		t.Error("a mapping without pages does not count as use")
	}
	if m.Part(0, 1) != nil || m.Populate(ChunkSize, pageSize+1) != nil {
		t.Error("got a part that is not populated, or beyond the end")
	}
	part := m.Populate(ChunkSize-1, 2)
	if !bytes.Equal(part, []byte{7, 7}) || !IsMapped(part) || IsMapped(bytes.Clone(part)) {
		t.Errorf("got %v, mapped: %v", part, IsMapped(part))
	}
	m.Release()
	if IsMapped(part) || InUse(f) || Mappable(f, 0, 1) {
		t.Error("the file is still mapped, in use or cached")
	}
}

func TestFaultInMapping(t *testing.T) {
	f := cachedFile(t)
	m := mustMap(t, f, func() {})
	defer m.Release()
	part := m.Populate(0, ChunkSize)
	if err := f.Truncate(0); err != nil {
		t.Fatal(err)
	}
	if m.Populate(ChunkSize, 1) != nil {
		t.Error("a part beyond the end was populated")
	}
	if err := Guard(func() { crc32.Checksum(part, crc32.MakeTable(crc32.Castagnoli)) }); !errors.Is(err, ErrFault) {
		t.Errorf("got %v", err)
	}
}

func TestGuardHidesNoBug(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("a nil dereference did not panic")
		}
	}()
	var m *Mapping
	_ = Guard(func() { m.Retain() })
}

func TestLostMappingEnds(t *testing.T) {
	unmapped := make(chan struct{})
	mustMap(t, cachedFile(t), func() { close(unmapped) })
	runtime.GC()
	<-unmapped
}
