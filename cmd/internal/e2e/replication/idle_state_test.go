//go:build e2e

package replication

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestIdleStateOfYears gives three nodes of 1 GiB a million idle transactional ids and 100,000 abandoned groups, and
// reads them all back after a node has failed.
func TestIdleStateOfYears(t *testing.T) {
	suite.Require(t, suite.Extended)
	suite.Alone(t)
	const ids, groups, partitions = 1_000_000, 100_000, 50
	r := &memoryRun{t: t, memory: 1 << 30, Cluster: e2e.NewCluster(t, 3)}
	for _, n := range r.Nodes {
		limitMemory(t, n, r.memory)
	}
	r.start(r.Nodes...)
	r.createTopics(partitions, nil)
	ctx := t.Context()

	producers := make([]int64, ids)
	initProducer := func(cl *kgo.Client, id string) (int64, error) {
		req := kmsg.NewPtrInitProducerIDRequest()
		req.TransactionalID, req.TransactionTimeoutMillis = &id, 900_000
		resp, err := req.RequestWith(ctx, cl)
		if err != nil {
			return 0, err
		}
		return resp.ProducerID, kerr.ErrorForCode(resp.ErrorCode)
	}
	r.inParallel("transactional ids", ids, func(cl *kgo.Client, i int) (err error) {
		producers[i], err = initProducer(cl, fmt.Sprint("orders-sink-0-", i))
		return err
	})
	group := func(i int) string { return fmt.Sprintf("%036d", i) }
	r.inParallel("groups", groups, func(cl *kgo.Client, i int) error {
		offsets := kadm.Offsets{}
		for p := range int32(partitions) {
			offsets.AddOffset("t0", p, int64(i)*int64(p), -1)
		}
		return kadm.NewClient(cl).CommitAllOffsets(ctx, group(i), offsets)
	})

	r.Nodes[2].Kill()
	r.Nodes = r.Nodes[:2]
	cl := e2e.Client(t, r.Addrs())
	defer cl.Close()
	var listed kadm.ListedTransactions
	e2e.Eventually(t, memoryTimeout, "all ids", func() (err error) {
		listed, err = kadm.NewClient(cl).ListTransactions(ctx, nil, nil)
		if len(listed) != ids {
			return fmt.Errorf("%d ids: %v", len(listed), err)
		}
		return nil
	})
	for i, want := range producers {
		if got := listed[fmt.Sprint("orders-sink-0-", i)].ProducerID; got != want {
			t.Fatalf("id %d has producer %d, want %d", i, got, want)
		}
	}
	r.inParallel("offsets", groups, func(cl *kgo.Client, i int) error {
		offsets, err := kadm.NewClient(cl).FetchOffsets(ctx, group(i))
		if err != nil {
			return err
		}
		for p := range int32(partitions) {
			if got, ok := offsets.Lookup("t0", p); !ok || got.At != int64(i)*int64(p) {
				return fmt.Errorf("group %d, partition %d: %+v", i, p, got)
			}
		}
		return nil
	})
	if _, err := initProducer(cl, "orders-sink-1-0"); err != nil {
		t.Errorf("the job's next id: %v", err)
	}
	for _, n := range r.Nodes {
		if e2e.Metric(t, n, "chronik_memory_pressure_total") > 0 {
			t.Errorf("node %d needed the backstop", n.ID)
		}
	}
}

// inParallel calls f for 0 to n-1, from many clients.
func (r *memoryRun) inParallel(what string, n int, f func(cl *kgo.Client, i int) error) {
	r.t.Helper()
	const clients = 200
	began, errs := time.Now(), make([]error, clients)
	var wg sync.WaitGroup
	for c := range clients {
		cl := e2e.Client(r.t, r.Addrs(), kgo.RetryTimeout(memoryTimeout), kgo.RequestRetries(1000))
		wg.Go(func() {
			defer cl.Close()
			for i := c; i < n && errs[c] == nil; i += clients {
				errs[c] = f(cl, i)
			}
		})
	}
	wg.Wait()
	if err := errors.Join(errs...); err != nil {
		r.t.Fatalf("%s: %.1000s", what, err)
	}
	used := func(kind string) int64 {
		return e2e.Metric(r.t, r.Nodes[0], fmt.Sprintf("chronik_memory_used_bytes{kind=%q}", kind)) >> 20
	}
	r.t.Logf("%s took %v; node 1 counts %d MiB of ids and %d MiB of groups", what, time.Since(began).Round(time.Second),
		used("transactional_ids"), used("groups"))
}
