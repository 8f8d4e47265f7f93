package process

import (
	"io/fs"
	"math"
	"os"
	"path"
	"strconv"
	"strings"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// reservedAhead is how much address space the Go runtime may take beyond what it uses.
const reservedAhead = 64 << 20

// AvailableMemory returns how many more bytes the process can use, by the machine, its cgroup and its resource limits.
func AvailableMemory() int64 {
	return availableMemory(limitFrom(memlimit.FromSystem), limitFrom(memlimit.FromCgroup), os.DirFS("/"))
}

// availableMemory implements AvailableMemory. A machine or cgroup limit of 0 means unlimited.
func availableMemory(machine, cgroup int64, root fs.FS) int64 {
	room := int64(math.MaxInt64)
	bound := func(limit, used int64) {
		if limit > 0 {
			room = min(room, max(0, limit-used))
		}
	}
	const limits, status = "proc/self/limits", "proc/self/status"
	bound(machine, 0)
	bound(cgroup, cgroupUsage(root))
	bound(numberAfter(root, limits, "Max address space"), numberAfter(root, status, "VmSize:")<<10+reservedAhead)
	bound(numberAfter(root, limits, "Max data size"), numberAfter(root, status, "VmData:")<<10)
	return room
}

// cgroupUsage returns the memory that cannot be reclaimed in the process's cgroup, which may also hold a node.
func cgroupUsage(root fs.FS) int64 {
	groups, _ := fs.ReadFile(root, "proc/self/cgroup")
	mount, key := "sys/fs/cgroup/memory", "total_rss "
	_, group, v1 := strings.Cut(string(groups), ":memory:")
	if !v1 {
		mount, key = "sys/fs/cgroup", "anon "
		_, group, _ = strings.Cut("\n"+string(groups), "\n0::")
	}
	group, _, _ = strings.Cut(group, "\n")
	if used := numberAfter(root, path.Join(mount, group, "memory.stat"), key); used > 0 {
		return used
	}
	return numberAfter(root, path.Join(mount, "memory.stat"), key) // a container sees its own group there
}

// numberAfter returns the number that follows a prefix in a line of a file, or 0.
func numberAfter(root fs.FS, name, prefix string) int64 {
	text, _ := fs.ReadFile(root, name)
	_, rest, _ := strings.Cut("\n"+string(text), "\n"+prefix)
	fields := strings.Fields(rest)
	if len(fields) == 0 {
		return 0
	}
	n, _ := strconv.ParseInt(fields[0], 10, 64) // "unlimited" is 0
	return n
}
