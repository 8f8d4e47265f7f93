//go:build e2e

package replication

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// growing prepares the directory of a standalone node 3, which listens to peers on all addresses, and two that are to come, with
// lower numbers: they open the connections, and have to be told where node 3 is.
func growing(t testing.TB) (c *e2e.Cluster, alone, together []string, coming func(id int, flags ...string)) {
	t.Helper()
	ports, dir := e2e.FreePorts(t, 9), t.TempDir()
	c = &e2e.Cluster{Peer: ports[3:6]}
	own := func(id int) []string {
		return []string{"--kafka-port", fmt.Sprint(ports[id-1]), "--metrics-port", fmt.Sprint(ports[5+id]), "--node-id", fmt.Sprint(id),
			"--data-dir", filepath.Join(dir, fmt.Sprintf("node-%d", id)), "--advertised-addr", "localhost"}
	}
	for id := 1; id <= 3; id++ {
		c.Nodes = append(c.Nodes, &e2e.Node{ID: id, Addr: fmt.Sprintf("localhost:%d", ports[id-1]), Dir: filepath.Join(dir, fmt.Sprintf("node-%d", id))})
	}
	config := e2e.ConfigFile(t, "leader.imbalance.check.interval.seconds=2") // what happens by itself when nothing else does, happens soon
	alone = append(own(3), "--config", config)
	together = append(slices.Clone(alone), "raft-cluster", "--raft-addr", fmt.Sprintf("0.0.0.0:%d", c.Peer[2]))
	coming = func(id int, flags ...string) {
		c.Nodes[id-1].Args = append(append(append(own(id), "--config", config), "raft-cluster", "--raft-addr", fmt.Sprintf("127.0.0.1:%d", c.Peer[id-1])), flags...)
		c.Nodes[id-1].Restart(t)
		c.Nodes[id-1].WaitLine(t, `leader=\d for __meta-0`, 30*time.Second)
	}
	return c, alone, together, coming
}

// offsetsOf are the offsets of a group.
func offsetsOf(t testing.TB, addrs []string, group string) kadm.OffsetResponses {
	t.Helper()
	cl := e2e.Client(t, addrs)
	defer cl.Close()
	var got kadm.OffsetResponses
	e2e.Eventually(t, 30*time.Second, "offsets of "+group, func() (err error) {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		if got, err = kadm.NewClient(cl).FetchOffsets(ctx, group); err == nil {
			err = got.Error()
		}
		return err
	})
	return got
}

// keepOffsets commits offsets, and checks later that they are the same.
func keepOffsets(t testing.TB, addrs []string, group, topic string, partitions int32) (check func()) {
	t.Helper()
	cl := e2e.Client(t, addrs)
	defer cl.Close()
	var want kadm.Offsets
	for p := range partitions {
		want.Add(kadm.Offset{Topic: topic, Partition: p, At: int64(100 + p), LeaderEpoch: -1, Metadata: "kept"})
	}
	e2e.Eventually(t, 30*time.Second, "commits of "+group, func() error {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		done, err := kadm.NewClient(cl).CommitOffsets(ctx, group, want)
		if err == nil {
			err = done.Error()
		}
		return err
	})
	return func() {
		t.Helper()
		got := offsetsOf(t, addrs, group)
		for p := range partitions {
			if o, ok := got.Lookup(topic, p); !ok || o.At != int64(100+p) || o.Metadata != "kept" {
				t.Fatalf("%s of %s-%d: %+v", group, topic, p, o)
			}
		}
	}
}

