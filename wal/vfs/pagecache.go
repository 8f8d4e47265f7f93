package vfs

import (
	"errors"
	"syscall"
)

// ChunkSize is the size of a huge page, which is the cheapest unit for the page cache to fill and to copy from.
const ChunkSize = 2 << 20

// Chunks widens a range of a file to whole chunks.
func Chunks(offset, length int64) (from, size int64) {
	from = offset & -ChunkSize
	return from, (offset+length+ChunkSize-1)&-ChunkSize - from
}

// PageCache is implemented by files that are backed by a page cache. Other files never count as resident, so that a
// simulation takes the paths of uncached reads. The functions of the same names describe the methods.
type PageCache interface {
	Resident(offset, length int64) bool
	Prefetch(offset, length int64)
	LoadChunk(offset int64)
	// Evict drops the clean pages of a part.
	Evict(offset, length int64)
}

// supports returns an optional interface of a file, or of the one that Faults wraps. A Device has its own page
// cache.
func supports[T any](f File) (T, bool) {
	if m, ok := modelled(f); ok {
		if c, ok := File(m).(T); ok {
			return c, true
		}
	}
	if x, ok := f.(*faultyFile); ok {
		f = x.File
	}
	c, ok := f.(T)
	return c, ok
}

// Resident reports whether a part of a file is in the page cache or on its way there. It returns true if the system cannot
// tell.
func Resident(f File, offset, length int64) bool {
	c, ok := supports[PageCache](f)
	return ok && c.Resident(offset, length)
}

// Prefetch begins to read a part of a file into the page cache, and does not wait for it.
func Prefetch(f File, offset, length int64) {
	if c, ok := supports[PageCache](f); ok {
		c.Prefetch(offset, length)
	}
}

// LoadChunk reads the chunk at a multiple of ChunkSize into the page cache, and may wait for it. The chunk must get no
// more direct writes: one that cannot invalidate the cached pages fails the next sync.
func LoadChunk(f File, offset int64) {
	if c, ok := supports[PageCache](f); ok {
		c.LoadChunk(offset)
	}
}

// readRange reads one range. After an I/O error it evicts the surrounding chunks and retries: one bad sector makes all of a
// cached chunk unreadable.
func readRange(f File, r Range) (int, error) {
	n, err := f.ReadAt(r.Into, r.Offset)
	if c, ok := f.(PageCache); ok && errors.Is(err, syscall.EIO) {
		c.Evict(Chunks(r.Offset, int64(len(r.Into))))
		return f.ReadAt(r.Into, r.Offset)
	}
	return n, err
}

func (o *osFile) Evict(offset, length int64)         { dontNeed(o.f, offset, length) }
func (o *osFile) Resident(offset, length int64) bool { return resident(o.f, offset, length) }
func (o *osFile) Prefetch(offset, length int64)      { willNeed(o.f, offset, length) }
func (o *osFile) LoadChunk(offset int64)             { loadChunk(o.f, offset) }
