//go:build e2e

package bench

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"chronik/cmd/internal/e2e"
)

// newDiskThrottle creates a cgroup that limits writes to the disk of dir, and returns a function that moves a process
// into it. The test is skipped without the right to do that.
func newDiskThrottle(t *testing.T, dir string, bytes, requests int) (add func(pid int)) {
	device, parent := wholeDisk(t, dir), "/sys/fs/cgroup"
	limits := map[string]string{"io.max": fmt.Sprintf("wbps=%d wiops=%d", bytes, requests)}
	if v1 := regexp.MustCompile(`:blkio:(.*)`).FindStringSubmatch(e2e.ReadText(t, "/proc/self/cgroup")); v1 != nil {
		parent = filepath.Join(parent, "blkio", v1[1])
		limits = map[string]string{"blkio.throttle.write_bps_device": fmt.Sprint(bytes),
			"blkio.throttle.write_iops_device": fmt.Sprint(requests)}
	}
	group, err := os.MkdirTemp(parent, "chronik-bench-")
	if err != nil {
		t.Skipf("cannot create a cgroup; run as root: %v", err)
	}
	t.Cleanup(func() {
		if err := os.Remove(group); err != nil {
			t.Error(err)
		}
	})
	for file, limit := range limits {
		if err := os.WriteFile(filepath.Join(group, file), []byte(device+" "+limit), 0); err != nil {
			t.Skipf("cannot throttle the disk; enable the I/O controller in %s: %v", parent, err)
		}
	}
	return func(pid int) {
		if err := os.WriteFile(filepath.Join(group, "cgroup.procs"), fmt.Append(nil, pid), 0); err != nil {
			t.Fatal(err)
		}
	}
}

// wholeDisk returns MAJOR:MINOR of the disk that has dir. A partition cannot be throttled.
func wholeDisk(t *testing.T, dir string) string {
	var s unix.Stat_t
	if err := unix.Stat(dir, &s); err != nil {
		t.Fatal(err)
	}
	device := fmt.Sprintf("%d:%d", unix.Major(s.Dev), unix.Minor(s.Dev))
	if _, err := os.Stat("/sys/dev/block/" + device + "/partition"); err != nil {
		return device
	}
	return strings.TrimSpace(e2e.ReadText(t, "/sys/dev/block/"+device+"/../dev"))
}
