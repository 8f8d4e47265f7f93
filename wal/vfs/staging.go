package vfs

import (
	"sync"
	"sync/atomic"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	// stagingSize is the largest size of one direct write, in bytes.
	stagingSize = 2 << 20
	pageSize    = 4 << 10
	hugePage    = 2 << 20
)

// staging is a buffer of stagingSize bytes that begins on a page. Each direct write under way has one.
type staging struct {
	buf   []byte
	taken atomic.Bool
	spare bool // from spares
}

// contiguous returns the buffers that are used first, enough for the log's rounds and the segments. They lie in
// huge pages if the system has them, and a write is then one piece of memory for the kernel to pin and for the
// device to fetch, not one for every 4 KiB: on a virtual disk, batches of 16 KB were 15 to 35 % faster. They are
// kept, since the system may take milliseconds to find a huge page.
var contiguous = sync.OnceValue(func() []staging {
	all := make([]staging, 3+maxWriters)
	raw, err := unix.Mmap(-1, 0, len(all)*stagingSize+hugePage, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
	if err != nil {
		return nil
	}
	raw = alignedPart(raw, hugePage)
	adviseHugePages(raw)
	for i := range all {
		all[i].buf = raw[i*stagingSize:][:stagingSize]
	}
	return all
})

var spares = sync.Pool{New: func() any {
	return &staging{buf: alignedPart(make([]byte, stagingSize+pageSize), pageSize), spare: true}
}}

// alignedPart returns the part of b that begins at a multiple of to, a power of two, and is that much shorter.
func alignedPart(b []byte, to int) []byte {
	return b[-int(uintptr(unsafe.Pointer(&b[0])))&(to-1):][:len(b)-to]
}

// takeStaging returns a buffer with any content, which nobody else has until it is released.
func takeStaging() *staging {
	all := contiguous()
	for i := range all {
		if all[i].taken.CompareAndSwap(false, true) {
			return &all[i]
		}
	}
	return spares.Get().(*staging)
}

func (s *staging) release() {
	if s.spare {
		spares.Put(s)
	} else {
		s.taken.Store(false)
	}
}
