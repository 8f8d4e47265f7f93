//go:build e2e

package actortest

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/wal/vfs/memfs"
)

// TestNotLedToAMinority: a partition is to be moved to node 3, which is down, alone or with one other node.
// The reassignment waits, and the present replicas serve the partition meanwhile. If it were carried out,
// the partition could have no leader any more, and nobody could change that.
func TestNotLedToAMinority(t *testing.T) {
	for _, x := range []struct {
		from, to []int32
	}{
		{[]int32{1, 2, 3}, []int32{1, 3}},
		{[]int32{1, 2, 3}, []int32{3}},
		{[]int32{1}, []int32{3}},       // it never heard of the partition
		{[]int32{1, 2}, []int32{1, 3}}, // likewise
	} {
		t.Run(fmt.Sprint(x.from, " to ", x.to), func(t *testing.T) { ledToAMinority(t, x.from, x.to) })
	}
}

func ledToAMinority(t *testing.T, from, to []int32) {
	c := founded(t, 3, 0)
	admin := c.NewClient("admin")
	v := c.Nodes[0].View()
	c.RunUntil(5*time.Second, func() bool { return false })
	admin.createOn(from)
	if !c.RunUntil(30*time.Second, func() bool { return v.Image().Topics["t"] != nil }) {
		t.Fatal(c.Violation)
	}
	c.RunUntil(5*time.Second, func() bool { return false })
	c.Nodes[2].Leave()
	c.RunUntil(5*time.Second, func() bool { return false })
	g := v.Image().Topics["t"].Partitions[0].Group
	led := func() bool { l := v.Leader(g).Leader; return l > 0 && v.Online(l) }
	if !led() {
		t.Fatal("nobody leads without node 3")
	}
	admin.move(to)
	c.RunUntil(20*time.Second, func() bool { return false })
	if !led() {
		t.Errorf("nobody leads the partition: %v", c.Describe(g))
	}
	admin.move(from)
	if !c.RunUntil(5*time.Minute, led) {
		t.Errorf("moved back: still nobody leads, though all that it was on but node 3 have everything: %v", c.Violation)
	}
}

// createOn creates the topic t with one partition.
func (k *Client) createOn(replicas []int32) {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Version, req.TimeoutMillis = 5, 3000
	x := kmsg.NewCreateTopicsRequestTopic()
	x.Topic, x.NumPartitions, x.ReplicationFactor = "t", -1, -1
	a := kmsg.NewCreateTopicsRequestTopicReplicaAssignment()
	a.Partition, a.Replicas = 0, replicas
	x.ReplicaAssignment = append(x.ReplicaAssignment, a)
	req.Topics = append(req.Topics, x)
	k.Ask(KafkaAddr(1), req, func(kmsg.Response, error) {})
}

// move gives it other replicas, and waits for the answer.
func (k *Client) move(to []int32) {
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.TimeoutMillis = 5000
	x := kmsg.NewAlterPartitionAssignmentsRequestTopic()
	x.Topic = "t"
	p := kmsg.NewAlterPartitionAssignmentsRequestTopicPartition()
	p.Partition, p.Replicas = 0, to
	x.Partitions = append(x.Partitions, p)
	req.Topics = append(req.Topics, x)
	answered := false
	k.Ask(KafkaAddr(1), req, func(kmsg.Response, error) { answered = true })
	k.cluster.RunUntil(10*time.Second, func() bool { return answered })
}

// leaderOf is who leads it, as a node sees it; 0: it is not there.
func leaderOf(v *cluster.View) kafka.NodeID {
	if x := v.Image().Topics["t"]; x != nil {
		return v.Leader(x.Partitions[0].Group).Leader
	}
	return 0
}

// TestFullDiskWhileReassigned: while a reassignment waits for a node that is down, the disk of the
// partition's leader is full. Another replica takes over, as it would without a reassignment. Otherwise
// nobody could write until the node is back.
func TestFullDiskWhileReassigned(t *testing.T) {
	c := founded(t, 4, 0)
	admin, v := c.NewClient("admin"), c.Nodes[0].View()
	c.RunUntil(5*time.Second, func() bool { return false })
	admin.createOn([]int32{2, 1, 3})
	if !c.RunUntil(30*time.Second, func() bool { return leaderOf(v) == 2 }) {
		t.Fatal(c.Violation)
	}
	c.Nodes[3].Leave()
	admin.move([]int32{2, 1, 4})
	c.RunUntil(5*time.Second, func() bool { return false })
	node := c.Nodes[1].Handle.Node
	node.Runtime.System.Root.Send(node.WAL, &message.FillDisk{Full: true})
	if !c.RunUntil(time.Minute, func() bool { return leaderOf(v) == 1 || leaderOf(v) == 3 }) {
		t.Errorf("a minute after the disk of node 2 was full it leads the partition still: %v", c.Violation)
	}
}

// TestHealsWhileReassigned: while a reassignment waits for a node that is down, another node loses its
// disk. Once that node has all data again it votes, as it would without a reassignment. Otherwise the
// partition would not survive the failure of another node.
func TestHealsWhileReassigned(t *testing.T) {
	c := founded(t, 3, 1)
	c.Nodes[3].Start()
	admin, v := c.NewClient("admin"), c.Nodes[0].View()
	c.waitFor(t, "the fourth node has joined", func() bool { return v.Image().Nodes[4] != nil })
	c.RunUntil(5*time.Second, func() bool { return false })
	admin.createOn([]int32{1, 2, 3})
	c.waitFor(t, "the topic is there", func() bool { return v.Image().Topics["t"] != nil })
	c.RunUntil(5*time.Second, func() bool { return false })
	g := v.Image().Topics["t"].Partitions[0].Group
	c.Nodes[3].Leave()
	admin.move([]int32{1, 2, 4})
	second, known := c.Nodes[1], v.Image().Nodes[2].Directory
	second.Crash()
	second.Disk = memfs.NewMem()
	second.Start()
	c.waitFor(t, "the disk is replaced", func() bool { return v.Image().Nodes[2].Directory != known })
	c.RunUntil(20*time.Second, func() bool { return false })
	c.Nodes[2].Leave()
	c.RunUntil(5*time.Second, func() bool { return false })
	c.waitFor(t, "somebody leads the partition", func() bool { l := v.Leader(g).Leader; return l > 0 && v.Online(l) })
}

// TestLeaderNoMore: the leader of a partition has lost its majority, or has crashed and is back without
// one. The partition then has no leader, and nodes without a replica of it report that as well.
func TestLeaderNoMore(t *testing.T) {
	for _, restarted := range []bool{false, true} {
		t.Run(fmt.Sprint("restarted: ", restarted), func(t *testing.T) {
			c := founded(t, 3, 0)
			admin, v := c.NewClient("admin"), c.Nodes[0].View()
			c.RunUntil(5*time.Second, func() bool { return false })
			admin.createOn([]int32{2, 3})
			c.waitFor(t, "node 2 leads", func() bool { return leaderOf(v) == 2 })
			c.Nodes[2].Leave()
			if restarted {
				c.Nodes[1].Crash()
				c.Nodes[1].Start()
			}
			c.RunUntil(10*time.Second, func() bool { return false })
			if l := leaderOf(v); l != -1 || !v.Online(2) {
				t.Errorf("node %d is said to lead", l)
			}
			c.Nodes[2].Return()
			c.waitFor(t, "somebody leads again", func() bool { return leaderOf(v) > 0 })
		})
	}
}
