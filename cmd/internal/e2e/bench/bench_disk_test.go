//go:build e2e

package bench

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
	"chronik/wal"
)

// benchReserve is the free space that a benchmark leaves on the disk.
const benchReserve = 4e9

func freeSpace(dir string) (int64, error) {
	var s syscall.Statfs_t
	err := syscall.Statfs(dir, &s)
	return int64(s.Bavail) * int64(s.Bsize), err
}

// watchSpace returns an error as soon as less than reserve bytes are free, and nil when the context ends.
func watchSpace(ctx context.Context, dir string, reserve int64) error {
	for tick := time.Tick(200 * time.Millisecond); ; {
		free, err := freeSpace(dir)
		if err != nil {
			return err
		}
		if free < reserve {
			return fmt.Errorf("only %.1f GB are free in %s; free some space, or set TMPDIR to a larger disk",
				float64(free)/1e9, dir)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick:
		}
	}
}

// settleDisk waits until the disk has written and discarded what the last turn left. If something else keeps it
// busy, the run goes on with a warning.
func settleDisk(t testing.TB, dir string) {
	const interval, limit = 250 * time.Millisecond, 15 * time.Second
	syscall.Sync()
	before, known := diskUsage(dir)
	for began, tick := time.Now(), time.Tick(interval); known; {
		<-tick
		now, _ := diskUsage(dir)
		if now.busy-before.busy < interval/20 {
			return
		}
		if before = now; time.Since(began) > limit {
			t.Logf("the disk is still busy after %v; the next figures may be too low", limit)
			return
		}
	}
}

// bytesWritten returns what a process has sent to block devices, directly or through the page cache.
func bytesWritten(t testing.TB, pid int) int64 {
	return e2e.ProcField(t, pid, "io", `(?m)^write_bytes: (\d+)`)
}

// awaitNoWrites waits for a period in which a process writes next to nothing. An idle Kafka still logs heartbeats.
func awaitNoWrites(t testing.TB, pid int, period time.Duration) {
	t.Helper()
	written, since := bytesWritten(t, pid), time.Now()
	e2e.Eventually(t, 5*time.Minute, "an idle broker", func() error {
		if now := bytesWritten(t, pid); now-written > 256<<10 {
			written, since = now, time.Now()
		}
		if time.Since(since) < period {
			return errors.New("it still writes")
		}
		return nil
	})
}

// stopAndCountWrites stops a node's process cleanly and returns bytesWritten for its whole life.
func stopAndCountWrites(t testing.TB, n *e2e.Node, pid int) int64 {
	t.Helper()
	if err := syscall.Kill(pid, syscall.SIGTERM); err != nil { // not n.Signal: the node may run under strace
		t.Fatal(err)
	}
	if code := n.WaitExit(t, 2*time.Minute); code != 0 {
		t.Fatalf("the node stopped with exit code %d", code)
	}
	return n.Cmd.ProcessState.SysUsage().(*syscall.Rusage).Oublock * 512
}

// dropCaches removes the files below some directories from the page cache.
func dropCaches(t testing.TB, dirs []string) {
	t.Helper()
	syscall.Sync() // dirty pages would stay
	for _, dir := range dirs {
		if err := dropCleanPages(dir); err != nil {
			t.Fatal(err)
		}
	}
}

// awaitUnmapped waits until a node has no mapping of a kept file, since mapped pages cannot be dropped.
func awaitUnmapped(t testing.TB, pid int) {
	t.Helper()
	e2e.Eventually(t, time.Minute, "the node unmaps its files", func() error {
		maps, err := os.ReadFile(fmt.Sprintf("/proc/%d/maps", pid))
		for line := range strings.Lines(string(maps)) {
			if name := strings.TrimSpace(line); wal.IsKept(name) || filepath.Ext(name) == ".log" {
				return errors.New(line)
			}
		}
		return err
	})
}

func dropCleanPages(dir string) error {
	return filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			err = dropCache(path)
		}
		if errors.Is(err, os.ErrNotExist) { // the broker is running
			return nil
		}
		return err
	})
}

func TestWatchSpace(t *testing.T) {
	suite.Require(t, suite.Quick)
	t.Parallel()
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if err := watchSpace(ended, t.TempDir(), 1); err != nil {
		t.Errorf("with enough space: %v", err)
	}
	if err := watchSpace(ended, t.TempDir(), 1<<62); err == nil {
		t.Error("no error, though less than the reserve is free")
	}
}
