//go:build linux && !portable

package vfs

import (
	"sync/atomic"

	"golang.org/x/sys/unix"
)

// slabs numbers the slabs of the process, since a socket may hold pages of one whose address is in use again.
var slabs atomic.Uint64

// NewSlab is a SlabAllocator for memory outside the Go heap, in huge pages if the system has them.
func NewSlab(size int, freed func()) (*Mapping, error) {
	raw, err := unix.Mmap(-1, 0, size+hugePage, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
	if err != nil {
		return nil, err
	}
	data := alignedPart(raw, hugePage)
	adviseHugePages(data)
	return register(raw, data, FileID{inode: slabs.Add(1)}, 0, prefault, freed), nil
}

// prefault takes the page faults in a system call. In Go code they would delay a garbage collection's pause, by
// milliseconds each on a virtual machine.
func prefault(chunk []byte) error {
	_ = unix.Madvise(chunk, unix.MADV_POPULATE_WRITE) // before Linux 5.14, the writes fault instead
	return nil
}
