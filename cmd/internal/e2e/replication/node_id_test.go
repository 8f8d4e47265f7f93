//go:build e2e

package replication

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestNodeIDTaken starts a new node with the id of a running one. The new node must report that, and the
// running one must not be affected.
func TestNodeIDTaken(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	c := e2e.StartCluster(t, 3)
	e2e.CreateTopic(t, c.Addrs(), "kept", 3, 3, nil)
	c.AwaitInSync(t, "kept")
	leader := c.MetaLeader(t)
	lost := func() (n int) {
		for _, l := range leader.Lines() {
			if strings.Contains(l, "peer disconnected") {
				n++
			}
		}
		return n
	}
	before := lost()
	for _, id := range []int{leader.ID%3 + 1, leader.ID} {
		ports := e2e.FreePorts(t, 3)
		n := &e2e.Node{ID: id, Dir: filepath.Join(t.TempDir(), "data")}
		n.Args = []string{"--node-id", fmt.Sprint(id), "--kafka-port", fmt.Sprint(ports[0]), "--metrics-port", fmt.Sprint(ports[1]), "--data-dir", n.Dir,
			"--advertised-addr", "localhost", "raft-cluster", "--raft-addr", fmt.Sprintf("localhost:%d", ports[2]), "--join", fmt.Sprintf("localhost:%d", c.Peer[leader.ID-1])}
		n.Launch(t)
		n.WaitLine(t, fmt.Sprintf(`node (id )?%d is (taken|running).*hoose another --node-id`, id), 10*time.Second)
		n.Kill()
	}
	if n := lost() - before; n > 0 {
		t.Errorf("%d links to nodes that run were lost", n)
	}
	c.AwaitInSync(t, "kept")
}
