//go:build e2e

package bench

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

// TestCostPerBatch guards the produce path with counters, which a busy machine does not change. Batches are
// sent one at a time, the worst case: none shares a proposal, a write or a sync with another.
func TestCostPerBatch(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	const batches, sector = 3000, 512 // a write is padded to whole sectors
	n := e2e.StartStandalone(t)
	e2e.CreateTopic(t, []string{n.Addr}, "cost", 1, 1, nil)
	cl := e2e.Client(t, []string{n.Addr}, kgo.MaxVersions(kversion.V3_0_0())) // topics by name
	defer cl.Close()
	record := batch.Record{Timestamp: kafka.Timestamp(time.Now().UnixMilli()), Value: make([]byte, 1024)}
	raw := batch.Build(batch.Params{}, []batch.Record{record})
	size, ctx := float64(len(raw)), e2e.Within(t)
	produce := func(count int) {
		for range count {
			req := kmsg.NewPtrProduceRequest()
			req.Acks, req.TimeoutMillis = -1, 30_000
			req.Topics = []kmsg.ProduceRequestTopic{
				{Topic: "cost", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: raw}}},
			}
			resp, err := req.RequestWith(ctx, cl.Broker(n.ID))
			if err != nil || resp.Topics[0].Partitions[0].ErrorCode != 0 {
				t.Fatalf("produce: %+v, %v", resp, err)
			}
		}
	}
	produce(200) // fills pools and caches

	costs := []struct {
		what, metric string
		least, most  float64
		before       int64
	}{
		{what: "syncs", metric: "chronik_wal_rounds_total", least: 1, most: 1.05},
		{what: "bytes logged", metric: "chronik_wal_bytes_total", least: size, most: size + sector},
		{what: "allocations", metric: "go_memstats_mallocs_total", least: 1, most: 74},
	}
	for i := range costs {
		costs[i].before = e2e.Metric(t, n, costs[i].metric)
	}
	produce(batches)
	for _, c := range costs {
		got := float64(e2e.Metric(t, n, c.metric)-c.before) / batches
		t.Logf("%.2f %s per batch of %d bytes", got, c.what, len(raw))
		if got < c.least || got > c.most {
			t.Errorf("%.2f %s per batch; want %.2f to %.2f", got, c.what, c.least, c.most)
		}
	}
}
