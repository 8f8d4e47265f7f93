package process

import (
	"io/fs"
	"os"
	"path"
	"strconv"
	"strings"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// cgroupLimit returns how much memory the process can use before it is killed or throttled, or 0 without a limit.
func cgroupLimit() int64 { return withMemoryHigh(limitFrom(memlimit.FromCgroup), os.DirFS("/")) }

// withMemoryHigh lowers a limit to the least memory.high of the process's cgroup and its ancestors.
func withMemoryHigh(limit int64, root fs.FS) int64 {
	groups, _ := fs.ReadFile(root, "proc/self/cgroup")
	_, group, found := strings.Cut("\n"+string(groups), "\n0::")
	group, _, _ = strings.Cut(group, "\n")
	for dir := path.Clean("/" + group); found; dir, found = path.Dir(dir), dir != "/" {
		text, _ := fs.ReadFile(root, path.Join("sys/fs/cgroup", dir, "memory.high"))
		high, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
		if err == nil && high > 0 && (limit == 0 || high < limit) {
			limit = high
		}
	}
	return limit
}
