package vfs

import "golang.org/x/sys/unix"

// spaceOf counts in Bsize, which on macOS is the size of a fragment.
func spaceOf(st *unix.Statfs_t) space {
	kind := unix.ByteSliceToString(st.Fstypename[:])
	return space{
		free:        int64(st.Bavail) * int64(st.Bsize),
		total:       int64(st.Blocks) * int64(st.Bsize),
		copyOnWrite: kind == "apfs" || kind == "zfs",
	}
}
