package vfs

import (
	"errors"
	"fmt"
	"math"
	"runtime/debug"
	"sync/atomic"
)

// Mapping is a read-only view of a file or of some of its chunks, whose pages a socket can send without a copy. Any access may fault, if
// the system has dropped a page and cannot read it again, so it belongs inside Guard. It is safe for concurrent use.
type Mapping struct {
	data      []byte
	base      int64         // the offset of data in the file
	populated []atomic.Bool // by chunk
	populate  func(part []byte) error
	unmap     func()
	refs      atomic.Int32
}

// SlabAllocator returns a writable Mapping that belongs to no file, and calls freed as Map calls unmapped. Populate never
// fails on it. Bytes that a socket has been given must never be written again.
type SlabAllocator func(size int, freed func()) (*Mapping, error)

// FileID is equal for all mappings of a file that is not written meanwhile.
type FileID struct {
	device, inode uint64
	modified      int64 // the inode number of a deleted file is used again
}

// Mapper is implemented by files that can be memory-mapped, and can tell when their pages are no longer referenced.
type Mapper interface {
	// Map implements MapChunks.
	Map(offset, length int64, unmapped func()) (*Mapping, error)
	// Cached is Resident, but false if the system cannot tell. The part may reach beyond the end of the file.
	Cached(offset, length int64) bool
	InUse() bool
}

// NewMapping returns a Mapping of data with one reference, for a file's Map method. populate prepares pages for
// reading, and unmap runs when the last reference is released.
func NewMapping(data []byte, base int64, populate func([]byte) error, unmap func()) *Mapping {
	chunks := (len(data) + ChunkSize - 1) / ChunkSize
	m := &Mapping{data: data, base: base, populated: make([]atomic.Bool, chunks), populate: populate, unmap: unmap}
	m.refs.Store(1)
	return m
}

// Map maps a file, which may then be closed. The caller has one reference. unmapped is called, on any goroutine, when the
// last one was released, or the Mapping was garbage collected.
func Map(f File, unmapped func()) (*Mapping, error) { return MapChunks(f, 0, math.MaxInt64, unmapped) }

// MapChunks is Map for a result of Chunks, as far as the file reaches.
func MapChunks(f File, offset, length int64, unmapped func()) (*Mapping, error) {
	if m, ok := supports[Mapper](f); ok {
		return m.Map(offset, length, unmapped)
	}
	return nil, errors.ErrUnsupported
}

// Mappable reports whether the page cache has all of the chunks that a part of a file touches. Only then is a mapping
// cheaper than a copy.
func Mappable(f File, offset, length int64) bool {
	if _, ok := modelled(f); ok { // page faults would bypass the Device
		return false
	}
	if x, ok := f.(*faultyFile); ok && x.fs.hit(OpRead, x.name).Err != nil {
		return false
	}
	m, ok := supports[Mapper](f)
	return ok && m.Cached(Chunks(offset, length))
}

// InUse reports whether a mapping or a socket, even one of an earlier process, may still reference pages of a file. If so,
// overwriting or truncating it would change what is sent; deleting it would not. It drops the file from the page cache.
func InUse(f File) bool {
	m, ok := supports[Mapper](f)
	return ok && m.InUse()
}

// Covers reports whether a part of the file is within the mapping.
func (m *Mapping) Covers(offset, length int64) bool {
	return offset >= m.base && offset+length <= m.base+int64(len(m.data))
}

// Part returns a part of the file, or nil unless it is populated.
func (m *Mapping) Part(offset, length int64) []byte {
	if !m.Covers(offset, length) {
		return nil
	}
	from := offset - m.base
	end := from + length
	for i := from / ChunkSize; i*ChunkSize < end; i++ {
		if !m.populated[i].Load() {
			return nil
		}
	}
	return m.data[from:end:end]
}

// Populate prepares the chunks that a part touches, and returns it. After a bad sector or in a short file it returns nil.
func (m *Mapping) Populate(offset, length int64) []byte {
	from, size := offset-m.base, int64(len(m.data))
	for i := from / ChunkSize; i*ChunkSize < min(from+length, size); i++ {
		if !m.populated[i].Load() && m.populate(m.data[i*ChunkSize:min((i+1)*ChunkSize, size)]) == nil {
			m.populated[i].Store(true)
		}
	}
	return m.Part(offset, length)
}

// Retain adds a reference. The caller must have one.
func (m *Mapping) Retain() { m.refs.Add(1) }

// Shared reports whether there is more than one reference.
func (m *Mapping) Shared() bool { return m.refs.Load() > 1 }

// Release drops a reference. Parts must not be used without one.
func (m *Mapping) Release() {
	switch left := m.refs.Add(-1); {
	case left == 0:
		m.unmap()
	case left < 0:
		panic("BUG: a mapping was released too often")
	}
}

// ErrFault says that a page of a mapping could not be read.
var ErrFault = errors.New("cannot read a mapped file")

// Guard calls access, and returns ErrFault if it faults.
func Guard(access func()) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		p := recover()
		if fault, ok := p.(interface{ Addr() uintptr }); ok {
			err = fmt.Errorf("%w: fault at address %#x", ErrFault, fault.Addr())
		} else if p != nil {
			panic(p)
		}
	}()
	access()
	return nil
}
