//go:build e2e

package replication

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

func TestStandbyIsHealthyDuringTransactions(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	node := e2e.StartStandalone(t)
	primary := e2e.CommandLine{T: t, Addrs: []string{e2e.StartStandalone(t).Addr}}
	standby := e2e.CommandLine{T: t, Addrs: []string{node.Addr}}
	primary.Run("topic create t")
	producer := primary.Client(kgo.TransactionalID("x"), kgo.TransactionTimeout(10*time.Minute))
	primary.Must(producer.BeginTransaction())
	record, err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).First()
	primary.Must(err)
	standby.Run("link create dr --source " + primary.Addrs[0])
	adm, partition := kadm.NewClient(standby.Client()), kadm.TopicsSet{"t": {record.Partition: {}}}
	e2e.Eventually(t, time.Minute, "the copy", func() error {
		if got, err := adm.DescribeProducers(t.Context(), partition); len(got.SortedProducers()) == 0 {
			return fmt.Errorf("no producer: %v", err)
		}
		return nil
	})

	standby.Must(standby.Diagnosis(0, "--strict --skip security,"+e2e.MachineChecks))
	standby.Fails(1, "is a mirror", fmt.Sprint("transaction abort --yes --topic t --start-offset 0 --partition ", record.Partition))
	results, err := adm.WriteTxnMarkers(t.Context(), kadm.TxnMarkers{ProducerID: record.ProducerID, Topics: partition})
	standby.Must(err)
	if err := results[record.ProducerID].Topics["t"].Partitions[record.Partition].Err; err != kerr.PolicyViolation {
		t.Errorf("a marker for a mirror: %v", err)
	}
	page, err := node.Get("/metrics")
	standby.Must(err)
	for _, m := range regexp.MustCompile(`chronik_conditions\{kind="([a-z]+).*\} [1-9]`).FindAllStringSubmatch(page, -1) {
		if m[1] != "disk" && m[1] != "sync" { // these depend on the machine
			t.Error(m[0])
		}
	}
}
