//go:build e2e

package replication

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestRefusals checks that invalid settings are refused, with the flag at fault and the remedy.
func TestRefusals(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	dir := t.TempDir()
	raft := func(flags ...string) []string {
		return append([]string{"--data-dir", dir, "--node-id", "1", "--advertised-addr", "localhost", "raft-cluster"}, flags...)
	}
	e2e.Refused(t, []string{"--data-dir", dir, "--advertised-addr", "localhost", "raft-cluster", "--bootstrap"}, "--node-id")
	e2e.Refused(t, []string{"--data-dir", dir, "--node-id", "1", "raft-cluster", "--bootstrap"}, "--advertised-addr")
	e2e.Refused(t, raft("--peers", "nonsense"), "--peers")
	e2e.Refused(t, raft("--peers", "2@a:1,2@b:1"), "--peers", "2")
	e2e.Refused(t, []string{"--data-dir", dir, "--advertised-addr", "0.0.0.0"}, "--advertised-addr")
	e2e.Refused(t, []string{"--data-dir", dir, "--advertised-addr", "localhost:9092", "--advertised-port", "9093"}, "--advertised-port")
	e2e.Refused(t, []string{"--raft-addr", "0.0.0.0:9192", "raft-cluster", "--node-id", "1"}, "chronik-server --node-id 1", "raft-cluster --raft-addr 0.0.0.0:9192")
	e2e.Refused(t, []string{"standalone", "--kafka-port", "9092"}, "chronik-server --kafka-port 9092 standalone")
	e2e.Refused(t, []string{"--kafka-prot", "1"}, "--kafka-port")
	e2e.Refused(t, []string{"--peers", "2@b:1"}, "multi-node needs raft-cluster")
	e2e.Refused(t, []string{"--config", e2e.ConfigFile(t, "ssl.client.auht=required")}, "ssl.client.auth")
	e2e.Refused(t, []string{"stnadalone"}, "standalone")
	n := e2e.StartStandalone(t)
	e2e.Refused(t, append([]string(nil), n.Args...), "--metrics-port", "in use")
	e2e.Refused(t, append(append([]string(nil), n.Args...), "--metrics-port", "0"), "more than once")
	other := e2e.FreePorts(t, 2)
	e2e.Refused(t, []string{"--kafka-port", fmt.Sprint(other[0]), "--metrics-port", fmt.Sprint(other[1]), "--data-dir", n.Dir}, "--data-dir", "another process")
	port := strings.TrimPrefix(n.Addr, "localhost:")
	e2e.Refused(t, []string{"--kafka-port", port, "--metrics-port", fmt.Sprint(other[1]), "--data-dir", t.TempDir()}, "--kafka-port", "in use")
	n.Kill()
	e2e.Refused(t, []string{"--kafka-port", fmt.Sprint(other[0]), "--metrics-port", fmt.Sprint(other[1]), "--node-id", "7", "--data-dir", n.Dir}, "--node-id", "7")
	n.Damaged = true
	format := filepath.Join(n.Dir, "format.json")
	b, err := os.ReadFile(format)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(format, []byte(strings.Replace(string(b), `"Version": 1`, `"Version": 99`, 1)), 0o644); err != nil {
		t.Fatal(err)
	}
	e2e.Refused(t, []string{"--kafka-port", fmt.Sprint(other[0]), "--metrics-port", fmt.Sprint(other[1]), "--data-dir", n.Dir}, "--data-dir")
}

// TestStandaloneOnClusterDirectory checks that a standalone node refuses the directory of a node of a
// cluster.
func TestStandaloneOnClusterDirectory(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	c := e2e.StartCluster(t, 3)
	c.Nodes[0].WaitLine(t, `leader=\d for __meta-0`, 20*time.Second)
	c.StopAll(t)
	ports := e2e.FreePorts(t, 2)
	e2e.Refused(t, []string{"--kafka-port", fmt.Sprint(ports[0]), "--metrics-port", fmt.Sprint(ports[1]), "--data-dir", c.Nodes[0].Dir}, "multi-node needs raft-cluster",
		fmt.Sprintf("raft-cluster --raft-addr 0.0.0.0:%d\n", c.Peer[0]))
}

// readyz is what a node says of itself.
func readyz(t testing.TB, n *e2e.Node) string {
	t.Helper()
	s, err := n.Get("/readyz")
	if err != nil {
		return err.Error()
	}
	return s
}

