package vfs

import (
	"errors"
	"math"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// DescriptorLimit returns how many file descriptors the process may have, and how many of them clients must leave
// for files and peers.
func DescriptorLimit() (limit, spare int) {
	const least, most = 192, 1536
	var l unix.Rlimit
	limit = math.MaxInt32
	if unix.Getrlimit(unix.RLIMIT_NOFILE, &l) == nil {
		limit = int(min(uint64(l.Cur), math.MaxInt32))
	}
	return limit, min(max(limit/4, min(limit/2, least)), most)
}

// fixedDescriptors is the number of spare descriptors reserved for the log, directory syncs, readers, peers and the HTTP
// port.
const fixedDescriptors = 128

// limited is implemented by file systems whose open files take descriptors.
type limited interface{ spareDescriptors() int }

func (OS) spareDescriptors() int {
	_, spare := DescriptorLimit()
	return spare
}

// SegmentDescriptors returns how many descriptors the segments that are appended to may use together.
func SegmentDescriptors(fsys FS) int {
	if l, ok := unwrap(fsys).(limited); ok {
		return max(l.spareDescriptors()-fixedDescriptors, 0)
	}
	return math.MaxInt32
}

// A lack of descriptors says nothing about the disk, and ends when somebody closes one.
const (
	descriptorBackoff = 10 * time.Millisecond
	descriptorTimeout = time.Minute
)

// awaitDescriptor repeats open while the process or the system has no descriptor left.
func awaitDescriptor[T any](open func() (T, error)) (T, error) {
	for waited := time.Duration(0); ; waited += descriptorBackoff {
		x, err := open()
		if (!errors.Is(err, unix.EMFILE) && !errors.Is(err, unix.ENFILE)) || waited >= descriptorTimeout {
			return x, err
		}
		time.Sleep(descriptorBackoff)
	}
}

// openFile opens a file, waiting for a free descriptor if necessary. It avoids os.OpenFile, which spends five more system
// calls on finding out that a file cannot be polled. Every read of a segment opens several files.
func openFile(name string, flag int, perm uint32) (*os.File, error) {
	return awaitDescriptor(func() (*os.File, error) {
		for {
			fd, err := unix.Open(name, flag|unix.O_CLOEXEC, perm)
			if err == nil {
				return os.NewFile(uintptr(fd), name), nil
			}
			if !errors.Is(err, unix.EINTR) {
				return nil, &os.PathError{Op: "open", Path: name, Err: err}
			}
		}
	})
}
