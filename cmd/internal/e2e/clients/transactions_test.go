//go:build e2e

package clients

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestTransactions checks that committed records are in all partitions, aborted ones in none, and that an
// older producer with the same transactional id is fenced.
func TestTransactions(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	n := e2e.StartStandalone(t)
	addrs := []string{n.Addr}
	e2e.CreateTopic(t, addrs, "tx", 1, 1, nil)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	cl := e2e.Client(t, addrs, kgo.TransactionalID("t1"), kgo.DefaultProduceTopic("tx"))
	defer cl.Close()
	var want []string
	for i := range 6 {
		if err := cl.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		v := fmt.Sprint("v", i)
		if err := cl.ProduceSync(ctx, kgo.StringRecord(v), kgo.StringRecord(v+"b")).FirstErr(); err != nil {
			t.Fatal(err)
		}
		commit := i%2 == 1
		if err := cl.EndTransaction(ctx, kgo.TransactionEndTry(commit)); err != nil {
			t.Fatal(err)
		}
		if commit {
			want = append(want, v, v+"b")
		}
	}
	if got := e2e.CommittedValues(t, addrs, "tx", "v5b"); !slices.Equal(got, want) {
		t.Fatalf("read %v, committed %v", got, want)
	}
	other := e2e.Client(t, addrs, kgo.TransactionalID("t1"), kgo.DefaultProduceTopic("tx"))
	defer other.Close()
	if err := other.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	if err := other.ProduceSync(ctx, kgo.StringRecord("new")).FirstErr(); err != nil {
		t.Fatal(err)
	}
	if err := cl.BeginTransaction(); err == nil {
		if err := cl.ProduceSync(ctx, kgo.StringRecord("zombie")).FirstErr(); err == nil {
			t.Fatal("the older producer was not fenced")
		}
	}
	if err := other.EndTransaction(ctx, kgo.TryCommit); err != nil {
		t.Fatal(err)
	}
	if got := e2e.CommittedValues(t, addrs, "tx", "new"); slices.Contains(got, "zombie") {
		t.Fatal("a fenced producer's record is there")
	}
}

// TestTransactionVersion checks that a new cluster has transaction.version 2 and that clients use it: each
// transaction has its own epoch (KIP-890). Clients also work at lower levels. If the level changes while
// transactions are open, committed records must stay.
func TestTransactionVersion(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	n := e2e.StartStandalone(t)
	addrs := []string{n.Addr}
	e2e.CreateTopic(t, addrs, "tv", 1, 1, nil)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	admin := e2e.Client(t, addrs)
	defer admin.Close()
	now := int16(2)
	finalize := func(level int16) {
		t.Helper()
		req := kmsg.NewPtrUpdateFeaturesRequest()
		f := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
		f.Feature, f.MaxVersionLevel, f.AllowDowngrade, f.UpgradeType = "transaction.version", level, true, 2
		if level > now {
			f.AllowDowngrade, f.UpgradeType = false, 1
		}
		req.TimeoutMillis, req.FeatureUpdates = 20_000, append(req.FeatureUpdates, f)
		if r, err := req.RequestWith(ctx, admin); err != nil || r.ErrorCode != 0 {
			t.Fatalf("level %d: %v, %+v", level, err, r)
		}
		now = level
	}
	epoch := func(id string) int16 {
		t.Helper()
		req := kmsg.NewPtrDescribeTransactionsRequest()
		req.TransactionalIDs = []string{id}
		r, err := req.RequestWith(ctx, admin)
		if err != nil || r.TransactionStates[0].ErrorCode != 0 {
			t.Fatalf("%v, %+v", err, r)
		}
		return r.TransactionStates[0].ProducerEpoch
	}
	var want []string
	transact := func(cl *kgo.Client, v string) {
		t.Helper()
		if err := cl.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		if err := cl.ProduceSync(ctx, kgo.StringRecord(v)).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	commit := func(cl *kgo.Client, v string) {
		t.Helper()
		if err := cl.EndTransaction(ctx, kgo.TryCommit); err != nil {
			t.Fatal(err)
		}
		want = append(want, v)
	}
	for i, level := range []int16{2, 1, 0, 2} {
		if i > 0 {
			finalize(level)
		}
		id := fmt.Sprint("tv", i)
		cl := e2e.Client(t, addrs, kgo.TransactionalID(id), kgo.DefaultProduceTopic("tv"))
		for j := range 3 {
			v := fmt.Sprint(id, "-", j)
			transact(cl, v)
			commit(cl, v)
		}
		if got := epoch(id); (got == 3) != (level == 2) || (got == 0) == (level == 2) {
			t.Fatalf("level %d: epoch %d after three transactions", level, got)
		}
		v := fmt.Sprint(id, "-open")
		transact(cl, v)
		finalize((level + 1) % 3)
		commit(cl, v)
		cl.Close()
	}
	if got := e2e.CommittedValues(t, addrs, "tv", want[len(want)-1]); !slices.Equal(got, want) {
		t.Fatalf("read %v, committed %v", got, want)
	}
}
