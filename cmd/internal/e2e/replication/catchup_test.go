//go:build e2e

package replication

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// inSync says whether every partition of a topic has all its replicas in sync.
func inSync(t testing.TB, c *e2e.Cluster, topic string) bool {
	t.Helper()
	cl := e2e.Client(t, c.Addrs())
	defer cl.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	m, err := kadm.NewClient(cl).Metadata(ctx, topic)
	if err != nil {
		return false
	}
	for _, p := range m.Topics[topic].Partitions {
		if len(p.ISR) != len(p.Replicas) {
			return false
		}
	}
	return len(m.Topics[topic].Partitions) > 0
}

// sizeOn returns the bytes of a node's replicas.
func sizeOn(t testing.TB, n *e2e.Node) int64 {
	t.Helper()
	cl := e2e.Client(t, []string{n.Addr})
	defer cl.Close()
	dirs, err := kadm.NewClient(cl).DescribeBrokerLogDirs(t.Context(), int32(n.ID), nil)
	if err != nil {
		t.Fatal(err)
	}
	return dirs.Size()
}

// TestBulkCatchUp: a node that has lost its directory fetches everything again while partitions are written
// to. Clients and the memory of all nodes must hardly be affected. CHRONIK_COUNT is the amount of data in MB.
func TestBulkCatchUp(t *testing.T) {
	suite.Require(t, suite.Extended)
	suite.Alone(t)
	gb := float64(suite.Count(t, 500, 500)) / 1000
	c := e2e.StartCluster(t, 3, "--config", e2e.ConfigFile(t, "auto.leader.rebalance.enable=false")) // the load generator takes no refusal
	for _, topic := range []string{"bulk", "live"} {
		e2e.CreateTopic(t, c.Addrs(), topic, 3, 3, nil)
		c.AwaitInSync(t, topic)
	}
	lost := c.Nodes[2]
	lost.Kill()
	if err := os.RemoveAll(lost.Dir); err != nil {
		t.Fatal(err)
	}
	for _, topic := range []string{"bulk", "live"} {
		for p := range int32(3) {
			c.Leader(t, topic, p)
		}
	}
	bench, addr := e2e.BenchBinary(t), c.Nodes[0].Addr
	// The load generator takes no refusal, and a disk that pauses for a second moves leaders.
	steady := func(args ...string) (f e2e.Figures) {
		t.Helper()
		e2e.Eventually(t, time.Minute, "a load without a refusal", func() (err error) {
			f, err = e2e.RunBench(t, bench, "produce", addr, nil, args...)
			return err
		})
		return f
	}
	for written := 0.0; written < gb; {
		steady("--topic", "bulk", "--batch", "262144", "--duration", "1s", "--warm-up", "0s")
		written = float64(sizeOn(t, c.Nodes[0])) / 1e9
	}
	// A window is 800 sends, so that its 99th percentile is the eighth slowest. What is usual is measured on both sides of the copy:
	// the disk is not ours alone.
	live := func(when string) float64 {
		f := steady("--topic", "live", "--batch", "8192", "--rate", "400", "--duration", "2s", "--warm-up", "300ms")
		t.Logf("%s: half of the acks within %.1f ms, 99 of 100 within %.1f", when, f.P50, f.P99)
		return f.P99
	}
	copied := func() (gb, rate, without, with float64) {
		var usual, during []float64
		for range 3 {
			usual = append(usual, live("before"))
		}
		from := time.Now()
		lost.Restart(t)
		for copied := false; !copied; {
			p99 := live("meanwhile")
			if copied = inSync(t, c, "bulk"); !copied || len(during) == 0 { // the last window is part of it only
				during = append(during, p99)
			}
			if time.Since(from) > 30*time.Minute {
				t.Fatal("it never catches up")
			}
		}
		took := time.Since(from)
		for range 3 {
			usual = append(usual, live("after"))
		}
		gb = float64(sizeOn(t, lost)) / 1e9
		t.Logf("%.2f GB fetched again in %v (%.0f MB/s); the 99th percentile of acks was %.1f ms without the copy and %.1f ms with it (medians of %d and %d)", gb,
			took.Round(time.Second), gb*1000/took.Seconds(), e2e.Median(usual), e2e.Median(during), len(usual), len(during))
		return gb, gb * 1000 / took.Seconds(), e2e.Median(usual), e2e.Median(during)
	}
	noticed := func(without, with float64) bool { return with > 3*without+5 }
	gb, rate, without, with := copied()
	if noticed(without, with) { // the disk is not ours alone: once more
		c.AwaitInSync(t, "live")
		lost.Kill()
		if err := os.RemoveAll(lost.Dir); err != nil {
			t.Fatal(err)
		}
		gb, rate, without, with = copied()
	}
	e2e.Figure(t, "catch-up GB", gb)
	e2e.Figure(t, "catch-up MB/s", rate)
	e2e.Figure(t, "p99 without", without)
	e2e.Figure(t, "p99 with", with)
	if noticed(without, with) {
		t.Error("clients notice more than three times their latency")
	}
	for _, n := range c.Nodes {
		peak := e2e.ProcField(t, n.Cmd.Process.Pid, "status", `VmHWM:\s+(\d+) kB`)<<10 - e2e.FetchCacheBytes(t, n)
		t.Logf("node %d: %d MiB at its peak, without the fetch cache", n.ID, peak>>20)
		e2e.Figure(t, "catch-up memory", float64(peak)/1e6)
		if peak > 1500<<20 {
			t.Errorf("node %d took %d MiB", n.ID, peak>>20)
		}
	}
	c.AwaitInSync(t, "live")
	c.StopAll(t)
	for p := range 3 {
		c.SameOnDisk(t, fmt.Sprintf("bulk-%d", p))
	}
}
