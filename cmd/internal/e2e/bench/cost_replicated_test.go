//go:build e2e

package bench

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestCostPerReplicatedBatch is TestCostPerBatch for three replicas, summed over the nodes.
func TestCostPerReplicatedBatch(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	const batches = 2000
	c := e2e.StartCluster(t, 3)
	e2e.CreateTopic(t, c.Addrs(), "cost", 1, 3, nil)
	cl := e2e.Client(t, c.Addrs(), kgo.ProducerLinger(0))
	defer cl.Close()
	produce := func(count int) {
		for range count {
			record := &kgo.Record{Topic: "cost", Value: make([]byte, 200)}
			if err := cl.ProduceSync(t.Context(), record).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
	}
	produce(200) // fills pools and caches

	costs := []struct {
		what string
		read func(*e2e.Node) int64
		most float64
		// perSecond is for heartbeats and timers, so that a slow machine does not fail.
		perSecond float64
	}{
		{"allocations", func(n *e2e.Node) int64 { return e2e.Metric(t, n, "go_memstats_mallocs_total") }, 260, 10_000},
		// Each node writes its log and a receipt. There are two appends, two acknowledgements and a response.
		{"write calls", func(n *e2e.Node) int64 { return e2e.ProcField(t, n.Cmd.Process.Pid, "io", `syscw: (\d+)`) }, 12, 400},
	}
	sums := func() []int64 {
		all := make([]int64, len(costs))
		for i := range costs {
			for _, n := range c.Nodes {
				all[i] += costs[i].read(n)
			}
		}
		return all
	}
	began, before := time.Now(), sums()
	produce(batches)
	for i, after := range sums() {
		got, most := float64(after-before[i])/batches, costs[i].most+costs[i].perSecond*time.Since(began).Seconds()/batches
		t.Logf("%.1f %s per batch; the limit is %.1f", got, costs[i].what, most)
		if got < 1 || got > most {
			t.Errorf("too many or too few %s", costs[i].what)
		}
	}
}
