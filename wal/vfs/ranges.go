package vfs

import (
	"errors"
	"fmt"

	"golang.org/x/sys/unix"
)

// Range is a part of a file, and the memory that it is read into.
type Range struct {
	Offset int64
	Into   []byte
}

// ReadRanges reads parts of a file, which are in ascending order. It returns how many of them it has read
// completely, and the error of the next one.
func ReadRanges(f File, ranges []Range) (int, error) {
	for i, r := range ranges {
		if n, err := f.ReadAt(r.Into, r.Offset); n < len(r.Into) {
			return i, err
		}
	}
	return len(ranges), nil
}

// Reserve is Allocate without writing zeros, where the file system can reserve space in another way. Writes below
// size then meet no ENOSPC either, but the first sync of each block also has to record that it is in use.
func Reserve(f File, size int64) error {
	if x, ok := f.(*faultyFile); ok {
		if fault := x.fs.hit(OpAllocate, x.name); fault.Err != nil {
			return fault.Err
		}
		f = x.File
	}
	o, ok := f.(*osFile)
	if !ok {
		return f.Allocate(size)
	}
	err := error(unix.EINTR)
	for errors.Is(err, unix.EINTR) {
		err = preallocate(o.f, size)
	}
	switch {
	case errors.Is(err, unix.EOPNOTSUPP):
		return o.Allocate(size)
	case err != nil:
		return fmt.Errorf("allocating %d bytes for %s: %w", size, o.f.Name(), noRoom(err))
	}
	return o.f.Sync()
}

// DeviceOffset returns where a file begins on its device, in whole pages, or 0 if that is not known.
func DeviceOffset(f File) int64 {
	if o := underlying(f); o != nil {
		return firstExtent(o.f) &^ (pageSize - 1)
	}
	return 0
}

// underlying returns the file of the real disk that f is or writes to directly, or nil.
func underlying(f File) *osFile {
	switch f := f.(type) {
	case *osFile:
		return f
	case *directFile:
		return f.osFile
	}
	return nil
}
