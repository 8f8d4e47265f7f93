package vfs

import (
	"bytes"
	"path/filepath"
	"syscall"
	"testing"
)

// TestLoadChunk loads a whole chunk, the partial last one, and one beyond the end, as after a truncation.
func TestLoadChunk(t *testing.T) {
	name := filepath.Join(t.TempDir(), "f")
	f, err := OS{}.Create(name)
	if err != nil {
		t.Fatal(err)
	}
	f = Direct(OS{}, f, name, pageSize)
	defer func() { _ = f.Close() }()
	want := bytes.Repeat([]byte{7}, ChunkSize+pageSize)
	if err := f.WriteV([][]byte{want}, 0); err != nil {
		t.Fatal(err)
	}
	for i := range int64(3) {
		LoadChunk(f, i*ChunkSize)
	}
	got := make([]byte, len(want))
	if _, err := f.ReadAt(got, 0); err != nil || !bytes.Equal(got, want) {
		t.Fatalf("the content has changed: %v", err)
	}
	if !Resident(f, 100, int64(len(want))-100) {
		t.Error("what was just read is not resident")
	}
}

// failedChunk is a file whose second chunk is cached with an I/O error.
type failedChunk struct {
	File
	PageCache
	evicted bool
}

func (f *failedChunk) Evict(offset, length int64) {
	f.evicted = offset == ChunkSize && length == ChunkSize
}

func (f *failedChunk) ReadAt(p []byte, _ int64) (int, error) {
	if !f.evicted {
		return 0, syscall.EIO
	}
	return len(p), nil
}

func TestBadSectorSparesItsChunk(t *testing.T) {
	if n, err := ReadRanges(&failedChunk{}, []Range{{ChunkSize + 5, make([]byte, 10)}}); n != 1 {
		t.Error(err)
	}
}
