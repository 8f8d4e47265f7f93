//go:build e2e

package actortest

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/wal/vfs/memfs"
)

// crowded returns three nodes that each lead a number of partitions, all of which rest.
func crowded(t *testing.T, each int) *Cluster {
	t.Helper()
	c := founded(t, 3, 0)
	c.NewClient("admin").CreateTopic("t", int32(3*each), 3, func() {})
	c.RunFor(5 * time.Second)
	c.ledEvenly(t, each)
	return c
}

// count returns of how many partitions something holds, as the first node sees them.
func (c *Cluster) count(holds func(*cluster.Partition, *cluster.Leadership) bool) (n int) {
	v := c.Nodes[0].View()
	for _, p := range v.Image().Topics["t"].Partitions {
		if holds(p, v.Leader(p.Group)) {
			n++
		}
	}
	return n
}

func (c *Cluster) ledBy(n *Node) int {
	return c.count(func(_ *cluster.Partition, l *cluster.Leadership) bool { return int(l.Leader) == n.ID })
}

func (c *Cluster) ledEvenly(t *testing.T, each int) {
	t.Helper()
	for _, n := range c.Nodes {
		if led := c.ledBy(n); led != each || c.Violation != nil {
			t.Fatalf("node %d leads %d partitions: %v", n.ID, led, c.Violation)
		}
	}
}

// TestUnfitNodeLeadsNothingSoon: a node whose disk stands still hands hundreds of leaderships over within a
// second after it has noticed, which takes another.
func TestUnfitNodeLeadsNothingSoon(t *testing.T) {
	suite.Require(t, suite.Integration)
	c := crowded(t, 200)
	slow := c.Nodes[1]
	slow.Hold(true, time.Minute)
	c.NewClient("admin").CreateTopic("another", 1, 1, func() {}) // so that there is something to write
	c.RunFor(2 * time.Second)
	if n := c.ledBy(slow); n > 0 || c.Violation != nil {
		t.Fatalf("it still leads %d partitions: %v", n, c.Violation)
	}
}

// TestRestartKeepsLeadersSpread: after a power failure of all nodes, each leads what it led before.
func TestRestartKeepsLeadersSpread(t *testing.T) {
	const each = 30
	c := crowded(t, each)
	for _, n := range c.Nodes {
		n.Crash()
	}
	for _, n := range c.Nodes {
		n.Start()
	}
	c.RunFor(5 * time.Second)
	c.ledEvenly(t, each)
}

// TestReplacedNodeCostsFewCommands: the partitions of a node that has lost its disk do not each take an entry
// of the metadata log.
func TestReplacedNodeCostsFewCommands(t *testing.T) {
	const each = 30
	c := crowded(t, each)
	v, lost := c.Nodes[0].View(), c.Nodes[2]
	before := v.Image().Index
	lost.Crash()
	lost.Disk = memfs.NewMem()
	lost.Start()
	c.RunFor(10 * time.Second)
	whole := c.count(func(p *cluster.Partition, l *cluster.Leadership) bool {
		return p.Generation > 0 && p.Target == nil && len(l.InSync) == 3
	})
	if entries := v.Image().Index - before; whole != 3*each || entries > each {
		t.Errorf("%d partitions are whole after %d entries: %v", whole, entries, c.Violation)
	}
}

// TestNoRestDuringTransfer: a leader does not rest while it waits for a successor that cannot take over. It
// would refuse records when it wakes, however much later.
func TestNoRestDuringTransfer(t *testing.T) {
	c := founded(t, 3, 0)
	c.RunFor(5 * time.Second)
	c.NewClient("admin").createOn([]int32{1, 2, 3})
	c.RunFor(5 * time.Second)
	c.Nodes[2].Leave()
	c.RunFor(time.Minute) // it is not in sync any more
	node := c.Nodes[0].Handle.Node
	im := node.View.Image()
	p := im.Topics["t"].Partitions[0]
	node.Runtime.System.Root.Send(node.View.Replica(p.Group), &message.TransferLeadership{To: im.ReplicaOn(p, 3)})
	c.RunFor(10 * time.Second)
	x := &producing{p: &Producer{w: &Workload{Topic: "t", c: c}, client: c.NewClient("producer")}, addr: KafkaAddr(1)}
	var answer *kmsg.ProduceResponseTopicPartition
	x.ask(&flying{values: []string{"x"}}, func(a *kmsg.ProduceResponseTopicPartition) { answer = a })
	if c.RunFor(time.Second); answer == nil || answer.ErrorCode != 0 {
		t.Errorf("the first record is answered with %+v: %v", answer, c.Violation)
	}
}
