//go:build e2e

package bench

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestCostPerPartition counts the allocations of requests that have a little for each of many partitions.
func TestCostPerPartition(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	const partitions, requests = 50, 300
	n := e2e.StartStandalone(t)
	e2e.CreateTopic(t, []string{n.Addr}, "cost", partitions, 1, nil)
	cl := e2e.Client(t, []string{n.Addr}, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ManualFlushing())
	defer cl.Close()
	ctx := e2e.Within(t)
	measure := func(what string, most float64, request func() error) {
		after := func(count int) int64 {
			for range count {
				if err := request(); err != nil {
					t.Fatalf("%s: %v", what, err)
				}
			}
			return e2e.Metric(t, n, "go_memstats_mallocs_total")
		}
		before := after(50) // fills pools and caches
		got := float64(after(requests)-before) / partitions / requests
		t.Logf("%s: %.1f allocations per partition", what, got)
		if got < 1 || got > most {
			t.Errorf("%s: %.1f allocations per partition; want 1 to %.0f", what, got, most)
		}
	}
	measure("produce", 42, func() error {
		var first kgo.FirstErrPromise
		for p := range int32(partitions) {
			cl.Produce(ctx, &kgo.Record{Topic: "cost", Partition: p, Value: []byte("x")}, first.Promise())
		}
		if err := cl.Flush(ctx); err != nil {
			return err
		}
		return first.Err()
	})
	var offsets kadm.Offsets
	for p := range int32(partitions) {
		offsets.AddOffset("cost", p, 1, -1)
	}
	measure("commit", 10, func() error { return kadm.NewClient(cl).CommitAllOffsets(ctx, "cost", offsets) })
}
