package vfs

import (
	"errors"
	"fmt"
	"sync"

	"golang.org/x/sys/unix"
)

// Range is a part of a file, and the memory that it is read into.
type Range struct {
	Offset int64
	Into   []byte
}

// maxGap is how many bytes between two ranges are read and thrown away, to save a system call.
const maxGap = 4 << 10

var gaps = sync.Pool{New: func() any { return new([maxGap]byte) }}

// ReadRanges reads parts of a file, which are in ascending order. It returns how many of them it has read
// completely, and the error of the next one.
func ReadRanges(f File, ranges []Range) (int, error) {
	if m, ok := modelled(f); ok {
		m.chargeRanges(ranges)
	}
	o := underlying(f)
	parts := make([][]byte, 0, 32)
	gap := gaps.Get().(*[maxGap]byte)
	defer gaps.Put(gap)
	for i := 0; i < len(ranges); {
		first := ranges[i]
		n, end := 1, first.Offset+int64(len(first.Into))
		for parts = append(parts[:0], first.Into); o != nil && i+n < len(ranges) && len(parts) < maxIOV-1; n++ {
			next := ranges[i+n]
			if next.Offset < end || next.Offset > end+maxGap {
				break
			}
			parts, end = append(parts, gap[:next.Offset-end], next.Into), next.Offset+int64(len(next.Into))
		}
		if n > 1 && readParts(o.f, parts, first.Offset) == end-first.Offset {
			i += n
			continue
		}
		for ; n > 0; n, i = n-1, i+1 {
			if got, err := readRange(f, ranges[i]); got < len(ranges[i].Into) {
				return i, err
			}
		}
	}
	return len(ranges), nil
}

// Reserve is Allocate without writing zeros, where the file system can reserve space in another way. Writes below
// size then meet no ENOSPC either, but the first sync of each block also has to record that it is in use.
func Reserve(f File, size int64) error {
	if err := ReserveOnly(f, size); !errors.Is(err, errors.ErrUnsupported) {
		return err
	}
	return f.Allocate(size)
}

// Reserver is implemented by files outside this package that support ReserveOnly.
type Reserver interface{ Reserve(size int64) error }

// ReserveOnly is Reserve, but fails with errors.ErrUnsupported instead of writing zeros. It keeps and syncs the file's content.
func ReserveOnly(f File, size int64) error {
	if x, ok := f.(*faultyFile); ok {
		if fault := x.fs.hit(OpAllocate, x.name); fault.Err != nil {
			return fault.Err
		}
		written, _ := x.Size() // only for the model of a device
		x.state.reserved = &reservation{}
		x.state.reserved.written.Store(written)
		f = x.File
	}
	if r, ok := f.(Reserver); ok {
		return r.Reserve(size)
	}
	o, ok := f.(*osFile)
	if !ok {
		return errors.ErrUnsupported
	}
	err := error(unix.EINTR)
	for errors.Is(err, unix.EINTR) {
		err = preallocate(o.f, size)
	}
	if err != nil {
		return fmt.Errorf("allocating %d bytes for %s: %w", size, o.f.Name(), noRoom(err))
	}
	return o.f.Sync()
}

// extent is a contiguous part of a file on its device.
type extent struct {
	physical  int64 // where it begins
	unwritten bool
}

// Unwritten reports whether a byte of a file is only allocated, as Reserve leaves it. It returns false if unknown.
func Unwritten(f File, offset int64) bool {
	o := underlying(f)
	return o != nil && extentAt(o.f, offset).unwritten
}

// DeviceOffset returns where a file begins on its device, in whole pages, or 0 if that is not known.
func DeviceOffset(f File) int64 {
	if o := underlying(f); o != nil {
		return extentAt(o.f, 0).physical &^ (pageSize - 1)
	}
	return 0
}

// underlying returns the osFile behind a plain or direct-I/O file, or nil for any other File.
func underlying(f File) *osFile {
	switch f := f.(type) {
	case *osFile:
		return f
	case *directFile:
		return f.osFile
	}
	return nil
}
