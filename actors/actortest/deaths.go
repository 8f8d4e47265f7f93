package actortest

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"testing/cryptotest"
	"time"

	"chronik/actors/cluster"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// UseAutopilot enables the autopilot's default mode, with short delays, on nodes that start from now on.
func (c *Cluster) UseAutopilot(deadTimeout time.Duration) {
	for _, n := range c.Nodes {
		delete(n.Settings.Kafka, "autopilot.mode")
		n.Settings.Kafka["autopilot.dead.node.timeout.ms"] = strconv.FormatInt(deadTimeout.Milliseconds(), 10)
		n.Settings.Kafka["autopilot.settle.ms"] = "2000"
	}
}

// newestView returns the view of the running node with the newest image, or nil.
func (c *Cluster) newestView() (newest *cluster.View) {
	for _, n := range c.Nodes {
		if v := n.View(); v != nil && (newest == nil || v.Image().Index > newest.Image().Index) {
			newest = v
		}
	}
	return newest
}

// Unhealed describes a Raft group that still includes a departed node or has fewer than three voters. It returns "" if
// there is none.
func (c *Cluster) Unhealed() string {
	v := c.newestView()
	if v == nil {
		return "no node runs"
	}
	im := v.Image()
	gone := func(r wal.ReplicaID) bool {
		n := im.NodeByReplica(r)
		return n == nil || c.Nodes[n.ID-1].away
	}
	if len(im.MetaVoters) < 3 || slices.ContainsFunc(im.MetaVoters, gone) {
		return fmt.Sprint("the metadata log has the voters ", im.MetaVoters)
	}
	for _, ref := range im.ByGroup {
		p := ref.Partition
		if len(p.Voters) < 3 || slices.ContainsFunc(slices.Concat(p.Voters, p.TargetVoters, p.Former), gone) {
			return fmt.Sprintf("%s-%d is on nodes %v, with the target %v", ref.Topic.Name, p.Index, p.Replicas, p.Target)
		}
	}
	return ""
}

// inSyncAtRest reports whether no partition is moving, and all replicas are in sync.
func (c *Cluster) inSyncAtRest() bool {
	v := c.newestView()
	for g, ref := range v.Image().ByGroup {
		l := v.Leader(g)
		if ref.Partition.Target != nil || l.Leader == kafka.NoNode || len(v.InSync(l)) < len(ref.Partition.Replicas) {
			return false
		}
	}
	return true
}

// pollUntil is RunUntil for a condition that is too costly to check after every step.
func (c *Cluster) pollUntil(limit time.Duration, done func() bool) bool {
	for end := c.Now + limit; c.Violation == nil && c.Now < end; c.RunFor(100 * time.Millisecond) {
		if done() {
			return true
		}
	}
	return false
}

// SimulateDeaths runs one seed in which all but four of five to seven nodes die for good, one after another, amid the
// usual workload and faults. After each death the autopilot must restore full redundancy, and no record may be lost.
// It returns the hash of the trace.
func SimulateDeaths(t *testing.T, seed uint64, tell func(string)) (uint64, error) {
	c := NewCluster(seed, 5+int(seed/2%3))
	cryptotest.SetGlobalRandom(t, seed)
	defer c.EndJobs()
	c.Brief = true
	c.Tell(tell)
	c.Turn()
	c.UseAutopilot(3 * time.Second)
	Watch(c)
	for i, n := range c.Nodes {
		if seed%5 != 0 {
			n.Settings.Rack = strconv.Itoa(i % 3)
			n.Settings.Kafka["autopilot.voters"] = []string{"3", "5"}[seed/7%2]
		}
		n.Start()
	}
	var w *Workload
	c.NewClient("admin").CreateTopic("t", partitions, 3, func() {
		w = NewWorkload(c, "t", partitions, 1)
		w.KeepThree()
	})
	if !c.RunUntil(30*time.Second, func() bool { return w != nil && w.Acked > 20 }) {
		c.Fail("the cluster did not begin to work")
		return 0, c.Violation
	}
	for _, i := range c.Rand.Perm(len(c.Nodes))[4:] {
		f := NewFaults(c)
		f.toggleMaintenance()
		c.RunFor(f.between(time.Second, 3*time.Second))
		c.Nodes[i].dead = true
		c.Nodes[i].Leave()
		c.RunFor(f.between(time.Second, 10*time.Second))
		f.Stop()
		acked := w.Acked
		healed := func() bool {
			f.releaseDead()
			return c.Unhealed() == "" && w.Acked > acked
		}
		if !c.pollUntil(2*time.Minute, healed) {
			c.Fail("two minutes after node %d died, no write succeeds or redundancy has not returned: %s", i+1, c.Unhealed())
			return 0, c.Violation
		}
	}
	w.Stop()
	if !settles(c, w) || !c.pollUntil(2*time.Minute, func() bool { return c.Unhealed() == "" && c.inSyncAtRest() }) {
		c.Fail("the cluster does not come to rest: %s %v", c.Unhealed(), w.Stuck())
	}
	w.Verify()
	return c.Hash(), c.Violation
}
