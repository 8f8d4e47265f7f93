//go:build e2e

package replication

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
	"chronik/cmd/internal/history"
)

const unattendedPartitions = 36

// unattended is a cluster under load. Its admin client only reads.
type unattended struct {
	t     *testing.T
	alive e2e.Cluster
	adm   *kadm.Client
	load  *e2e.Load
	large []int32 // the partitions that have had a backlog
}

// TestUnattendedCluster grows, damages and restarts a cluster under checked load, without an admin command.
func TestUnattendedCluster(t *testing.T) {
	suite.Require(t, suite.Extended)
	suite.Alone(t)
	nodes := rackedNodes(t, 9)
	u := &unattended{t: t}
	u.start(nodes[:3])
	addrs := (&e2e.Cluster{Nodes: nodes}).Addrs()
	e2e.CreateTopic(t, addrs[:3], "orders", unattendedPartitions, 3, map[string]*string{"min.insync.replicas": new("2")})
	u.adm = kadm.NewClient(e2e.CommandLine{T: t, Addrs: addrs}.Client())
	u.load = e2e.StartDefaultLoad(t, addrs, "orders", 2, 25)
	u.load.Fill(t, 4*unattendedPartitions, 900_000, unattendedPartitions)

	u.phase("grow to nine nodes", func() {
		u.start(nodes[3:])
		u.await("balance", u.even)
	})
	for _, n := range nodes[:3] { // the first voters, one in each rack
		u.phase(fmt.Sprint("kill node ", n.ID), func() {
			n.Kill()
			u.alive.Nodes = u.alive.Nodes[1:]
			u.await("redundancy", u.redundant)
			awaitProbe(t, u.alive.Nodes[0], "/can-stop", "yes")
		})
	}
	u.phase("fill a disk", func() { u.fillDisk(nodes[8]) })
	for _, n := range u.alive.Nodes {
		u.phase(fmt.Sprint("restart node ", n.ID), func() { u.restart(n) })
	}
	u.phase("settle", func() { u.await("balance", u.even) })
	u.load.Verify(t)
	if n := u.load.Failed(); n > 0 {
		t.Errorf("producers saw %d errors", n)
	}
	if err := u.load.PollError(); err != nil {
		t.Errorf("the consumer saw an error: %v", err)
	}
	t.Logf("longest write: %v (goal: under 2s)", u.longestWrite(0))
}

// rackedNodes prepares nodes in three racks, with disks of one size. The first three form the cluster.
func rackedNodes(t *testing.T, count int) []*e2e.Node {
	c := e2e.NewCluster(t, count, "--config", e2e.ConfigFile(t, "autopilot.dead.node.timeout.ms=15000", "autopilot.settle.ms=3000"))
	for i, n := range c.Nodes {
		n.Autopilot = true
		n.MoveData(filepath.Join(e2e.SmallDisk(t, "3g"), "data"))
		role := []string{"--join", fmt.Sprint("localhost:", c.Peer[0])}
		if i < 3 {
			role = []string{"--bootstrap", "--peers",
				fmt.Sprintf("1@localhost:%d,2@localhost:%d,3@localhost:%d", c.Peer[0], c.Peer[1], c.Peer[2])}
		}
		n.Args = slices.Concat([]string{"--rack", fmt.Sprint("rack-", n.ID%3)}, n.Args[:slices.Index(n.Args, "--peers")], role)
	}
	return c.Nodes
}

func (u *unattended) start(nodes []*e2e.Node) {
	for _, n := range nodes {
		n.Launch(u.t)
	}
	for _, n := range nodes {
		awaitProbe(u.t, n, "/readyz", "ready")
	}
	u.alive.Nodes = append(u.alive.Nodes, nodes...)
}

func (u *unattended) phase(name string, run func()) {
	began := u.load.History.Now()
	run()
	u.t.Logf("%s: %v, longest write %v", name, time.Duration(u.load.History.Now()-began).Round(time.Second), u.longestWrite(began))
}

func (u *unattended) longestWrite(since int64) (longest time.Duration) {
	for _, op := range u.load.History.Ops() {
		if op.F == history.Send && op.Ended >= since {
			longest = max(longest, time.Duration(op.Ended-op.Began))
		}
	}
	return longest.Round(time.Millisecond)
}