// TestGrowAndShrink: a standalone node with topics, groups and data becomes a cluster of three on the same
// directory, loses each of its nodes for a while under load, becomes a single node again, and runs
// standalone. No record may be lost or duplicated, and offsets must be kept.
func TestGrowAndShrink(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	c, alone, together, coming := growing(t)
	old := c.Nodes[2]
	old.Args = alone
	old.Restart(t)
	e2e.CreateTopic(t, []string{old.Addr}, "grown", 3, 1, nil)
	load := e2e.StartLoad(t, c.Addrs(), "grown", 2, 100)
	load.Fill(t, 60, 900_000, 3) // more than replicas keep in memory
	load.Observe(t, 3)
	kept := keepOffsets(t, c.Addrs(), "readers", "grown", 3)

	old.Stopped(t)
	old.Args = together
	old.Restart(t)
	load.AwaitMore(t, 100, 20*time.Second)
	coming(1, "--join", fmt.Sprintf("localhost:%d", c.Peer[2]))
	coming(2, "--join", fmt.Sprintf("localhost:%d", c.Peer[2]))
	c.AwaitMetaVoters(t, 3)
	c.Command(t, []string{"set-replication-factor", "grown", "3"}, "3 of 3 partitions done")
	raised(t, c, "__consumer_offsets", 3)
	for _, topic := range []string{"grown", "__consumer_offsets"} {
		c.AwaitInSync(t, topic)
	}
	for _, n := range c.Nodes {
		load.AwaitMore(t, 100, 20*time.Second)
		n.Kill()
		t.Logf("without node %d the next acknowledgement of every partition came after %v", n.ID, load.AwaitEach(t, 3, 20*time.Second))
		kept()
		n.Restart(t)
		c.AwaitInSync(t, "grown")
		c.AwaitInSync(t, "__consumer_offsets")
	}
	kept()

	for i, left := range []int{2, 1} {
		c.Command(t, []string{"set-replication-factor", "--all", fmt.Sprint(left)}, "53 of 53 partitions done")
		c.Command(t, []string{"remove-node", fmt.Sprint(i + 1)}, "was drained and removed from the cluster")
		c.Nodes[i].Stopped(t)
		load.AwaitMore(t, 100, 20*time.Second)
		if left == 2 {
			old.Stopped(t)
			e2e.Refused(t, alone, "belongs to a cluster of 2 nodes", "raft-cluster", "set-replication-factor --all 1", "remove-node 2")
			old.Restart(t)
		}
	}
	kept()
	old.Stopped(t)
	old.Args = alone
	old.Restart(t)
	load.AwaitMore(t, 100, 20*time.Second)
	kept()
	if s := statusOf(t, c); len(s.Nodes) != 1 || len(s.Quorum.Voters) != 1 || s.Leaderless.Count+s.UnderReplicated.Count != 0 {
		t.Fatalf("%+v", s)
	}
	load.Verify(t)
}

// raised waits until every partition of an internal topic has so many replicas, without anybody's doing.
func raised(t testing.TB, c *e2e.Cluster, topic string, replicas int) {
	t.Helper()
	cl := e2e.Client(t, c.Addrs())
	defer cl.Close()
	from := time.Now()
	e2e.Eventually(t, 60*time.Second, "replicas of "+topic, func() error {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		m, err := kadm.NewClient(cl).Metadata(ctx, topic)
		if err != nil {
			return err
		}
		for _, p := range m.Topics[topic].Partitions {
			if len(p.Replicas) != replicas || len(p.ISR) != replicas {
				return fmt.Errorf("partition %d has %v, in sync %v", p.Partition, p.Replicas, p.ISR)
			}
		}
		return nil
	})
	t.Logf("%s has %d replicas after %v", topic, replicas, time.Since(from).Round(time.Millisecond))
}

// TestGrowByPeers: a standalone node is restarted with --peers. It must admit new nodes that name it in their
// --peers, and find them again after it was killed.
func TestGrowByPeers(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	c, alone, together, coming := growing(t)
	old := c.Nodes[2]
	old.Args = alone
	old.Restart(t)
	e2e.CreateTopic(t, []string{old.Addr}, "peers", 3, 1, nil)
	load := e2e.StartLoad(t, c.Addrs(), "peers", 2, 100)
	load.AwaitMore(t, 100, 20*time.Second)
	old.Kill()
	named := func(but int) string {
		var all []string
		for id := 1; id <= 3; id++ {
			if id != but {
				all = append(all, fmt.Sprintf("%d@localhost:%d", id, c.Peer[id-1]))
			}
		}
		return strings.Join(all, ",")
	}
	old.Args = append(together, "--peers", named(3))
	old.Restart(t)
	coming(1, "--peers", named(1))
	coming(2, "--peers", named(2))
	c.AwaitMetaVoters(t, 3)
	c.Command(t, []string{"set-replication-factor", "--all", "3"}, "partitions done")
	c.AwaitInSync(t, "peers")
	for _, n := range c.Nodes {
		n.Kill()
		load.AwaitEach(t, 3, 20*time.Second)
		n.Restart(t)
		c.AwaitInSync(t, "peers")
	}
	load.Verify(t)
}
