//go:build e2e

package bench

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

func startGrowthNode(t *testing.T) *growthNode {
	config := e2e.ConfigFile(t, "node.memory.bytes=8589934592", "group.consumer.session.timeout.ms=60000",
		"group.share.session.timeout.ms=60000")
	g := &growthNode{Node: e2e.StartStandalone(t, "--config", config, "--log-level", "warn"), t: t, ctx: t.Context()}
	g.client = e2e.Client(t, []string{g.Addr})
	t.Cleanup(g.client.Close)
	e2e.CreateTopic(t, []string{g.Addr}, "t", 100, 1, nil)
	admin := kadm.NewClient(g.client)
	m, err := admin.Metadata(g.ctx, "t")
	if err != nil {
		t.Fatal(err)
	}
	g.topic = m.Topics["t"].ID
	e2e.Eventually(t, time.Minute, "the internal topics", func() error {
		return errors.Join(admin.FindGroupCoordinators(g.ctx, "g").Error(),
			admin.FindTxnCoordinators(g.ctx, "t").Error())
	})
	g.settle()
	return g
}

// cpuSeconds returns the CPU time of the server's process so far.
func (g *growthNode) cpuSeconds() float64 { return float64(e2e.CPU(g.t, g.Cmd.Process.Pid)) / 100 }

// settle waits until all partitions have leaders, all coordinators have loaded, and the server is idle. It polls
// the CPU time first, which costs the server nothing.
func (g *growthNode) settle() {
	e2e.Eventually(g.t, 5*time.Minute, "an idle server", func() error {
		before := g.cpuSeconds()
		<-time.After(300 * time.Millisecond) // what is measured, not waited for
		if g.cpuSeconds()-before > 0.025 || e2e.Metric(g.t, g.Node, "chronik_partitions_leaderless") > 0 {
			return errors.New("it is busy")
		}
		admin := kadm.NewClient(g.client)
		_, groups := admin.ListGroups(g.ctx, "Dead")
		_, transactions := admin.ListTransactions(g.ctx, nil, []string{"Ongoing"})
		return errors.Join(groups, transactions)
	})
}

// cost returns the server's CPU time for f and for what it does afterwards.
func (g *growthNode) cost(f func() error) float64 {
	before := g.cpuSeconds()
	if err := f(); err != nil {
		g.t.Fatal(err)
	}
	g.settle()
	return g.cpuSeconds() - before
}

// TestBenchGrowth measures what each kind of thing that clients create costs, at a usual number and at ten times
// that. It prints the table of docs/internals/benchmarks.md.
func TestBenchGrowth(t *testing.T) {
	suite.Require(t, suite.Benchmark)
	rows := []string{"| Kind | Number | CPU s to create | Resident MiB | Counted MiB | CPU s to restart |"}
	for _, kind := range growthKinds {
		for _, n := range []int{kind.usual, 10 * kind.usual} {
			t.Run(fmt.Sprintf("%s/%d", kind.name, n), func(t *testing.T) {
				g := startGrowthNode(t)
				create := g.cost(func() error { return kind.create(g, n) })
				resident, counted := (e2e.RSS(t, g.Cmd.Process.Pid)-e2e.FetchCacheBytes(t, g.Node))>>20, "-"
				if kind.share != "" {
					series := regexp.QuoteMeta(fmt.Sprintf("chronik_memory_used_bytes{kind=%q}", kind.share))
					counted = fmt.Sprint(e2e.Metric(t, g.Node, series) >> 20)
				}
				g.Signal(syscall.SIGTERM)
				g.WaitExit(t, time.Minute)
				g.Restart(t)
				g.settle()
				rows = append(rows, fmt.Sprintf("| %s | %d | %.2f | %d | %s | %.2f |",
					strings.ReplaceAll(kind.name, "-", " "), n, create, resident, counted, g.cpuSeconds()))
				g.Signal(syscall.SIGTERM)
				g.WaitExit(t, time.Minute)
			})
		}
	}
	t.Log("\n" + strings.Join(rows, "\n"))
}

// TestBenchGrowthOfIdleGroups measures what 10,000 groups without members cost, over one measurement of their lag.
func TestBenchGrowthOfIdleGroups(t *testing.T) {
	suite.Require(t, suite.Benchmark)
	g := startGrowthNode(t)
	g.cost(func() error { return g.commitOffsets(10_000) })
	<-time.After(12 * time.Second) // until the server has returned its free memory
	percent, _ := e2e.Idle(t, 15*time.Second, 1, g.Node)
	e2e.Figure(t, "idle_groups_percent", percent)
}

// TestBenchGrowthOfProducerIDs measures what it costs to produce to a partition that knows many producer ids. Two
// servers take turns, since the speed of a machine drifts.
func TestBenchGrowthOfProducerIDs(t *testing.T) {
	suite.Require(t, suite.Benchmark)
	few, many := producerTo(t, 1), producerTo(t, 100_000)
	t.Logf("first 200 MB, whose flush also stores the ids: %.2f CPU seconds with one id, %.2f with 100,000",
		few(), many())
	const rounds = 6
	var a, b float64
	for range rounds {
		a, b = a+few()/rounds, b+many()/rounds
	}
	t.Logf("each further 200 MB: %.2f CPU seconds with one id, %.2f with 100,000; ratio %.2f", a, b, b/a)
	e2e.Figure(t, "producer_ids_ratio", b/a)
}

// producerTo starts a server whose partition knows some producer ids. The result produces 200 MB to it in batches
// of 64 KB, and returns the server's CPU time for that.
func producerTo(t *testing.T, ids int) func() float64 {
	g := startGrowthNode(t)
	g.cost(func() error { return g.produceWithIDs(ids) })
	cl := e2e.Client(t, []string{g.Addr}, kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(66_000))
	t.Cleanup(cl.Close)
	return func() float64 {
		records, value := make([]*kgo.Record, 20_000), make([]byte, 10_000)
		for i := range records {
			records[i] = &kgo.Record{Topic: "t", Value: value}
		}
		return g.cost(func() error { return cl.ProduceSync(g.ctx, records...).FirstErr() })
	}
}
