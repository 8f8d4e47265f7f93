//go:build e2e

package replication

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestDedicatedControllers runs three controllers and two brokers from Kafka's files, the brokers first.
func TestDedicatedControllers(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	ports, store := e2e.FreePorts(t, 8), t.TempDir()
	cli, nodes := e2e.CommandLine{T: t}, map[int]*e2e.Node{}
	for id := 5; id >= 1; id-- {
		n := &e2e.Node{ID: id, Dir: t.TempDir(), Addr: fmt.Sprintf("localhost:%d", ports[id]),
			Env: []string{"CHRONIK_OBJECT_STORE=file://" + store}}
		role := "process.roles=controller\nlisteners=CONTROLLER://" + n.Addr
		if id > 3 {
			role = "process.roles=broker\nnum.partitions=2\nlog.retention.ms=123456789\nlisteners=PLAINTEXT://" + n.Addr
			cli.Addrs = append(cli.Addrs, n.Addr)
			// The default ports may belong to another test.
			n.Env = append(n.Env, "CHRONIK_METRICS_PORT=0", fmt.Sprintf("CHRONIK_RAFT_ADDR=localhost:%d", ports[id+2]))
		}
		n.Args = []string{"--config", e2e.ConfigFile(t, role, fmt.Sprint("node.id=", id), "log.dirs="+n.Dir,
			"controller.listener.names=CONTROLLER", "inter.broker.listener.name=PLAINTEXT",
			fmt.Sprintf("controller.quorum.voters=1@localhost:%d,2@localhost:%d,3@localhost:%d", ports[1], ports[2], ports[3]))}
		n.Restart(t)
		nodes[id] = n
	}
	e2e.Eventually(t, time.Minute, "both brokers, and no controller", func() error {
		// A client answers BrokerMetadata from its cache, so each attempt has its own.
		fresh := cli.Client()
		defer fresh.Close()
		m, err := kadm.NewClient(fresh).BrokerMetadata(e2e.Within(t))
		if err == nil && (!slices.Equal(m.Brokers.NodeIDs(), []int32{4, 5}) || m.Controller < 4) {
			return fmt.Errorf("%+v", m)
		}
		return err
	})
	cl := cli.Client(kgo.AllowAutoTopicCreation())
	cli.Must(e2e.Put(t, cl, "t", 100))
	awaitOutput(cli, "cluster status", 0, "node 3: dedicated controller\n\n2 partitions")
	awaitOutput(cli, "cluster autopilot", 0, "NODE")
	awaitOutput(cli, "cluster can-stop 1", 0, "yes")

	cli.CreateBackup()
	awaitOutput(cli, "backup restore-topic t --as copy", 0, "copy")
	e2e.Eventually(t, time.Minute, "the copy has the brokers' retention", func() error {
		got, err := kadm.NewClient(cl).DescribeTopicConfigs(e2e.Within(t), "copy")
		retains := func(c kadm.Config) bool { return c.Key == "retention.ms" && c.MaybeValue() == "123456789" }
		if err == nil && !slices.ContainsFunc(got[0].Configs, retains) {
			return fmt.Errorf("%+v", got)
		}
		return err
	})

	leader := e2e.Decoded[struct{ Controller int }](cli, "cluster status").Controller
	nodes[leader].Kill()
	awaitOutput(cli, "cluster doctor --skip "+e2e.MachineChecks, 1, fmt.Sprintf("node %d is down", leader))
	awaitOutput(cli, fmt.Sprintf("cluster remove-node %d --force", leader), 0, "was removed")
	cli.Must(e2e.Put(t, cl, "u", 100))
}
