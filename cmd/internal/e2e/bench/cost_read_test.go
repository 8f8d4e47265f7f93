//go:build e2e

package bench

import (
	"path/filepath"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
	"chronik/wal/vfs"
)

// TestReadCost checks by counting that cached old data reaches consumers without being read into the node.
func TestReadCost(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	requireMappings(t)
	bench := e2e.BenchBinary(t)
	n := e2e.StandaloneIn(t, filepath.Join(t.TempDir(), "data"), "--config", e2e.ConfigFile(t, "node.memory.bytes=17179869184"))
	n.Restart(t)
	n.Damaged = true // verifying the directory would take longer than the test
	pid := n.Cmd.Process.Pid
	run := func(mode, topic string, args ...string) e2e.Figures {
		f, err := e2e.RunBench(t, bench, mode, n.Addr, nil, append(args, "--topic", topic)...)
		if err != nil {
			t.Fatal(err)
		}
		return f
	}
	run("produce", "newer", "--partitions", "4", "--batch", "65536", "--bytes", "70000000") // until the feature level is raised
	run("produce", "old", "--partitions", "4", "--batch", "65536", "--bytes", "130000000")
	for range 8 {
		run("produce", "newer", "--batch", "65536", "--bytes", "130000000") // retires the log's files
		run("consume", "old", "--once")                                     // fills the page cache
		const read = `(?m)^rchar: (\d+)`
		mapped := e2e.ProcField(t, pid, "status", `RssFile:\s+(\d+) kB`) << 10
		before := e2e.ProcField(t, pid, "io", read)
		sent := run("consume", "old", "--once").TotalBytes
		copied := e2e.ProcField(t, pid, "io", read) - before
		t.Logf("sent %d bytes, read %d; %d of files are resident", sent, copied, mapped)
		// Some reads are copied, 10 to 30 % of the bytes from run to run. Without mappings, all are.
		if copied < sent/2 && mapped > sent/2 {
			return
		}
	}
	t.Error("the batches were copied")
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
