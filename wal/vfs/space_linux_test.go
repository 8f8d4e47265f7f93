package vfs

import (
	"testing"

	"golang.org/x/sys/unix"
)

func TestSpaceOf(t *testing.T) {
	for name, x := range map[string]struct {
		st   unix.Statfs_t
		want space
	}{
		"large transfers": {unix.Statfs_t{Bsize: 1 << 20, Frsize: 4096, Bavail: 2, Blocks: 4}, space{free: 8192, total: 16384}},
		"no fragments":    {unix.Statfs_t{Bsize: 512, Bavail: 2, Blocks: 4}, space{free: 1024, total: 2048}},
		"ext4":            {unix.Statfs_t{Type: unix.EXT4_SUPER_MAGIC}, space{}},
		"tmpfs":           {unix.Statfs_t{Type: unix.TMPFS_MAGIC}, space{inMemory: true}},
		"btrfs":           {unix.Statfs_t{Type: unix.BTRFS_SUPER_MAGIC}, space{copyOnWrite: true}},
		"ZFS":             {unix.Statfs_t{Type: 0x2fc12fc1}, space{copyOnWrite: true}},
	} {
		if got := spaceOf(&x.st); got != x.want {
			t.Errorf("%s: got %+v, want %+v", name, got, x.want)
		}
	}
}
