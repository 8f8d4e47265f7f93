//go:build e2e

package wire

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/cmd/internal/e2e"
	"chronik/protocol/kerror"
)

// initTransactions asks for a transactional producer id until a coordinator answers.
func initTransactions(t *testing.T, cl *kgo.Client, id string, timeout time.Duration) (code kerror.Code) {
	t.Helper()
	e2e.Eventually(t, 20*time.Second, "a transaction coordinator", func() error {
		req := kmsg.NewPtrInitProducerIDRequest()
		req.TransactionalID, req.TransactionTimeoutMillis, req.ProducerID, req.ProducerEpoch = &id, int32(timeout.Milliseconds()), -1, -1
		resp, err := req.RequestWith(e2e.Within(t), cl)
		if err != nil {
			return err
		}
		if code = kerror.Code(resp.ErrorCode); code.Retriable() {
			return fmt.Errorf("%v", code)
		}
		return nil
	})
	return code
}

// transactionTopic: the topic of transactional ids is made as its three configs say.
func transactionTopic(t *testing.T) {
	c := e2e.StartCluster(t, 3, "--config", e2e.ConfigFile(t, "transaction.state.log.num.partitions=3", "transaction.state.log.replication.factor=2", "transaction.state.log.segment.bytes=2097152"))
	cl := e2e.Client(t, c.Addrs())
	defer cl.Close()
	if code := initTransactions(t, cl, "t", time.Minute); code != kerror.None {
		t.Fatal(code)
	}
	const topic = "__transaction_state"
	e2e.Eventually(t, 20*time.Second, topic+" on every node", func() error {
		for _, n := range c.Nodes {
			one := e2e.Client(t, []string{n.Addr})
			m, err := kadm.NewClient(one).Metadata(e2e.Within(t), topic)
			one.Close()
			if err != nil {
				return err
			}
			if p := m.Topics[topic].Partitions; len(p) != 3 || len(p[0].Replicas) != 2 {
				return fmt.Errorf("%d partitions", len(p))
			}
		}
		return nil
	})
	rs, err := kadm.NewClient(cl).DescribeTopicConfigs(e2e.Within(t), topic)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range rs[0].Configs {
		if c.Key == "segment.bytes" && *c.Value != "2097152" { // what that does: TestRollBySize
			t.Errorf("segment.bytes is %s", *c.Value)
		}
	}
}

// longestTransaction: nobody may ask for a longer timeout.
func longestTransaction(t *testing.T) {
	cl := standalone(t, "transaction.max.timeout.ms=5000")
	if code := initTransactions(t, cl, "t", 5001*time.Millisecond); code != kerror.InvalidTransactionTimeout {
		t.Errorf("5001 ms: %v", code)
	}
	if code := initTransactions(t, cl, "t", 5*time.Second); code != kerror.None {
		t.Errorf("5000 ms: %v", code)
	}
}

// abandonedTransaction: a transaction that takes longer than its timeout is aborted when it is looked for, which is asked to
// happen often here, and by default every 10 s; read_committed consumers go on.
func abandonedTransaction(t *testing.T) {
	n := e2e.StartStandalone(t, "--config", e2e.ConfigFile(t, "transaction.abort.timed.out.transaction.cleanup.interval.ms=200"))
	addrs := []string{n.Addr}
	e2e.CreateTopic(t, addrs, "tx", 1, 1, nil)
	cl := e2e.Client(t, addrs, kgo.TransactionalID("t"), kgo.TransactionTimeout(2500*time.Millisecond), kgo.DefaultProduceTopic("tx"))
	defer cl.Close()
	if err := cl.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	if err := cl.ProduceSync(e2e.Within(t), kgo.StringRecord("x")).FirstErr(); err != nil {
		t.Fatal(err)
	}
	adm := kadm.NewClient(cl)
	stable := func() int64 {
		os, err := adm.ListCommittedOffsets(e2e.Within(t), "tx")
		if err != nil {
			t.Fatal(err)
		}
		o, _ := os.Lookup("tx", 0)
		return o.Offset
	}
	if at := stable(); at != 0 {
		t.Fatalf("while the transaction is open, what is stable ends at %d", at)
	}
	e2e.Eventually(t, 8*time.Second, "the transaction is aborted", func() error {
		if at := stable(); at != 2 { // the record and its marker
			return fmt.Errorf("what is stable ends at %d", at)
		}
		return nil
	})
}

// forgottenTransaction: a transactional id that nobody uses any more is not listed any more.
func forgottenTransaction(t *testing.T) {
	cl := standalone(t, "transactional.id.expiration.ms=1000", "transaction.abort.timed.out.transaction.cleanup.interval.ms=200")
	if code := initTransactions(t, cl, "t", time.Minute); code != kerror.None {
		t.Fatal(code)
	}
	adm := kadm.NewClient(cl)
	e2e.Eventually(t, 15*time.Second, "the transactional id is forgotten", func() error {
		all, err := adm.ListTransactions(e2e.Within(t), nil, nil)
		if err != nil {
			return err
		}
		if len(all) > 0 {
			return fmt.Errorf("%v", all)
		}
		return nil
	})
}
