//go:build e2e

package replication

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestRestartOnOneCore restarts one of three nodes that share a core and 50,000 idle partitions (CHRONIK_COUNT). The
// only elections must be the transfers of that node's leaderships.
func TestRestartOnOneCore(t *testing.T) {
	suite.Require(t, suite.Extended)
	suite.Alone(t)
	partitions := suite.Count(t, 50_000, 50_000) / 1000 * 1000
	c := e2e.NewCluster(t, 3, "--config", e2e.ConfigFile(t, "auto.leader.rebalance.enable=false"))
	core := e2e.ProcField(t, os.Getpid(), "status", `Cpus_allowed_list:\s+(\d+)`)
	for _, n := range c.Nodes {
		n.Before = []string{"taskset", "-c", fmt.Sprint(core)}
		n.Launch(t)
	}
	for _, n := range c.Nodes {
		n.WaitLine(t, e2e.ReadyLine, time.Minute)
	}
	for i := range partitions / 1000 {
		e2e.CreateTopic(t, c.Addrs(), fmt.Sprint("crowd-", i), 1000, 3, nil)
	}
	whole(t, c, partitions)
	n := c.Nodes[2]
	before := epochs(t, c)
	led := sum(t, "chronik_partitions_led", c.Nodes[2:])
	from := time.Now()
	n.Signal(syscall.SIGTERM)
	n.WaitExit(t, 5*time.Minute)
	t.Logf("stopped after %v", time.Since(from))
	if kept := sum(t, "chronik_partitions_led", c.Nodes[:2]); kept < partitions {
		t.Errorf("%d partitions have no leader", partitions-kept)
	}
	n.Launch(t)
	n.WaitLine(t, e2e.ReadyLine, 5*time.Minute)
	whole(t, c, partitions)
	e2e.Resting(t, c.Nodes...)
	t.Logf("in sync after %v", time.Since(from))
	if elections := epochs(t, c) - before; elections > led {
		t.Errorf("%d elections for %d leaderships", elections, led)
		cause := regexp.MustCompile(`level=(WARN|ERROR)|peer (dis)?connected`)
		for i, n := range c.Nodes {
			lines := slices.DeleteFunc(n.Lines(), func(l string) bool { return !cause.MatchString(l) })
			t.Logf("node %d:\n%s", i+1, strings.Join(lines[max(0, len(lines)-30):], "\n"))
		}
	}
	calm(t, c.Nodes...)
	e2e.Idle(t, 20*time.Second, 100, c.Nodes...) // includes the collections that follow the work
	e2e.Idle(t, time.Minute, 5, c.Nodes...)
}
