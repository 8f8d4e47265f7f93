//go:build e2e

package replication

import (
	"context"
	"fmt"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestCrowdedCluster does to three nodes with thousands of replicas each what wakes all groups at once: all nodes
// are killed, one is stopped, and one loses its disk. Each time the cluster must come to rest, and not keep itself
// busy with elections. CHRONIK_COUNT is the number of partitions (2,000); with 10,000, figures are noted.
func TestCrowdedCluster(t *testing.T) {
	suite.Require(t, suite.Extended)
	suite.Alone(t)
	const topics = 10
	partitions := suite.Count(t, 2000, 2000)
	note := func(name string, v float64) {
		if t.Logf("%s: %.2f", name, v); partitions == 10_000 {
			e2e.Figure(t, "crowded "+name, v)
		}
	}
	c := e2e.StartCluster(t, 3, "--config", e2e.ConfigFile(t, "auto.leader.rebalance.enable=false"))
	for i := range topics {
		e2e.CreateTopic(t, c.Addrs(), fmt.Sprint("crowd-", i), int32(partitions/topics), 3, nil)
	}
	e2e.Resting(t, c.Nodes...)
	if partitions == 10_000 {
		calm(t, c.Nodes...)
		percent, resident := e2e.Idle(t, time.Minute, 5, c.Nodes...)
		note("CPU", percent)
		note("memory", float64(resident)/1e6)
	}

	from := restartAll(t, c)
	ledBy(t, partitions, c.Nodes...)
	note("restart", time.Since(from).Seconds())
	e2e.Resting(t, c.Nodes...)
	if partitions == 10_000 {
		calm(t, c.Nodes...)
		_, resident := e2e.Idle(t, 5*time.Second, 5, c.Nodes...)
		note("memory", float64(resident)/1e6)
	}

	c.Nodes[0].Signal(syscall.SIGTERM)
	if code := c.Nodes[0].WaitExit(t, 10*time.Second); code != 0 {
		t.Fatalf("after SIGTERM the exit code is %d", code)
	}
	c.Nodes[0].Restart(t)
	whole(t, c, partitions)
	e2e.Resting(t, c.Nodes...)

	lost := c.Nodes[2]
	from = time.Now()
	lost.Kill()
	ledBy(t, partitions, c.Nodes[:2]...)
	note("failover", time.Since(from).Seconds())

	if err := os.RemoveAll(lost.Dir); err != nil {
		t.Fatal(err)
	}
	e2e.CreateTopic(t, c.Addrs()[:2], "live", 4, 2, nil)
	load := e2e.StartLoad(t, c.Addrs()[:2], "live", 1, 50)
	before := epochs(t, c)
	from = time.Now()
	lost.Restart(t)
	whole(t, c, partitions)
	note("wipe", time.Since(from).Seconds())
	note("elections", float64(epochs(t, c)-before))
	load.Verify(t)
	e2e.Resting(t, c.Nodes...)
}

// slowly is Eventually for a question that costs a crowded node some time: it is asked four times a second.
func slowly(t *testing.T, what string, cond func() error) {
	t.Helper()
	tick := time.NewTicker(250 * time.Millisecond)
	defer tick.Stop()
	e2e.Eventually(t, 5*time.Minute, what, func() error {
		<-tick.C
		return cond()
	})
}

// sum adds up a metric of some nodes.
func sum(t *testing.T, name string, nodes []*e2e.Node) (all int) {
	t.Helper()
	for _, n := range nodes {
		all += int(e2e.Metric(t, n, name))
	}
	return all
}

// ledBy waits until some nodes together lead a number of partitions.
func ledBy(t *testing.T, partitions int, nodes ...*e2e.Node) {
	t.Helper()
	slowly(t, "leaders", func() error {
		if led := sum(t, "chronik_partitions_led", nodes); led < partitions {
			return fmt.Errorf("%d of %d partitions have one", led, partitions)
		}
		return nil
	})
}

// whole waits until all partitions have a leader and all replicas in sync, and nearly all rest, which those that
// are being reassigned do not.
func whole(t *testing.T, c *e2e.Cluster, partitions int) {
	t.Helper()
	ledBy(t, partitions, c.Nodes...)
	slowly(t, "all replicas in sync", func() error {
		if awake := e2e.Metric(t, c.Nodes[1], "chronik_replicas_awake"); awake > 10 {
			return fmt.Errorf("%d replicas are awake", awake)
		}
		if n := sum(t, "chronik_partitions_under_replicated", c.Nodes); n > 0 {
			return fmt.Errorf("%d partitions lack one", n)
		}
		return nil
	})
}

// epochs adds up the leader epochs of all partitions, as the first node knows them.
func epochs(t *testing.T, c *e2e.Cluster) (all int) {
	t.Helper()
	cl := e2e.Client(t, c.Addrs()[:1])
	defer cl.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	m, err := kadm.NewClient(cl).Metadata(ctx)
	if err != nil {
		t.Fatal(err)
	}
	m.Topics.EachPartition(func(p kadm.PartitionDetail) { all += int(p.LeaderEpoch) })
	return all
}
