//go:build e2e

package replication

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"sync"
	"testing"
	"time"

	"chronik/cmd/internal/e2e"
)

// limitMemory makes a node start with some memory from now on: in a cgroup below that of the test or, where that is not
// allowed, with node.memory.bytes. It reports whether the kernel enforces the limit.
func limitMemory(t *testing.T, n *e2e.Node, bytes int64) (enforced bool) {
	t.Helper()
	group, err := newMemoryCgroup(t, bytes)
	if err != nil {
		t.Logf("node %d runs without a cgroup: %v", n.ID, err)
		n.Before = []string{"env", fmt.Sprint("KAFKA_NODE_MEMORY_BYTES=", bytes)}
		return false
	}
	n.Before = []string{"sh", "-c", `echo $$ > "$0/cgroup.procs" && exec "$@"`, group}
	return true
}

func newMemoryCgroup(t *testing.T, bytes int64) (string, error) {
	groups := e2e.ReadText(t, "/proc/self/cgroup")
	mount, file := "/sys/fs/cgroup/memory", "memory.limit_in_bytes"
	own := regexp.MustCompile(`:memory:(.*)`).FindStringSubmatch(groups)
	if own == nil {
		mount, file = "/sys/fs/cgroup", "memory.max"
		own = regexp.MustCompile(`(?m)^0::(.*)`).FindStringSubmatch(groups)
	}
	if own == nil {
		return "", os.ErrNotExist
	}
	group, err := os.MkdirTemp(filepath.Join(mount, own[1]), "chronik-test-")
	if err != nil {
		return "", err
	}
	t.Cleanup(func() {
		if err := os.Remove(group); err != nil {
			t.Error(err)
		}
	})
	return group, os.WriteFile(filepath.Join(group, file), fmt.Append(nil, bytes), 0)
}

var rssAnon = regexp.MustCompile(`RssAnon:\s+(\d+) kB`)

// launchWatched starts a node, and fails the test if its anonymous memory reaches 90 % of some bytes.
func launchWatched(t *testing.T, n *e2e.Node, bytes int64) {
	t.Helper()
	n.Launch(t)
	p := n.Process
	var peak int64
	var sampling sync.WaitGroup
	sampling.Go(func() {
		for ticks := time.Tick(20 * time.Millisecond); t.Context().Err() == nil; <-ticks {
			status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.Cmd.Process.Pid))
			if len(status) == 0 { // it has ended
				return
			}
			if m := rssAnon.FindSubmatch(status); m != nil {
				kB, _ := strconv.ParseInt(string(m[1]), 10, 64)
				peak = max(peak, kB<<10)
			}
		}
	})
	t.Cleanup(func() {
		sampling.Wait()
		t.Logf("node %d: peak of %d MiB, %d %%", n.ID, peak>>20, 100*peak/bytes)
		if peak >= bytes/10*9 {
			t.Errorf("node %d came too close to its limit", n.ID)
		}
	})
}
