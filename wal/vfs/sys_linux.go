//go:build linux && !portable

package vfs

import (
	"errors"
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

// errorsPerOpenFile says that a failed write-back is reported to each open file description, not once for the file.
const errorsPerOpenFile = true

func datasync(f *os.File) error { return unix.Fdatasync(int(f.Fd())) }

// writeSome writes a prefix of the parts, and returns its length.
func writeSome(f *os.File, parts [][]byte, off int64) (int, error) {
	return unix.Pwritev(int(f.Fd()), parts, off)
}

// CanReserve says whether Reserve may avoid writing zeros on this system.
const CanReserve = true

func preallocate(f *os.File, size int64) error { return unix.Fallocate(int(f.Fd()), 0, 0, size) }

func adviseHugePages(b []byte) { _ = unix.Madvise(b, unix.MADV_HUGEPAGE) }

// directBlock returns the alignment that direct writes to a file need, or 0 if they are not possible.
func directBlock(f *os.File) int64 {
	var st unix.Statx_t
	err := unix.Statx(int(f.Fd()), "", unix.AT_EMPTY_PATH, unix.STATX_DIOALIGN, &st)
	if err != nil || st.Mask&unix.STATX_DIOALIGN == 0 || st.Dio_mem_align > pageSize {
		return 0
	}
	return int64(st.Dio_offset_align)
}

func openDirect(name string) (*os.File, error) { return os.OpenFile(name, os.O_RDWR|unix.O_DIRECT, 0) }

// mappedExtent is struct fiemap_extent of linux/fiemap.h.
type mappedExtent struct {
	logical, physical, length int64
	_                         [16]byte
	flags                     uint32
	_                         [12]byte
}

const (
	extentUnwritten, extentShared = 0x800, 0x2000 // flags of a mappedExtent
	extentsAtOnce                 = 32
)

// mapExtents returns the first extents in a part of a file, or none if they are unknown.
func mapExtents(f *os.File, offset, length int64) []mappedExtent {
	const fiemap = 0xC020660B // FS_IOC_FIEMAP
	m := struct {
		start, length                  int64
		flags, mapped, count, reserved uint32
		extents                        [extentsAtOnce]mappedExtent
	}{start: offset, length: length, count: extentsAtOnce}
	if _, _, errno := unix.Syscall(unix.SYS_IOCTL, f.Fd(), fiemap, uintptr(unsafe.Pointer(&m))); errno != 0 {
		return nil
	}
	return m.extents[:m.mapped]
}

// extentAt returns the extent that has a byte of a file, or the zero value.
func extentAt(f *os.File, offset int64) extent {
	found := mapExtents(f, offset, 1)
	if len(found) == 0 || found[0].logical > offset {
		return extent{}
	}
	return extent{found[0].physical, found[0].flags&extentUnwritten != 0}
}

// readParts fills the parts from a position of a file, and returns how many bytes it got.
func readParts(f *os.File, parts [][]byte, off int64) int64 {
	n, _ := unix.Preadv(int(f.Fd()), parts, off)
	return int64(n)
}

// resident implements Resident with cachestat (Linux 6.5). Without cachestat, it tries to read one byte, which also requests
// that page.
func resident(f *os.File, off, n int64) bool {
	if pages, err := cachedPages(f, off, n); err == nil {
		page := int64(os.Getpagesize())
		return pages > (off+n-1)/page-off/page
	}
	var b [1]byte
	_, err := unix.Preadv2(int(f.Fd()), [][]byte{b[:]}, off+n/2, unix.RWF_NOWAIT)
	return !errors.Is(err, unix.EAGAIN)
}

// loadChunk faults a mapping in, since willNeed fills the cache with single pages, at several times the CPU cost. The
// mapping is never accessed, so an error cannot raise SIGBUS.
func loadChunk(f *os.File, off int64) {
	if m, err := unix.Mmap(int(f.Fd()), off, ChunkSize, unix.PROT_READ, unix.MAP_SHARED); err == nil {
		populate := func(advice int, pages []byte) bool {
			return unix.Madvise(m, advice) == nil && unix.Madvise(pages, unix.MADV_POPULATE_READ) == nil
		}
		// From Linux 5.18, the first fault reads the whole chunk, and without MADV_RANDOM also the next. Before, it reads a page.
		began := unix.Madvise(m, unix.MADV_HUGEPAGE) == nil && populate(unix.MADV_RANDOM, m[:1])
		loaded := began && (resident(f, off, ChunkSize) || populate(unix.MADV_NORMAL, m))
		_ = unix.Munmap(m)
		if loaded {
			return
		}
	}
	willNeed(f, off, ChunkSize)
}

func willNeed(f *os.File, off, n int64) { _ = unix.Fadvise(int(f.Fd()), off, n, unix.FADV_WILLNEED) }

func dontNeed(f *os.File, off, n int64) { _ = unix.Fadvise(int(f.Fd()), off, n, unix.FADV_DONTNEED) }

func punchHole(f *os.File, off, n int64) error {
	return unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, off, n)
}
