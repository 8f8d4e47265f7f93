//go:build linux && !portable

package vfs

import (
	"os"

	"golang.org/x/sys/unix"
)

// errorsPerOpenFile says that a failed write-back is reported to each open file description, not once for the file.
const errorsPerOpenFile = true

func datasync(f *os.File) error { return unix.Fdatasync(int(f.Fd())) }

// writeSome writes a prefix of the parts, and returns its length.
func writeSome(f *os.File, parts [][]byte, off int64) (int, error) {
	return unix.Pwritev(int(f.Fd()), parts, off)
}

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
