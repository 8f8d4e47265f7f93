//go:build e2e

package replication

import (
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// leadersOf returns leader and leader epoch of each partition, and which of its replicas is preferred, as one of the nodes has it.
func leadersOf(t testing.TB, c *e2e.Cluster, topic string) (leaders, epochs, preferred map[int32]int32, err error) {
	t.Helper()
	return e2e.LeadersAt(t, topic, c.Addrs()...)
}

// TestLeadersGoBack checks that some time after a node is back, leadership returns to the preferred replicas
// by itself, once, and without errors for clients.
func TestLeadersGoBack(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	c := e2e.StartCluster(t, 3, "--config", e2e.ConfigFile(t, "leader.imbalance.check.interval.seconds=1"))
	e2e.CreateTopic(t, c.Addrs(), "back", 9, 3, nil)
	c.AwaitInSync(t, "back")
	load := e2e.StartLoad(t, c.Addrs(), "back", 2, 200)
	asPreferred := func() error {
		leaders, _, preferred, err := c.Agreed(t, "back")
		for p, l := range leaders {
			if l != preferred[p] {
				err = fmt.Errorf("partition %d is led by %d, preferred is %d", p, l, preferred[p])
			}
		}
		return err
	}
	e2e.Eventually(t, time.Minute, "preferred leaders", asPreferred)
	c.Nodes[1].Kill()
	e2e.Eventually(t, 30*time.Second, "other leaders", func() error { return leadsNothing(t, c, "back", c.Nodes[1]) })
	c.Nodes[1].Restart(t)
	e2e.Eventually(t, time.Minute, "preferred leaders again", asPreferred)
	agreedEpochs := func() (epochs map[int32]int32) {
		e2e.Eventually(t, 10*time.Second, "nodes that agree", func() (err error) {
			_, epochs, _, err = c.Agreed(t, "back")
			return err
		})
		return epochs
	}
	e2e.Eventually(t, time.Minute, "leaders that stay", func() error { // on a machine that pauses there may be an election for good reason
		before := agreedEpochs()
		load.AwaitMore(t, 1000, 30*time.Second) // several checks
		if after := agreedEpochs(); !maps.Equal(before, after) {
			return fmt.Errorf("leaders go on moving: epochs %v, then %v", before, after)
		}
		return nil
	})
	if handedHome(t, c) == 0 {
		t.Error("nobody counted that it handed a leadership to a preferred replica")
	}
	load.Verify(t)
}

// handedHome is how many leaderships the nodes handed to preferred replicas.
func handedHome(t testing.TB, c *e2e.Cluster) (n int64) {
	for _, node := range c.Nodes {
		n += e2e.Metric(t, node, `chronik_leaderships_handed_over_total\{why="preferred"\}`)
	}
	return n
}

// TestLeadersStay checks that leadership does not return if auto.leader.rebalance.enable is false.
func TestLeadersStay(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	c := e2e.StartCluster(t, 3, "--config", e2e.ConfigFile(t, "leader.imbalance.check.interval.seconds=1", "auto.leader.rebalance.enable=false"))
	e2e.CreateTopic(t, c.Addrs(), "stay", 6, 3, nil)
	c.AwaitInSync(t, "stay")
	load := e2e.StartLoad(t, c.Addrs(), "stay", 2, 200)
	c.Nodes[1].Kill()
	e2e.Eventually(t, 30*time.Second, "other leaders", func() error { return leadsNothing(t, c, "stay", c.Nodes[1]) })
	c.Nodes[1].Restart(t)
	c.AwaitInSync(t, "stay")
	load.AwaitMore(t, 1000, 30*time.Second) // several checks
	if n := handedHome(t, c); n > 0 {
		t.Errorf("%d leaderships were handed to preferred replicas", n)
	}
	load.Verify(t)
}

// TestSlowDisk checks that a node whose disk does not respond hands over its leaderships, so that writes
// continue.
func TestSlowDisk(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	e2e.Needs(t, "strace")
	c := e2e.StartCluster(t, 3)
	e2e.CreateTopic(t, c.Addrs(), "slow", 6, 3, nil)
	c.AwaitInSync(t, "slow")
	load := e2e.StartLoad(t, c.Addrs(), "slow", 2, 200)
	load.AwaitMore(t, 200, 20*time.Second)
	victim := c.Leader(t, "slow", 0)
	strace := exec.Command("strace", "-f", "-qq", "-o", filepath.Join(t.TempDir(), "trace"), "-p", fmt.Sprint(victim.Cmd.Process.Pid),
		"-e", "trace=fdatasync", "-e", "inject=fdatasync:delay_enter=2500000")
	if err := strace.Start(); err != nil {
		t.Fatal(err)
	}
	began := time.Now()
	victim.WaitLine(t, "disk stalled", 20*time.Second)
	e2e.Eventually(t, 20*time.Second, "leaders elsewhere", func() error { return leadsNothing(t, c, "slow", victim) })
	t.Logf("leads nothing any more after %v", time.Since(began).Round(10*time.Millisecond))
	took := load.AwaitMore(t, 1000, 20*time.Second)
	t.Logf("1000 records in %v beside a disk that takes 2.5 s for a sync", took.Round(10*time.Millisecond))
	_ = strace.Process.Signal(syscall.SIGTERM)
	_ = strace.Wait()
	victim.WaitLine(t, "disk recovered from stall", 20*time.Second)
	c.AwaitInSync(t, "slow")
	load.Verify(t)
}

func leadsNothing(t testing.TB, c *e2e.Cluster, topic string, n *e2e.Node) error {
	leaders, _, _, err := leadersOf(t, c, topic)
	for p, l := range leaders {
		if l == int32(n.ID) {
			err = fmt.Errorf("node %d leads partition %d", l, p)
		}
	}
	return err
}

// TestFullDiskMovesLeaders checks that a node with a full disk hands over its leaderships, so that writes
// continue, and catches up when there is room again.
func TestFullDiskMovesLeaders(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	dir := e2e.SmallDisk(t, "400m")
	c := e2e.NewCluster(t, 3)
	c.Nodes[0].MoveData(filepath.Join(dir, "data"))
	for _, n := range c.Nodes {
		n.Launch(t)
	}
	for _, n := range c.Nodes {
		n.WaitLine(t, e2e.ReadyLine, 30*time.Second)
	}
	e2e.CreateTopic(t, c.Addrs(), "room", 6, 3, nil)
	c.AwaitInSync(t, "room")
	load := e2e.StartLoad(t, c.Addrs(), "room", 2, 200)
	load.AwaitMore(t, 200, 20*time.Second)
	ballast := filepath.Join(dir, "ballast")
	e2e.Fill(t, ballast)
	filling, stop := context.WithCancel(context.Background())
	defer stop()
	filled := make(chan struct{})
	go func() {
		defer close(filled)
		load.FillUntil(t, filling, 10_000, 500_000, 6)
	}()
	c.Nodes[0].WaitLine(t, "disk full", time.Minute)
	stop()
	<-filled
	e2e.Eventually(t, 30*time.Second, "leaders where there is room", func() error { return leadsNothing(t, c, "room", c.Nodes[0]) })
	load.AwaitMore(t, 500, 30*time.Second)
	if err := os.Remove(ballast); err != nil {
		t.Fatal(err)
	}
	c.Nodes[0].WaitLine(t, "disk space available again", 30*time.Second)
	c.AwaitInSync(t, "room")
	load.Verify(t)
}
