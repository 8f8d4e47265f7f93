package vfs

import "golang.org/x/sys/unix"

// zfsMagic is missing from package unix, since ZFS is no part of the kernel.
const zfsMagic = 0x2fc12fc1

// spaceOf counts in fragments. Bsize is only the preferred size of a transfer, which is 256 times larger on the shared
// folders of Docker Desktop.
func spaceOf(st *unix.Statfs_t) space {
	unit, kind := int64(st.Frsize), uint32(st.Type)
	if unit == 0 {
		unit = int64(st.Bsize)
	}
	return space{
		free:        int64(st.Bavail) * unit,
		total:       int64(st.Blocks) * unit,
		copyOnWrite: kind == unix.BTRFS_SUPER_MAGIC || kind == unix.BCACHEFS_SUPER_MAGIC || kind == zfsMagic,
		inMemory:    kind == unix.TMPFS_MAGIC,
	}
}
