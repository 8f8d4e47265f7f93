//go:build e2e

package actortest

import (
	"testing"
	"testing/cryptotest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors"
	"chronik/actors/actortest/suite"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/wal"
)

// TestRestartOfCrowdedNode has more partitions than may wake at once. A graceful restart costs one election for each
// that the node led, and a few messages for each of the others.
func TestRestartOfCrowdedNode(t *testing.T) {
	suite.Require(t, suite.Extended)
	const each = 600
	c := crowdedCluster(t, each)
	n := c.Nodes[2]
	elections := 0
	before := c.Messages
	c.OnEvent = func(_ *Node, event any) {
		if e, ok := event.(*actors.Elected); ok && e.Group != wal.MetaGroup {
			elections++
		}
	}
	n.Handle.Node.Runtime.System.Root.Send(n.Handle.Broker, &message.Shutdown{})
	c.RunUntil(time.Minute, func() bool { return elections > 0 })
	served := false
	c.NewClient("late").Ask(KafkaAddr(3), &kmsg.ApiVersionsRequest{}, func(_ kmsg.Response, err error) { served = err == nil })
	c.RunUntil(time.Minute, func() bool { return !c.Nodes[0].View().Online(3) })
	if !served {
		t.Error("the node refuses a new client while it still leads")
	}
	if a, b := c.ledBy(c.Nodes[0]), c.ledBy(c.Nodes[1]); a+b != 3*each || max(a, b) > each*16/10 {
		t.Errorf("when the node leaves, the others lead %d and %d", a, b)
	}
	c.RunFor(10 * time.Second)
	n.Crash()
	n.Start()
	c.RunFor(5 * time.Second)
	whole := c.count(func(_ *cluster.Partition, l *cluster.Leadership) bool { return len(l.InSync) == 3 })
	if messages := (c.Messages - before) / (3 * each); whole != 3*each || elections != each || messages > 200 {
		t.Errorf("%d partitions are whole after %d elections and %d messages each: %v", whole, elections, messages, c.Violation)
	}
	for _, n := range c.Nodes {
		n.Crash()
	}
	for _, n := range c.Nodes {
		n.Start()
	}
	c.RunFor(5 * time.Second)
	c.ledEvenly(t, each)
}

func TestKillDuringHandOver(t *testing.T) {
	suite.Require(t, suite.Extended)
	const each = 1000
	c := crowdedCluster(t, each)
	n, elections := c.Nodes[2], 0
	c.OnEvent = func(_ *Node, event any) {
		if e, ok := event.(*actors.Elected); ok && e.Group != wal.MetaGroup {
			elections++
		}
	}
	n.Handle.Node.Runtime.System.Root.Send(n.Handle.Broker, &message.Shutdown{})
	c.RunUntil(time.Minute, func() bool { return elections > 0 })
	if c.ledBy(n) == 0 {
		t.Fatal("the hand-over has ended before the kill")
	}
	n.Crash()
	c.RunFor(3 * time.Second)
	if led := c.ledBy(c.Nodes[0]) + c.ledBy(c.Nodes[1]); led != 3*each || c.Violation != nil {
		t.Errorf("%d partitions have a leader after %d elections: %v", led, elections, c.Violation)
	}
}

// crowdedCluster returns three nodes that each lead a number of idle partitions.
func crowdedCluster(t *testing.T, each int) *Cluster {
	cryptotest.SetGlobalRandom(t, 1)
	c := NewCluster(1, 3)
	c.Knobs.WAL.FileSize, c.Knobs.WAL.FirstFile = 2<<20, 2<<20 // the usual log cannot hold that many groups
	for _, n := range c.Nodes {
		n.Start()
	}
	c.NewClient("admin").CreateTopic("t", int32(3*each), 3, func() {})
	c.RunFor(5 * time.Second)
	c.ledEvenly(t, each)
	return c
}
