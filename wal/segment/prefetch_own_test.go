package segment

import (
	"testing"

	"chronik/wal/vfs"
)

// chunkCache is a file in a page cache that remembers whole chunks.
type chunkCache struct {
	vfs.File
	has   map[int64]bool
	loads []int64 // numbers of chunks
}

type chunkCacheFS struct {
	vfs.FS
	file *chunkCache
}

func (d chunkCacheFS) Open(string) (vfs.File, error) { return d.file, nil }

func (f *chunkCache) Close() error          { return nil }
func (f *chunkCache) Prefetch(int64, int64) {}
func (f *chunkCache) Evict(int64, int64)    { clear(f.has) }

func (f *chunkCache) Resident(offset, length int64) bool {
	return f.has[offset/vfs.ChunkSize] && f.has[(offset+length-1)/vfs.ChunkSize]
}

func (f *chunkCache) LoadChunk(offset int64) {
	f.has[offset/vfs.ChunkSize] = true
	f.loads = append(f.loads, offset/vfs.ChunkSize)
}

func TestOwnFileIsReadAhead(t *testing.T) {
	t.Parallel()
	const read, reads = vfs.ChunkSize / 2, 41 // the last chunk is half full
	for _, c := range []struct {
		name            string
		ahead           Lookahead
		sealed, evicted bool
		loads, waits    int
	}{
		{name: "a sealed segment", ahead: Lookahead{Window: plenty}, sealed: true, loads: 21, waits: 1},
		{name: "a growing segment", ahead: Lookahead{Window: plenty}, loads: 20, waits: 2},
		{name: "a page cache that keeps nothing", ahead: Lookahead{Window: plenty}, evicted: true, loads: 1, waits: reads},
		{name: "beside producers", waits: 21},
		{name: "a saturated disk", ahead: Lookahead{Window: plenty, Saturated: true}, waits: 21},
	} {
		f := &chunkCache{has: map[int64]bool{}}
		r := newReader(chunkCacheFS{file: f}, "", &catalog{})
		seg := SegmentInfo{Bytes: reads * read, Sealed: c.sealed}
		s := &openSegment{log: f, name: "0.log", settled: settledBytes(&seg)}
		waits := 0
		for pos := int64(0); pos < seg.Bytes; pos += read {
			l := c.ahead
			r.prefetch(1, s, pos, read, &l, &bookmark{})
			if l.cold {
				waits++
			}
			f.has[pos/vfs.ChunkSize] = true // by the read itself
			if l.Next != nil {
				l.Next.Run()
			}
			if c.evicted {
				f.Evict(0, seg.Bytes)
			}
		}
		if len(f.loads) != c.loads || waits != c.waits {
			t.Errorf("%s: %d reads waited for the disk, and chunks %v were loaded", c.name, waits, f.loads)
		}
	}
}
