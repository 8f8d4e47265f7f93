package segment

import (
	"bytes"
	"io"
	"math/rand/v2"
	"syscall"
	"testing"

	"chronik/wal/vfs"
)

// unreadable is a file of which one row cannot be read; reads end before it.
type unreadable struct {
	vfs.File
	content  []byte
	from, to int64
}

func (f *unreadable) ReadAt(p []byte, off int64) (int, error) {
	if off < f.to && off+int64(len(p)) > f.from {
		return copy(p, f.content[off:max(off, f.from)]), syscall.EIO
	}
	if n := copy(p, f.content[min(off, int64(len(f.content))):]); n < len(p) {
		return n, io.EOF
	}
	return len(p), nil
}

// TestWindow: in any order of reads, every row is returned as stored, except those that are unreadable or cut off.
func TestWindow(t *testing.T) {
	t.Parallel()
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		size, count := int64(32<<random.IntN(2)), 1+random.Int64N(700)
		f := &unreadable{content: make([]byte, count*size-random.Int64N(2)*random.Int64N(count*size))}
		for i := range f.content {
			f.content[i] = byte(random.Uint32())
		}
		if rows := int64(len(f.content)) / size; rows > 0 {
			f.from = random.Int64N(rows) * size
			f.to = f.from + size
		}
		var w window
		i := int64(0)
		for range 300 {
			i = (i + 1) % count
			if random.IntN(4) == 0 {
				i = random.Int64N(count)
			}
			got, err := w.row(f, size, count, i)
			lost := (i+1)*size > int64(len(f.content)) || (i*size == f.from && f.to > 0)
			if lost != (err != nil) || (!lost && !bytes.Equal(got, f.content[i*size:][:size])) {
				t.Fatalf("seed %d: row %d of %d, lost %v: %x, %v", seed, i, count, lost, got, err)
			}
		}
	}
}
