//go:build e2e

package replication

import (
	"fmt"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestPartialFailures gives five nodes with ACLs and encrypted links, under checked load, a node that has lost all
// links but one, then a slow disk, then slow links.
func TestPartialFailures(t *testing.T) {
	suite.Require(t, suite.Extended)
	suite.Alone(t)
	const partitions = 10
	c := e2e.StartCluster(t, 5, "--enable-fault-injection", "--cluster-secret", "0123456789abcdef0123456789abcdef",
		"--config", e2e.ConfigFile(t, "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n"+
			"allow.everyone.if.no.acl.found=true\nauthorizer.max.staleness.ms=10000"))
	e2e.CreateTopic(t, c.Addrs(), "half", partitions, 3, nil)
	c.AwaitInSync(t, "half")
	load := e2e.StartLoad(t, c.Addrs(), "half", 2, 200)
	doctorSays := func(texts ...string) {
		t.Helper()
		e2e.Eventually(t, 30*time.Second, "the cause in the doctor's report", func() error {
			return e2e.CommandLine{T: t, Addrs: c.Addrs()}.Diagnosis(1, "--skip security", texts...)
		})
	}
	handsOver := func(n *e2e.Node, cause string) {
		t.Helper()
		began := time.Now()
		e2e.Eventually(t, 30*time.Second, "leaders elsewhere", func() error { return leadsNothing(t, c, "half", n) })
		t.Logf("%s: leadership left after %v", cause, time.Since(began))
		doctorSays(cause)
		runFault(t, n, "clear")
		c.AwaitInSync(t, "half")
	}

	last := c.Nodes[4]
	for i, direction := range []string{"both", "to", "from"} {
		runFault(t, last, "add", "drop-link", "--for", "5m", "--node", fmt.Sprint(i+1), "--direction", direction)
	}
	doctorSays("the link to node 5 is cut; node 4 relays")
	cli := e2e.CommandLine{T: t, Addrs: []string{last.Addr}}
	for began := time.Now(); time.Since(began) < 12*time.Second; { // beyond the staleness of ACLs
		load.AwaitEach(t, partitions, 10*time.Second)
	}
	cli.Run("topic create during --partitions 5")
	for p := range 5 {
		cli.Pipe("x\n", fmt.Sprint("topic produce during --partition ", p))
	}
	runFault(t, last, "clear")

	slow := c.Leader(t, "half", 0)
	runFault(t, slow, "add", "slow-fsync", "--for", "5m", "--delay", "500ms")
	handsOver(slow, "the disk is slow")

	slow = c.Leader(t, "half", 0)
	for _, n := range c.Nodes {
		if n != slow {
			runFault(t, slow, "add", "delay-link", "--for", "5m", "--node", fmt.Sprint(n.ID), "--delay", "400ms")
		}
	}
	handsOver(slow, "the peer links are slow")
	load.AwaitEach(t, partitions, 10*time.Second)
	load.Verify(t)
}
