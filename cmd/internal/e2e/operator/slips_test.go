//go:build e2e

package operator

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestOperatorSlips starts a cluster from one template. Then an empty node joins with the id of a running one, and
// a node's volume is rolled back.
func TestOperatorSlips(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	c := e2e.NewCluster(t, 3)
	peers := fmt.Sprintf("1@localhost:%d,2@localhost:%d,3@localhost:%d", c.Peer[0], c.Peer[1], c.Peer[2])
	for i, n := range c.Nodes {
		n.Args = []string{"--node-id", "ordinal+1", "raft-cluster", "--peers", peers, "--bootstrap"}
		n.Env = []string{fmt.Sprint("HOSTNAME=chronik-", i), "CHRONIK_DATA_DIR=" + n.Dir,
			"CHRONIK_KAFKA_PORT=" + strings.TrimPrefix(n.Addr, "localhost:"), "CHRONIK_METRICS_PORT=0"}
		n.Launch(t)
	}
	for _, n := range c.Nodes {
		n.WaitLine(t, `leader=\d for __meta-0`, 30*time.Second)
	}
	e2e.CreateTopic(t, c.Addrs(), "kept", 3, 3, nil)
	c.AwaitInSync(t, "kept")

	ports := e2e.FreePorts(t, 2)
	twin := e2e.Start(t, "twin", t.TempDir(), nil, e2e.Binary(t), "--node-id", "3", "--advertised-addr", "localhost",
		"--kafka-port", fmt.Sprint(ports[0]), "--metrics-port", "0", "raft-cluster",
		"--raft-addr", fmt.Sprint("localhost:", ports[1]), "--join", fmt.Sprint("localhost:", c.Peer[0]))
	twin.WaitLine(t, `node id 3 is taken`, 30*time.Second)
	if code := twin.WaitExit(t, 30*time.Second); code != 1 {
		t.Errorf("exit code %d", code)
	}

	n := c.Nodes[2]
	n.Kill()
	old := filepath.Join(t.TempDir(), "old")
	if err := os.CopyFS(old, os.DirFS(n.Dir)); err != nil {
		t.Fatal(err)
	}
	n.Restart(t)
	load := e2e.StartLoad(t, c.Addrs(), "kept", 1, 100)
	load.AwaitMore(t, 100, 30*time.Second)
	c.AwaitInSync(t, "kept")
	load.AwaitMore(t, 100, 30*time.Second)
	n.Kill()
	if err := os.RemoveAll(n.Dir); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(old, n.Dir); err != nil {
		t.Fatal(err)
	}
	n.Launch(t)
	n.RolledBack = true
	n.WaitLine(t, `rolled-back data was set aside`, time.Minute)
	c.AwaitInSync(t, "kept")
	c.AwaitMetaVoters(t, 3)
	c.Nodes[0].Kill()
	load.AwaitMore(t, 20, 30*time.Second)
	c.Nodes[0].Restart(t)
	load.Verify(t)
}
