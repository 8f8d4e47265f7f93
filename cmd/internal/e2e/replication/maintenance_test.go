//go:build e2e

package replication

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

func awaitProbe(t *testing.T, n *e2e.Node, path, prefix string) {
	t.Helper()
	e2e.Eventually(t, 2*time.Minute, fmt.Sprintf("%q at %s of node %d", prefix, path, n.ID), func() error {
		got, err := n.Get(path)
		if err == nil && !strings.HasPrefix(got, prefix) {
			return errors.New(got)
		}
		return err
	})
}

func awaitOutput(cli e2e.CommandLine, line string, code int, text string) {
	cli.Helper()
	e2e.Eventually(cli.T, time.Minute, line, func() error {
		if got := cli.Try("", line); got.Code != code || !strings.Contains(got.Stdout, text) {
			return fmt.Errorf("%+v", got)
		}
		return nil
	})
}

func awaitLeading(t *testing.T, n *e2e.Node, leads bool) {
	t.Helper()
	e2e.Eventually(t, time.Minute, "leadership to move", func() error {
		if led := e2e.Metric(t, n, "chronik_partitions_led"); (led > 0) != leads {
			return fmt.Errorf("node %d leads %d partitions", n.ID, led)
		}
		return nil
	})
}

// TestMaintenance follows the manual's procedure for restarting a node.
func TestMaintenance(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	c := e2e.StartCluster(t, 3, "--override", "leader.imbalance.check.interval.seconds=1")
	cli := e2e.CommandLine{T: t, Addrs: c.Addrs()}
	e2e.CreateTopic(t, c.Addrs(), "orders", 6, 3, nil)
	n := c.MetaLeader(t)
	other, id := c.Nodes[n.ID%3], fmt.Sprint(n.ID)
	cli.Fails(1, "node 9 is not a cluster member", "cluster can-stop 9")
	cli.Fails(1, "node 9 is not a cluster member", "cluster maintenance on 9")
	awaitOutput(cli, "cluster can-stop 1 2", 1, "orders-0")
	awaitOutput(cli, "cluster maintenance on "+id, 0, "leads nothing")
	cli.Run("cluster can-stop --wait 1m", id)
	n.Stopped(t)
	awaitProbe(t, other, "/can-stop?wait=300ms", "no: metadata quorum")
	awaitOutput(cli, "cluster health", 0, "healthy")
	awaitOutput(cli, "cluster status", 0, "node "+id+": maintenance")

	n.Restart(t)
	awaitProbe(t, n, "/readyz", "ready")
	awaitProbe(t, other, "/can-stop", "yes")
	awaitOutput(cli, "cluster doctor --skip security,"+e2e.MachineChecks, 1, "cluster maintenance off "+id)
	awaitLeading(t, n, false)
	cli.Run("cluster maintenance off", id)
	awaitLeading(t, n, true)

	e2e.CreateTopic(t, c.Addrs(), "pairs", 3, 2, nil)
	n.Kill()
	awaitOutput(cli, "cluster health", 1, "offline partition")
	other.Kill()
	awaitOutput(cli, "cluster health --timeout 4s", 1, "unhealthy: metadata quorum")
	awaitProbe(t, c.Nodes[other.ID%3], "/can-stop", "unknown")
	other.Restart(t)
	awaitProbe(t, other, "/readyz", "ready") // in spite of the offline partitions
}

func TestCordonedLogDirs(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	c := e2e.NewCluster(t, 3)
	c.Nodes[2].Args = append([]string{"--override", "cordoned.log.dirs=*"}, c.Nodes[2].Args...)
	for _, n := range c.Nodes {
		n.Launch(t)
	}
	cli := e2e.CommandLine{T: t, Addrs: c.Addrs()}
	awaitOutput(cli, "cluster status", 0, "node 3: cordoned")
	awaitProbe(t, c.Nodes[1], "/readyz", "ready")
	cli.Fails(1, "use * or the node's data directory", "cluster config set --node 2 cordoned.log.dirs=/elsewhere")
	cli.Run("cluster config set --node 2", "cordoned.log.dirs="+c.Nodes[1].Dir)
	awaitOutput(cli, "cluster status", 0, "node 2: cordoned")
	e2e.CreateTopic(t, c.Addrs(), "orders", 3, 1, nil)
	adm := kadm.NewClient(cli.Client())
	reassign(t, adm, "orders", 0, 3)
	settled(t, adm, "orders", map[int32][]int32{0: {3}, 1: {1}, 2: {1}})
	cli.Run("cluster config set --node 2 cordoned.log.dirs=")
	e2e.CreateTopic(t, c.Addrs(), "pairs", 1, 2, nil)
}
