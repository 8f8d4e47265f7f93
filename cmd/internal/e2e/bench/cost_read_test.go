//go:build e2e

package bench

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
	"chronik/wal"
	"chronik/wal/vfs"
)

// TestReadCost checks by counting that cached old data reaches consumers without being read into the node.
func TestReadCost(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	requireMappings(t)
	bench := e2e.BenchBinary(t)
	n := e2e.StandaloneIn(t, filepath.Join(t.TempDir(), "data"), "--config",
		e2e.ConfigFile(t, "node.memory.bytes=17179869184", noFetchCache, noDefragmentation))
	n.Restart(t)
	n.Damaged = true // verifying the directory would take longer than the test
	pid := n.Cmd.Process.Pid
	produce := func(topic string, args ...string) {
		_, err := e2e.RunBench(t, bench, "produce", n.Addr, nil, append(args, "--topic", topic)...)
		if err != nil {
			t.Fatal(err)
		}
	}
	produce("newer", "--partitions", "4", "--batch", "65536", "--bytes", "70000000") // until the feature level is raised
	produce("old", "--partitions", "4", "--batch", "65536", "--bytes", "130000000")
	// Batches are copied while their file is in the log's ring, or their chunk is only partly cached. Both depend on timing,
	// so each round retires more files and caches them whole. In the end, the node reads only indexes and requests.
	for range 8 {
		produce("newer", "--batch", "65536", "--bytes", "130000000")
		cacheKeptFiles(t, n.Dir)
		const read = `(?m)^rchar: (\d+)`
		before := e2e.ProcField(t, pid, "io", read)
		var consumed e2e.Figures
		mapped := peakMapped(t, pid, func() (err error) {
			consumed, err = e2e.RunBench(t, bench, "consume", n.Addr, nil, "--once", "--topic", "old")
			return err
		})
		sent := consumed.TotalBytes
		copied := e2e.ProcField(t, pid, "io", read) - before
		t.Logf("sent %d bytes, read %d; %d of files were resident", sent, copied, mapped)
		if copied < sent/100 && mapped > sent/2 {
			return
		}
	}
	t.Error("the batches were copied")
}

// TestReplayCost checks the same of an uncached replay from the segments' own files, which hold small batches at once.
func TestReplayCost(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	requireMappings(t)
	bench := e2e.BenchBinary(t)
	n := e2e.StandaloneIn(t, filepath.Join(t.TempDir(), "data"), "--config", e2e.ConfigFile(t, noFetchCache))
	n.Restart(t)
	n.Damaged = true
	_, err := e2e.RunBench(t, bench, "produce", n.Addr, nil, "--partitions", "1", "--batch", "4096", "--bytes", "100000000")
	if err != nil {
		t.Fatal(err)
	}
	pid := n.Cmd.Process.Pid
	// Until the commits are a while ago, a replay spares the disk, and loads no chunks.
	e2e.Eventually(t, time.Minute, "a replay without copies", func() error {
		awaitUnmapped(t, pid)
		if err := dropCleanPages(n.Dir); err != nil {
			return err
		}
		const read = `(?m)^rchar: (\d+)`
		before := e2e.ProcField(t, pid, "io", read)
		consumed, err := e2e.RunBench(t, bench, "consume", n.Addr, nil, "--once")
		if copied := e2e.ProcField(t, pid, "io", read) - before; err == nil && copied > consumed.TotalBytes/4 {
			return fmt.Errorf("%d of %d bytes were read into the node", copied, consumed.TotalBytes)
		}
		return err
	})
}

// cacheKeptFiles reads the kept files of a data directory into the page cache.
func cacheKeptFiles(t *testing.T, dir string) {
	err := filepath.WalkDir(dir, func(name string, _ fs.DirEntry, err error) error {
		if err == nil && wal.IsKept(name) {
			_, err = os.ReadFile(name)
		}
		if errors.Is(err, fs.ErrNotExist) { // the node is running
			return nil
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

// peakMapped returns the most bytes of files that were resident in a process while work ran. A sample at the end could
// miss them, since a node drops idle mappings.
func peakMapped(t *testing.T, pid int, work func() error) (peak int64) {
	done := make(chan error, 1)
	go func() { done <- work() }()
	for tick := time.Tick(10 * time.Millisecond); ; {
		select {
		case <-tick:
			peak = max(peak, e2e.ProcField(t, pid, "status", `RssFile:\s+(\d+) kB`)<<10)
		case err := <-done:
			if err != nil {
				t.Fatal(err)
			}
			return peak
		}
	}
}

func requireMappings(t *testing.T) {
	f, err := vfs.OS{}.Create(filepath.Join(t.TempDir(), "probe"))
	if err == nil {
		defer func() { _ = f.Close() }()
		_, err = f.WriteAt([]byte{1}, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	m, err := vfs.Map(f, func() {})
	if err == nil {
		defer m.Release()
	}
	if err != nil || !vfs.Mappable(f, 0, 1) {
		t.Skip("files are not mapped on this system")
	}
}