// TestLoneNodeWaits checks that a node without its peers says which ones it waits for, and does not end,
// since they may start later.
func TestLoneNodeWaits(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	c := e2e.NewCluster(t, 3)
	c.Nodes[1].Launch(t)
	c.Nodes[1].WaitLine(t, `waiting for node 1 at localhost:\d+, node 3 at localhost:\d+`, 15*time.Second)
	if why := readyz(t, c.Nodes[1]); !strings.Contains(why, "waiting for node 1") {
		t.Fatalf("/readyz: %s", why)
	}
	c.Nodes[0].Launch(t)
	c.Nodes[2].Launch(t)
	for _, n := range c.Nodes {
		n.WaitLine(t, `leader=\d for __meta-0`, 20*time.Second)
		e2e.Eventually(t, 10*time.Second, "ready", func() error {
			if s := readyz(t, n); s != "ready" {
				return fmt.Errorf("%s", s)
			}
			return nil
		})
	}
}

// TestPeerListsDisagree checks that lists of peers that disagree are refused on both sides.
func TestPeerListsDisagree(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	c := e2e.NewCluster(t, 3)
	for i, a := range c.Nodes[1].Args {
		if a == "--peers" {
			c.Nodes[1].Args[i+1] = strings.Split(c.Nodes[1].Args[i+1], ",")[0]
		}
	}
	for _, n := range c.Nodes[:2] {
		n.Launch(t)
	}
	for _, n := range c.Nodes[:2] {
		n.WaitLine(t, `peer lists differ`, 20*time.Second)
	}
}

// TestWipedNode deletes the directory of a node under load. It must be admitted again without an operator,
// with a new identity, and vote only when it has caught up. Then the other two are killed in turn, and
// nothing may be missing. The old directory must never be admitted again.
func TestWipedNode(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	c := e2e.StartCluster(t, 3)
	e2e.CreateTopic(t, c.Addrs(), "kept", 3, 3, nil)
	load := e2e.StartLoad(t, c.Addrs(), "kept", 2, 100)
	load.AwaitMore(t, 100, 20*time.Second)
	load.Fill(t, 60, 900_000, 3)
	c.Nodes[2].Kill()
	old := c.Nodes[2].Dir + "-old"
	if err := os.Rename(c.Nodes[2].Dir, old); err != nil {
		t.Fatal(err)
	}
	c.Nodes[2].Restart(t)
	load.AwaitMore(t, 100, 20*time.Second)
	c.AwaitInSync(t, "kept")
	c.AwaitMetaVoters(t, 3)
	said := false
	for _, n := range c.Nodes[:2] {
		for _, l := range n.Lines() {
			said = said || strings.Contains(l, "its data directory was wiped or replaced")
		}
	}
	if !said {
		t.Error("nobody says that the directory was wiped")
	}
	for _, i := range []int{0, 1} {
		c.Nodes[i].Kill()
		load.AwaitMore(t, 100, 20*time.Second)
		c.Nodes[i].Restart(t)
		c.AwaitInSync(t, "kept")
	}
	load.Verify(t)
	c.Nodes[2].Kill()
	if err := os.RemoveAll(c.Nodes[2].Dir); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(old, c.Nodes[2].Dir); err != nil {
		t.Fatal(err)
	}
	c.Nodes[2].Launch(t)
	c.Nodes[2].WaitLine(t, `a replaced data directory cannot rejoin`, 20*time.Second)
	awaitProbe(t, c.Nodes[2], "/can-stop", "yes")
	e2e.Eventually(t, 10*time.Second, "/readyz says so", func() error {
		if s := readyz(t, c.Nodes[2]); !strings.Contains(s, "replaced") {
			return fmt.Errorf("%s", s)
		}
		return nil
	})
}

// TestJoin lets a cluster grow from one node to three under load. Nodes join with the address of any member,
// and topics get their replicas.
func TestJoin(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	c := e2e.NewCluster(t, 3)
	for i, n := range c.Nodes {
		at := slices.Index(n.Args, "--peers")
		n.Args = slices.Delete(n.Args, at, at+2)
		if i > 0 {
			n.Args = append(n.Args, "--join", fmt.Sprintf("localhost:%d", c.Peer[0]))
		}
	}
	c.Nodes[0].Restart(t)
	one := []string{c.Nodes[0].Addr}
	e2e.CreateTopic(t, one, "grows", 3, 1, nil)
	load := e2e.StartLoad(t, c.Addrs(), "grows", 2, 100)
	load.Fill(t, 60, 900_000, 3)
	for _, n := range c.Nodes[1:] {
		n.Restart(t)
		n.WaitLine(t, `leader=\d for __meta-0`, 20*time.Second)
	}
	cl := e2e.Client(t, c.Addrs())
	defer cl.Close()
	adm := kadm.NewClient(cl)
	for p := range int32(3) {
		reassign(t, adm, "grows", p, p+1, (p+1)%3+1, (p+2)%3+1)
	}
	settled(t, adm, "grows", map[int32][]int32{0: {1, 2, 3}, 1: {2, 3, 1}, 2: {3, 1, 2}})
	c.AwaitMetaVoters(t, 3)
	for _, n := range c.Nodes {
		load.AwaitMore(t, 100, 20*time.Second)
		n.Kill()
		load.AwaitMore(t, 50, 20*time.Second)
		n.Restart(t)
		c.AwaitInSync(t, "grows")
	}
	load.Verify(t)
	c.StopAll(t)
	for p := range 3 {
		c.SameOnDisk(t, fmt.Sprintf("grows-%d", p))
	}
}

