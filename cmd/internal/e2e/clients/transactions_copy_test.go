//go:build e2e

package clients

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestTransactionalCopy copies records from one topic to another exactly once, although every third
// transaction is aborted: the committed offsets of the group are part of the transactions.
func TestTransactionalCopy(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	n := e2e.StartStandalone(t)
	addrs := []string{n.Addr}
	e2e.CreateTopic(t, addrs, "from", 2, 1, nil)
	e2e.CreateTopic(t, addrs, "to", 1, 1, nil)
	ctx, cancel := context.WithTimeout(context.Background(), 90*time.Second)
	defer cancel()
	src := e2e.Client(t, addrs, kgo.DefaultProduceTopic("from"))
	defer src.Close()
	const total = 60
	var want []string
	for i := range total {
		v := fmt.Sprintf("v%02d", i)
		want = append(want, v)
		if err := src.ProduceSync(ctx, kgo.StringRecord(v)).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	s, err := kgo.NewGroupTransactSession(kgo.SeedBrokers(addrs...), kgo.TransactionalID("copy"), kgo.ConsumerGroup("copiers"), kgo.ConsumeTopics("from"),
		kgo.DefaultProduceTopic("to"), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.RequireStableFetchOffsets(), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	copied := 0
	for round := 0; copied < total; round++ {
		fs := s.PollRecords(ctx, 7)
		if err := ctx.Err(); err != nil {
			t.Fatalf("%v after %d records", err, copied)
		}
		if err := s.Begin(); err != nil {
			t.Fatal(err)
		}
		fs.EachRecord(func(r *kgo.Record) { s.Produce(ctx, kgo.StringRecord(string(r.Value)), nil) })
		done, err := s.End(ctx, kgo.TransactionEndTry(round%3 != 2))
		if err != nil {
			t.Fatal(err)
		}
		if done {
			copied += fs.NumRecords()
		}
	}
	end := e2e.Client(t, addrs, kgo.TransactionalID("end"), kgo.DefaultProduceTopic("to"))
	defer end.Close()
	if err := end.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	if err := end.ProduceSync(ctx, kgo.StringRecord("zz")).FirstErr(); err != nil {
		t.Fatal(err)
	}
	if err := end.EndTransaction(ctx, kgo.TryCommit); err != nil {
		t.Fatal(err)
	}
	got := e2e.CommittedValues(t, addrs, "to", "zz")
	slices.Sort(got)
	if want = append(want, "zz"); !slices.Equal(got, want) {
		t.Fatalf("copied %v", got)
	}
}

// TestTransactionTools checks that kafka-transactions lists, describes and aborts open transactions.
func TestTransactionTools(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	e2e.Classpath(t)
	n := e2e.StartStandalone(t)
	addrs := []string{n.Addr}
	e2e.CreateTopic(t, addrs, "tx", 1, 1, nil)
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	cl := e2e.Client(t, addrs, kgo.TransactionalID("hangs"), kgo.DefaultProduceTopic("tx"))
	defer cl.Close()
	if err := cl.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	if err := cl.ProduceSync(ctx, kgo.StringRecord("open")).FirstErr(); err != nil {
		t.Fatal(err)
	}
	tool := func(want string, args ...string) {
		t.Helper()
		out, err := e2e.Java(t, time.Minute, "", "kafka-transactions", append([]string{"--bootstrap-server", n.Addr}, args...)...)
		if err != nil || !strings.Contains(out, want) {
			t.Fatalf("%v: %v, without %q:\n%s", args, err, want, out)
		}
	}
	tool("Ongoing", "list")
	tool("tx-0", "describe", "--transactional-id", "hangs")
	tool("", "abort", "--topic", "tx", "--partition", "0", "--start-offset", "0")
	other := e2e.Client(t, addrs, kgo.TransactionalID("other"), kgo.DefaultProduceTopic("tx"))
	defer other.Close()
	if err := other.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	if err := other.ProduceSync(ctx, kgo.StringRecord("end")).FirstErr(); err != nil {
		t.Fatal(err)
	}
	if err := other.EndTransaction(ctx, kgo.TryCommit); err != nil {
		t.Fatal(err)
	}
	if got := e2e.CommittedValues(t, addrs, "tx", "end"); !slices.Equal(got, []string{"end"}) {
		t.Fatalf("read %v", got)
	}
}
