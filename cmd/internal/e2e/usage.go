package e2e

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
)

// Children lists the processes that a process started.
func Children(pid int) (out []int) {
	b, _ := os.ReadFile(fmt.Sprintf("/proc/%d/task/%d/children", pid, pid))
	for _, f := range strings.Fields(string(b)) {
		if n, err := strconv.Atoi(f); err == nil {
			out = append(out, n)
		}
	}
	return out
}

// LaunchTraced starts the node under strace and returns the name of the trace.
func (n *Node) LaunchTraced(t *testing.T) string {
	t.Helper()
	trace := filepath.Join(t.TempDir(), "trace")
	n.Process = Start(t, fmt.Sprintf("traced-%d", n.ID), t.TempDir(), n.Env, "strace", append([]string{"-f", "--seccomp-bpf", "-yy", "-ttt", "-T", "-s", "4096",
		"-e", "trace=pwrite64,pwritev,pwritev2,read,readv,recvfrom,recvmsg,writev,write,sendto,sendmsg,fdatasync,fsync", "-o", trace, Binary(t)}, n.Args...)...)
	t.Cleanup(func() { n.SignalTraced(syscall.SIGKILL) }) // a node outlives its strace
	return trace
}

func (n *Node) SignalTraced(s syscall.Signal) {
	for _, pid := range Children(n.Cmd.Process.Pid) {
		_ = syscall.Kill(pid, s)
	}
}

// RSS is a process's resident memory, in bytes.
func RSS(t testing.TB, pid int) int64 { return ProcField(t, pid, "status", `VmRSS:\s+(\d+) kB`) << 10 }

// FetchCacheBytes returns the part of a node's resident memory that caches recent batches. Earlier releases have none.
func FetchCacheBytes(t testing.TB, n *Node) int64 {
	t.Helper()
	const name = "chronik_fetch_cache_bytes"
	text, err := n.Get("/metrics")
	if err == nil && !strings.Contains(text, name) {
		return 0
	}
	return Metric(t, n, name)
}

func ProcField(t testing.TB, pid int, file, pattern string) int64 {
	t.Helper()
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, file))
	if err != nil {
		t.Fatal(err)
	}
	m := regexp.MustCompile(pattern).FindSubmatch(b)
	if m == nil {
		t.Fatalf("%s has no %s", file, pattern)
	}
	n, _ := strconv.ParseInt(string(m[1]), 10, 64)
	return n
}

// CPU is the time that a process has used, in clock ticks of 10 ms.
func CPU(t testing.TB, pid int) int64 {
	t.Helper()
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		t.Fatal(err)
	}
	f := strings.Fields(string(b[bytes.LastIndexByte(b, ')')+2:]))
	u, _ := strconv.ParseInt(f[11], 10, 64)
	s, _ := strconv.ParseInt(f[12], 10, 64)
	return u + s
}

// Resting waits until all partition replicas on the nodes are quiescent, and so no longer ticked.
func Resting(t *testing.T, nodes ...*Node) {
	t.Helper()
	for _, n := range nodes {
		AwaitSeries(t, n, "chronik_replicas_awake ") // a node can print its banner before it has registered its gauges
		Eventually(t, 60*time.Second, "replicas at rest", func() error {
			if awake := Metric(t, n, "chronik_replicas_awake"); awake > 0 {
				return fmt.Errorf("node %d ticks %d replicas", n.ID, awake)
			}
			return nil
		})
	}
}

// Idle measures idle nodes for a period, and returns the highest CPU use, in percent of a core, and resident memory, in
// bytes. A node above limit percent fails the test. The actual target is checked on a quiet machine, by `task figures`.
func Idle(t *testing.T, over time.Duration, limit float64, nodes ...*Node) (percent float64, resident int64) {
	t.Helper()
	before := make([]int64, len(nodes))
	for i, n := range nodes {
		before[i] = CPU(t, n.Cmd.Process.Pid)
	}
	<-time.After(over) // the measurement period
	for i, n := range nodes {
		p, r := float64(CPU(t, n.Cmd.Process.Pid)-before[i])/over.Seconds(), RSS(t, n.Cmd.Process.Pid) // ticks are 10 ms
		t.Logf("node %d: %.2f %% of a core, heap %d MB, resident %d MB", n.ID, p, Metric(t, n, "go_memstats_heap_inuse_bytes")/1e6, r/1e6)
		if p > limit {
			t.Errorf("node %d uses %.2f %% of a core for idle replicas", n.ID, p)
		}
		percent, resident = max(percent, p), max(resident, r)
	}
	return percent, resident
}

// Led waits until every partition of a topic has a leader, and returns the highest leader epoch.
func Led(t testing.TB, addrs []string, topic string, partitions int) (epoch int32) {
	t.Helper()
	cl := Client(t, addrs)
	defer cl.Close()
	Eventually(t, 2*time.Minute, "leaders of "+topic, func() error {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		m, err := kadm.NewClient(cl).Metadata(ctx, topic)
		if err != nil {
			return err
		}
		ps := m.Topics[topic].Partitions
		if len(ps) != partitions {
			return fmt.Errorf("%d of %d partitions", len(ps), partitions)
		}
		epoch = 0
		for _, p := range ps {
			if p.Leader < 0 {
				return fmt.Errorf("partition %d has no leader", p.Partition)
			}
			epoch = max(epoch, p.LeaderEpoch)
		}
		return nil
	})
	return epoch
}
