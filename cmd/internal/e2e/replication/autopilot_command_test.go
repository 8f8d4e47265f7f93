//go:build e2e

package replication

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestAutopilotCommands heals a dead node, and removes two others with a command that does not wait.
func TestAutopilotCommands(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	c := e2e.StartCluster(t, 4)
	run := func(line string, want ...string) { t.Helper(); c.Command(t, strings.Fields(line), want...) }
	await := func(text string, shown bool) {
		t.Helper()
		e2e.Eventually(t, time.Minute, text, func() error {
			out, err := e2e.Run(t, time.Minute, "", e2e.Binary(t), "cluster", "autopilot", "--bootstrap-server", c.Bootstrap())
			if err != nil || strings.Contains(out, text) != shown {
				return fmt.Errorf("%v\n%s", err, out)
			}
			return nil
		})
	}
	e2e.CreateTopic(t, c.Addrs(), "t", 4, 3, nil)
	load := e2e.StartLoad(t, c.Addrs(), "t", 1, 100)
	load.AwaitMore(t, 100, 20*time.Second)
	c.AwaitInSync(t, "t")
	run("pin t 0 1", "pinned 2 partitions of t")
	run("unpin t 1", "unpinned 1 partition of t")
	c.RefusedCommand(t, []string{"pin", "t", "9"}, "has no partition 9")
	run("config set autopilot.dead.node.timeout.ms=1000")
	c.Nodes[3].Kill()
	await("heal: node 4 is dead", true)
	run("config set autopilot.mode=heal")
	await("0 moves under way, 0 planned", true)
	run("remove-node 4 --force", "node 4 was removed")
	run("set-replication-factor t 1")
	run("autopilot", "1 partition pinned")
	run("remove-node 2 --cancel", "node 2 stays")
	c.RefusedCommand(t, strings.Fields("remove-node 2 3 --timeout 1s"), "continues")
	await("removing", false)
	if s := statusOf(t, c); len(s.Quorum.Voters) != 1 {
		t.Errorf("%+v", s)
	}
	load.AwaitMore(t, 100, 20*time.Second)
	load.Verify(t)
}