// TestSecret checks that nodes with different secrets cannot communicate.
func TestSecret(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	c := e2e.NewCluster(t, 3)
	for i, n := range c.Nodes {
		n.Env = []string{fmt.Sprintf("CHRONIK_CLUSTER_SECRET=secret-%d", i/2)}
		n.Launch(t)
	}
	c.Nodes[0].WaitLine(t, `node 3 has a different --cluster-secret`, 20*time.Second)
	for _, n := range c.Nodes {
		n.Kill()
		n.Env = []string{"CHRONIK_CLUSTER_SECRET=one"}
		n.Launch(t)
	}
	for _, n := range c.Nodes {
		n.WaitLine(t, `leader=\d for __meta-0`, 20*time.Second)
	}
}

// TestCatchUp: while a node is down, far more is written than stays in memory. It must catch up from
// segments. Then the other two are killed in turn, and nothing may be missing.
func TestCatchUp(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	c := e2e.StartCluster(t, 3)
	configs := map[string]*string{}
	e2e.CreateTopic(t, c.Addrs(), "behind", 3, 3, configs)
	c.AwaitInSync(t, "behind")
	c.Nodes[2].Kill()
	load := e2e.StartLoad(t, c.Addrs(), "behind", 2, 200)
	load.AwaitMore(t, 500, 30*time.Second)
	e2e.CreateTopic(t, c.Addrs(), "bulk", 3, 3, nil)
	for p := range int32(3) {
		c.Leader(t, "bulk", p)
	}
	// More than the leaders keep in memory for it, and little enough for the slowest pace of a copy.
	bulk := e2e.StartLoad(t, c.Addrs(), "bulk", 1, 10)
	bulk.Fill(t, 150, 900_000, 3)
	c.Nodes[2].Restart(t)
	c.Nodes[2].WaitLine(t, `segments copied.*partition=bulk-`, 60*time.Second)
	c.AwaitInSync(t, "behind")
	c.AwaitInSync(t, "bulk")
	for _, n := range c.Nodes[:2] {
		n.Kill()
		load.AwaitMore(t, 100, 30*time.Second)
		n.Restart(t)
		c.AwaitInSync(t, "bulk")
		c.AwaitInSync(t, "behind")
	}
	load.Verify(t)
	bulk.Verify(t)
	c.StopAll(t)
	for p := range 3 {
		c.SameOnDisk(t, fmt.Sprintf("bulk-%d", p))
		c.SameOnDisk(t, fmt.Sprintf("behind-%d", p))
	}
}

// TestChroot checks that the static binary runs in an otherwise empty root directory.
func TestChroot(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	if os.Getuid() != 0 {
		e2e.Unavailable(t, "chroot needs root")
	}
	dir := t.TempDir()
	if out, err := e2e.Run(t, 5*time.Minute, "", "env", "CGO_ENABLED=0", "go", "build", "-trimpath", "-o", filepath.Join(dir, "chronik-server"), "chronik/cmd/chronik-server"); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	ports := e2e.FreePorts(t, 2)
	p := e2e.Start(t, "chroot", dir, nil, "chroot", dir, "/chronik-server", "--kafka-port", fmt.Sprint(ports[0]), "--metrics-port", fmt.Sprint(ports[1]), "--data-dir", "/data")
	p.WaitLine(t, e2e.ReadyLine, 20*time.Second)
	e2e.CreateTopic(t, []string{fmt.Sprintf("localhost:%d", ports[0])}, "alone", 1, 1, nil)
	p.Signal(syscall.SIGTERM)
	if code := p.WaitExit(t, 5*time.Second); code != 0 {
		t.Fatalf("it exited with %d", code)
	}
}