func (u *unattended) await(what string, check func(context.Context) error) {
	u.t.Helper()
	pace := time.Tick(500 * time.Millisecond)
	e2e.Eventually(u.t, 2*time.Minute, what, func() error {
		<-pace
		ctx, cancel := context.WithTimeout(u.t.Context(), 5*time.Second)
		defer cancel()
		return check(ctx)
	})
}

// fillDisk lets another program take all space, until the cluster has moved replicas away.
func (u *unattended) fillDisk(n *e2e.Node) {
	u.await("balance", u.even)
	filler, most := filepath.Join(filepath.Dir(n.Dir), "filler"), int64(0)
	e2e.Fill(u.t, filler)
	u.await("relief", func(ctx context.Context) error {
		sizes, err := u.bytes(ctx)
		most = max(most, sizes[n.ID])
		if err == nil && sizes[n.ID] > most*3/4 {
			return fmt.Errorf("bytes by node: %v", sizes)
		}
		return err
	})
	u.load.AwaitEach(u.t, unattendedPartitions, time.Minute)
	if err := os.Remove(filler); err != nil {
		u.t.Fatal(err)
	}
	awaitProbe(u.t, n, "/readyz", "ready")
	u.await("balance", u.even)
}

// restart gives a stopped node a backlog in two partitions. Each gets more than the 32 MiB that a leader keeps in
// memory at most, so the node has to copy segments.
func (u *unattended) restart(n *e2e.Node) {
	const records, size = 2 * 40, 900_000
	var own []int32
	u.await("two small partitions", func(ctx context.Context) error {
		m, err := u.adm.Metadata(ctx, "orders")
		own = nil
		for _, p := range m.Topics["orders"].Partitions.Sorted() {
			if len(p.Replicas) == 3 && slices.Contains(p.Replicas, int32(n.ID)) && !slices.Contains(u.large, p.Partition) {
				own = append(own, p.Partition)
			}
		}
		if err == nil && len(own) < 2 {
			return fmt.Errorf("node %d has only %v", n.ID, own)
		}
		return err
	})
	u.large = append(u.large, own[:2]...)
	n.Stopped(u.t)
	ctx, cancel := context.WithTimeout(u.t.Context(), 2*time.Minute)
	defer cancel()
	if done := u.load.FillEach(u.t, ctx, records, size, func(i int) int32 { return own[i%2] }); done < records {
		u.t.Fatalf("%d of %d records were written", done, records)
	}
	n.Launch(u.t)
	awaitProbe(u.t, n, "/readyz", "ready")
	n.WaitLine(u.t, fmt.Sprintf(`segments copied.*partition=orders-(%d|%d)\b`, own[0], own[1]), time.Second)
}

// redundant checks that every partition has one in-sync replica in each rack, on a node that is alive.
func (u *unattended) redundant(ctx context.Context) error {
	m, err := u.adm.Metadata(ctx)
	m.Topics.EachPartition(func(p kadm.PartitionDetail) {
		racks := map[int]bool{}
		for _, n := range u.alive.Nodes {
			if slices.Contains(p.ISR, int32(n.ID)) {
				racks[n.ID%3] = true
			}
		}
		if len(racks) != 3 || len(p.Replicas) != 3 {
			err = fmt.Errorf("%s-%d: replicas %v, in sync %v", p.Topic, p.Partition, p.Replicas, p.ISR)
		}
	})
	return err
}

func (u *unattended) bytes(ctx context.Context) (map[int]int64, error) {
	sizes := map[int]int64{}
	for _, n := range u.alive.Nodes {
		dirs, err := u.adm.DescribeBrokerLogDirs(ctx, int32(n.ID), nil)
		if err != nil {
			return nil, err
		}
		sizes[n.ID] = dirs.Size()
	}
	return sizes, nil
}

// even checks redundancy, and that every node's bytes are within 15 % of the mean.
func (u *unattended) even(ctx context.Context) error {
	if err := u.redundant(ctx); err != nil {
		return err
	}
	sizes, err := u.bytes(ctx)
	if err != nil {
		return err
	}
	all, mean := slices.Collect(maps.Values(sizes)), int64(0)
	for _, size := range all {
		mean += size / int64(len(all))
	}
	if slices.Min(all) <= mean*85/100 || slices.Max(all) > mean*115/100 {
		return fmt.Errorf("bytes by node: %v", sizes)
	}
	u.t.Logf("bytes by node: %v", sizes)
	return nil
}
