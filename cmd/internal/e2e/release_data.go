package e2e

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Fixture is the data directories of a cluster, as a release left them.
type Fixture struct {
	By           Release
	Name         string
	Nodes, Level int
}

func (f Fixture) String() string { return f.By.String() + "-" + f.Name }

// ReleaseCluster prepares the nodes for data of a release. Nothing in that data may expire, however old it
// gets, so the periodic checks never run.
func ReleaseCluster(t *testing.T, nodes int, configs ...string) *Cluster {
	const never = "2147483647"
	file := ConfigFile(t, slices.Concat([]string{
		"offsets.topic.num.partitions=2", "transaction.state.log.num.partitions=2",
		"share.coordinator.state.topic.num.partitions=2", "group.initial.rebalance.delay.ms=0",
		"transaction.abort.timed.out.transaction.cleanup.interval.ms=" + never, "log.retention.check.interval.ms=" + never,
		"offsets.retention.check.interval.ms=" + never, "offsets.retention.minutes=50000000",
		"group.consumer.max.session.timeout.ms=1800000", "group.consumer.session.timeout.ms=1800000",
		"group.streams.max.session.timeout.ms=1800000", "group.streams.session.timeout.ms=1800000"}, configs)...)
	if nodes == 1 {
		return &Cluster{Nodes: []*Node{StandaloneIn(t, filepath.Join(t.TempDir(), "node-1"), "--config", file)}}
	}
	return NewCluster(t, nodes, "--config", file)
}

// StartAll starts the nodes, and waits until each of them knows the present addresses of all.
func (c *Cluster) StartAll(t *testing.T, program string) {
	t.Helper()
	for _, n := range c.Nodes {
		n.Program = program
		n.Launch(t)
	}
	for _, n := range c.Nodes {
		n.WaitLine(t, ReadyLine, 30*time.Second)
		cl := Client(t, []string{n.Addr})
		Eventually(t, 30*time.Second, "the addresses of all nodes", func() error {
			m, err := kmsg.NewPtrMetadataRequest().RequestWith(Within(t), cl.SeedBrokers()[0])
			if err != nil {
				return err
			}
			if len(m.Brokers) != len(c.Nodes) || slices.ContainsFunc(m.Brokers,
				func(b kmsg.MetadataResponseBroker) bool {
					return c.Nodes[b.NodeID-1].Addr != fmt.Sprintf("localhost:%d", b.Port)
				}) {
				return fmt.Errorf("%+v", m.Brokers)
			}
			return nil
		})
		cl.Close()
	}
}

// OpenReleaseData starts a program on a copy of the recorded data.
func OpenReleaseData(t *testing.T, f Fixture, program string) *Cluster {
	t.Helper()
	c := ReleaseCluster(t, f.Nodes)
	if err := UnpackDir(f.By.File(f.Name+".tar.zst"), filepath.Dir(c.Nodes[0].Dir)); err != nil {
		t.Fatal(err)
	}
	c.StartAll(t, program)
	return c
}

func WriteTransaction(t *testing.T, cl *kgo.Client, value string, commit kgo.TransactionEndTry) {
	t.Helper()
	if err := errors.Join(cl.BeginTransaction(), cl.ProduceSync(Within(t), kgo.StringRecord(value)).FirstErr(),
		cl.EndTransaction(Within(t), commit)); err != nil {
		t.Fatal(err)
	}
}
