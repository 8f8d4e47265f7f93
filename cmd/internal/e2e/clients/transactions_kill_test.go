//go:build e2e

package clients

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestTransactionsKillNine kills one node after the other while transactions over two partitions are
// committed and aborted. All records of acknowledged commits must be there exactly once, and none of aborted
// transactions.
func TestTransactionsKillNine(t *testing.T) {
	suite.Require(t, suite.Extended)
	c := e2e.StartCluster(t, 3)
	addrs := c.Addrs()
	e2e.CreateTopic(t, addrs, "tx", 2, 3, nil)
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	open := func(id string) *kgo.Client {
		return e2e.Client(t, addrs, kgo.TransactionalID(id), kgo.DefaultProduceTopic("tx"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	}
	cl := open("killed")
	const pending, committed, aborted = 0, 1, 2
	fate := map[int]int{}
	began := time.Now()
	killed := 0
	var down *e2e.Node // and since when
	var since time.Time
	for i := 0; time.Since(began) < 24*time.Second; i++ {
		if at := time.Duration(killed)*8*time.Second + 3*time.Second; killed < 3 && time.Since(began) > at {
			down, since = c.Nodes[killed], time.Now()
			killed++
			down.Kill()
		}
		if down != nil && time.Since(since) > 2*time.Second {
			down.Restart(t)
			down = nil
		}
		outcome := func() (int, error) {
			if err := cl.BeginTransaction(); err != nil {
				return pending, err
			}
			a := &kgo.Record{Partition: 0, Value: fmt.Appendf(nil, "%d", i)}
			b := &kgo.Record{Partition: 1, Value: fmt.Appendf(nil, "%d", i)}
			if err := cl.ProduceSync(ctx, a, b).FirstErr(); err != nil {
				return aborted, err // never committed: the next producer of the id aborts it
			}
			if i%3 == 2 {
				return aborted, cl.EndTransaction(ctx, kgo.TryAbort)
			}
			if err := cl.EndTransaction(ctx, kgo.TryCommit); err != nil {
				return pending, err
			}
			return committed, nil
		}
		f, err := outcome()
		fate[i] = f
		if err != nil {
			t.Logf("transaction %d: %v", i, err)
			cl.Close()
			cl = open("killed")
		}
	}
	defer func() { cl.Close() }()
	if down != nil {
		down.Restart(t)
	}
	for p := range int32(2) {
		end := open(fmt.Sprint("end", p))
		if err := end.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		if err := end.ProduceSync(ctx, &kgo.Record{Partition: p, Value: fmt.Appendf(nil, "end%d", p)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
		if err := end.EndTransaction(ctx, kgo.TryCommit); err != nil {
			t.Fatal(err)
		}
		end.Close()
	}
	seen := map[string]int{}
	cons := e2e.Client(t, addrs, kgo.ConsumeTopics("tx"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer cons.Close()
	for seen["end0"] == 0 || seen["end1"] == 0 {
		cons.PollFetches(ctx).EachRecord(func(r *kgo.Record) { seen[string(r.Value)]++ })
		if ctx.Err() != nil {
			t.Fatalf("the end is not reached: %d values", len(seen))
		}
	}
	counts := [3]int{}
	for i, f := range fate {
		counts[f]++
		n := seen[fmt.Sprint(i)]
		if f == committed && n != 2 || f == aborted && n != 0 || n != 0 && n != 2 {
			t.Errorf("transaction %d of fate %d: %d records", i, f, n)
		}
	}
	if counts[committed] == 0 || counts[aborted] == 0 || killed < 3 {
		t.Fatalf("nothing was tested: %v, %d kills", counts, killed)
	}
	t.Logf("%d committed, %d aborted, %d unknown", counts[committed], counts[aborted], counts[pending])
}
