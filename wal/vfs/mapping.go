package vfs

import (
	"errors"
	"fmt"
	"runtime/debug"
	"sync/atomic"
)

// Mapping is a read-only view of a whole file, whose pages a socket can send without a copy. Any access may fault, if
// the system has dropped a page and cannot read it again, so it belongs inside Guard. It is safe for concurrent use.
type Mapping struct {
	data      []byte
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
	// MapAll maps the whole file, and calls unmapped when the mapping is removed.
	MapAll(unmapped func()) (*Mapping, error)
	// Cached is Resident, but false if the system cannot tell. The part may reach beyond the end of the file.
	Cached(offset, length int64) bool
	InUse() bool
}

// NewMapping returns a Mapping of data with one reference, for a file's MapAll method. populate prepares one chunk for
// reading, and unmap runs when the last reference is released.
func NewMapping(data []byte, populate func([]byte) error, unmap func()) *Mapping {
	m := &Mapping{data: data, populated: make([]atomic.Bool, (len(data)+ChunkSize-1)/ChunkSize), populate: populate, unmap: unmap}
	m.refs.Store(1)
	return m
}

// Map maps a file, which may then be closed. The caller has one reference. unmapped is called, on any goroutine, when the
// last one was released, or the Mapping was garbage collected.
func Map(f File, unmapped func()) (*Mapping, error) {
	if m, ok := supports[Mapper](f); ok {
		return m.MapAll(unmapped)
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
	from, to := offset&-ChunkSize, (offset+length+ChunkSize-1)&-ChunkSize
	return ok && m.Cached(from, to-from)
}

// InUse reports whether a mapping or a socket, even one of an earlier process, may still reference pages of a file. If so,
// overwriting or truncating it would change what is sent; deleting it would not. It drops the file from the page cache.
func InUse(f File) bool {
	m, ok := supports[Mapper](f)
	return ok && m.InUse()
}

// Part returns a part of the file, or nil unless it is populated.
func (m *Mapping) Part(offset, length int64) []byte {
	end := offset + length
	if end > int64(len(m.data)) {
		return nil
	}
	for i := offset / ChunkSize; i*ChunkSize < end; i++ {
		if !m.populated[i].Load() {
			return nil
		}
	}
	return m.data[offset:end:end]
}

// Populate prepares the chunks that a part touches, and returns it. After a bad sector or in a short file it returns nil.
func (m *Mapping) Populate(offset, length int64) []byte {
	size := int64(len(m.data))
	for i := offset / ChunkSize; i*ChunkSize < min(offset+length, size); i++ {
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
