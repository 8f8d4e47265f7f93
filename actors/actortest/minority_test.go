//go:build e2e

package actortest

import (
	"testing"
	"testing/cryptotest"
	"time"

	"chronik/actors/actortest/suite"
)

// TestSimulationMinority: the faults end, but one node does not return. The others are a majority of every
// group: each partition acknowledges more records within ten election timeouts, and everything that clients
// have begun is completed. Then the node returns.
func TestSimulationMinority(t *testing.T) {
	suite.Require(t, suite.Integration)
	slowest := time.Duration(0)
	seeds := suite.Seeds(t, 6, 6, func(t *testing.T, seed uint64) { slowest = max(slowest, withoutOne(t, seed)) })
	t.Logf("%d clusters without one of their nodes: every partition acknowledged more within %v", seeds, slowest)
}

const (
	// lateFaults is how long what Faults has planned may still hit nodes after its end.
	lateFaults = 6 * time.Second
	// tenElections is ten times the shortest election timeout.
	tenElections = 10 * time.Second
)

// withoutOne runs a seed, and says how long it took until every partition had acknowledged something without the node.
func withoutOne(t *testing.T, seed uint64) time.Duration {
	c := NewCluster(seed, []int{3, 3, 5}[seed%3])
	c.Turn()
	cryptotest.SetGlobalRandom(t, c.Seed)
	Watch(c)
	for _, n := range c.Nodes {
		n.Start()
	}
	var w *Workload
	c.NewClient("admin").CreateTopic("t", partitions, 3, func() { w = NewWorkload(c, "t", partitions, 2); w.KeepThree() })
	if !c.RunUntil(30*time.Second, func() bool { return w != nil && w.Acked > 20 }) {
		t.Fatal("the cluster did not begin to work")
	}
	f := NewFaults(c)
	c.RunUntil(10*time.Minute, func() bool { return f.Count >= floorFaults })
	gone := c.Nodes[c.Rand.IntN(len(c.Nodes))]
	gone.Leave()
	f.Stop()
	from := c.Now
	if !c.RunUntil(lateFaults+tenElections, w.moreOfEach()) && c.Violation == nil {
		c.Fail("without node %d not every partition acknowledges: %v", gone.ID, w.Stuck())
	}
	took := c.Now - from
	w.Stop()
	if c.Violation == nil && !settles(c, w) {
		c.Fail("without node %d something never ends: %v", gone.ID, w.Stuck())
	}
	gone.Return()
	if c.Violation == nil && !c.RunUntil(2*time.Minute, func() bool { return w.Settled() && c.Misplaced() == "" }) {
		c.Fail("node %d is back, and: %v; %s", gone.ID, w.Stuck(), c.Misplaced())
	}
	w.Verify()
	if c.Violation != nil {
		t.Fatal(c.Violation)
	}
	return took
}

// moreOfEach is true once every partition has acknowledged something since.
func (w *Workload) moreOfEach() func() bool {
	before := make([]int, w.partitions)
	for p := range before {
		before[p] = len(w.acked[p])
	}
	return func() bool {
		for p, n := range before {
			if len(w.acked[p]) <= n {
				return false
			}
		}
		return true
	}
}
