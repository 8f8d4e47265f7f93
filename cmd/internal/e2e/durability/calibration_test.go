//go:build e2e

package durability

import (
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
	"chronik/cmd/internal/history"
)

// TestCheckerOnKafka tests the history checker with Apache Kafka, whose behaviour is known. With acks=1, a
// leader that is killed loses acknowledged records, and the checker must find that. With acks=all and
// idempotent producers nothing is lost, and it must find nothing.
func TestCheckerOnKafka(t *testing.T) {
	suite.Require(t, suite.Extended)
	ks := e2e.StartKafkas(t, 3, "384m", "offsets.topic.replication.factor=3", "offsets.topic.num.partitions=3", "min.insync.replicas=2", "group.initial.rebalance.delay.ms=0")
	var addrs []string
	for _, k := range ks {
		addrs = append(addrs, k.Addr)
	}
	leader := func(topic string) (at int) {
		cl := e2e.Client(t, addrs)
		defer cl.Close()
		e2e.Eventually(t, time.Minute, "a leader of "+topic, func() error {
			m, err := kadm.NewClient(cl).Metadata(t.Context(), topic)
			if err == nil {
				err = m.Topics[topic].Partitions[0].Err
			}
			at = int(m.Topics[topic].Partitions[0].Leader) - 1
			return err
		})
		return at
	}

	e2e.CreateTopic(t, addrs, "safe", 3, 3, nil)
	safe := e2e.StartLoad(t, addrs, "safe", 2, 200)
	safe.Observe(t, 3)
	safe.AwaitMore(t, 500, time.Minute)
	k := ks[leader("safe")]
	k.Kill()
	safe.AwaitMore(t, 1000, time.Minute)
	k.Launch(t)
	k.Await(t)
	safe.AwaitEach(t, 3, time.Minute)
	safe.Verify(t)

	e2e.CreateTopic(t, addrs, "unsafe", 1, 3, nil)
	load := e2e.StartLoad(t, addrs, "unsafe", 2, 200, kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
	load.AwaitMore(t, 200, time.Minute)
	at := leader("unsafe")
	for i, k := range ks {
		if i != at {
			k.Signal(syscall.SIGSTOP)
		}
	}
	load.AwaitMore(t, 300, time.Minute) // by the leader alone
	ks[at].Kill()
	ks[at].WaitExit(t, 10*time.Second)
	for i, k := range ks {
		if i != at {
			k.Signal(syscall.SIGCONT)
		}
	}
	load.AwaitMore(t, 200, 2*time.Minute)
	ks[at].Launch(t)
	ks[at].Await(t)
	found, lost := load.Judge(t), 0
	for _, a := range history.Blamed(found) {
		if a.Name == "lost-ack" {
			lost++
		}
	}
	t.Logf("Apache Kafka with acks=1 lost %d acknowledged records, says the checker", lost)
	if lost == 0 {
		t.Errorf("the checker blames nobody for acknowledged records that are gone: %v", found)
	}
}
