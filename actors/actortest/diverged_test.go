//go:build e2e

package actortest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/wal/verify"
	"chronik/wal/vfs/memfs"
)

// Nodes 1 and 2 acknowledge while 3 is down. 2 is rolled back, and goes on with 3. Node 1 then has the last copy.
func TestDivergedReplicaKeepsItsRecords(t *testing.T) {
	suite.Require(t, suite.Integration)
	for _, x := range []struct {
		lost, later int
		sameTerm    bool // node 2 is stopped for the copy, so that both histories begin with an election
	}{{1, 0, false}, {1, 5, false}, {1, 200, false}, {200, 0, false}, {60, 30, false}, {60, 200, false},
		{1, 1, true}, {1, 5, true}, {1, 200, true}, {60, 3, true}, {60, 200, true}} {
		t.Run(fmt.Sprint(x), func(t *testing.T) {
			c := NewCluster(1, 3)
			c.Knobs.FlushBytes, c.Knobs.KeepBytes = 2<<10, 2<<10
			r := &lossClients{Scene: newScene(t, c, "admin")}
			write := func(records int) {
				want := len(r.acks) + records
				r.paused = records == 0
				if !c.RunUntil(time.Minute, func() bool { return len(r.acks) >= want }) {
					t.Fatal("no acknowledgement: ", c.Violation)
				}
				r.paused = true
				c.RunFor(2 * time.Second)
			}
			one := c.Nodes[0]
			two := c.Nodes[1]
			three := c.Nodes[2]
			r.RestartAll()
			r.client.CreateTopic("t", 1, 3, func() { r.produce(c.NewClient("producer"), 0) })
			write(3)
			three.Crash()
			c.RunFor(5 * time.Second)
			older := two.Disk.Kill()
			if x.sameTerm {
				two.Crash()
				c.RunFor(5 * time.Second)
				two.Start()
			}
			write(x.lost)
			acked := r.acks
			one.Crash()
			two.Crash()
			c.OnEvent = nil // the invariants do not allow two histories
			two.RollBack(older)
			two.Start()
			three.Start()
			c.RunFor(10 * time.Second)
			write(x.later)
			diverged := func() bool {
				return strings.Contains(fmt.Sprint(one.Handle.Node.Health.Conditions.Of(health.ReplicaDiverged)), "t-0")
			}
			for range 2 {
				one.Crash()
				one.Start()
				r.Await("the condition", diverged)
				write(3)
			}
			// Neither the leader's log start nor a reassignment takes the records away, with or without a restart.
			restart := func() {
				one.Crash()
				one.Start()
				c.RunFor(10 * time.Second)
			}
			r.deleteAllRecords()
			write(3)
			for _, n := range []*Node{two, three} { // their logs then begin at a snapshot
				n.Crash()
				n.Start()
			}
			restart()
			if len(one.Handle.Node.Health.Conditions.Of(health.MetadataDiverged)) > 0 { // the leader refuses changes
				one.recoverQuorum(t)
			}
			two.ask(t, message.CmdReassign, message.Reassign{Topics: []message.ReassignTopic{{Name: "t",
				Partitions: []message.ReassignPartition{{Replicas: []int32{2, 3}}}}}})
			r.Await("the move", func() bool { return len(two.View().Image().Topics["t"].Partitions[0].Replicas) == 2 })
			c.RunFor(10 * time.Second)
			restart()
			if !diverged() {
				t.Fatal("the condition has ended")
			}
			var out strings.Builder
			if _, err := verify.Export(one.Disk.Kill(), "data", "t-0", nil, nil, &out); err != nil {
				t.Fatal(err)
			}
			for _, a := range acked {
				if !strings.Contains(out.String(), a.value) {
					t.Fatalf("node 1 has lost offset %d", a.offset)
				}
			}
			if x.later == 0 {
				two.ask(t, message.CmdDeleteTopics, message.DeleteTopics{Topics: []message.TopicName{{Name: "t"}}})
				r.Await("the end of the condition", func() bool { return !diverged() })
				return
			}
			one.Crash()
			one.Disk = memfs.NewMem()
			one.Start()
			r.Await("full redundancy", func() bool { return (&Wiper{w: &Workload{c: c}}).Redundant() == "" })
		})
	}
}

// deleteAllRecords moves the log start of t-0 to its high watermark.
func (r *lossClients) deleteAllRecords() {
	req := &kmsg.DeleteRecordsRequest{TimeoutMillis: 1000, Topics: []kmsg.DeleteRecordsRequestTopic{{Topic: "t",
		Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: -1}}}}}
	done := false
	for _, n := range r.c.Nodes {
		r.c.NewClient(fmt.Sprint("delete", n.ID)).Ask(KafkaAddr(n.ID), req, func(resp kmsg.Response, err error) {
			done = done || (err == nil && resp.(*kmsg.DeleteRecordsResponse).Topics[0].Partitions[0].ErrorCode == 0)
		})
	}
	r.Await("DeleteRecords", func() bool { return done })
}

// The same, with a topic that only node 1 still knows.
func TestDivergedReplicaKeepsItsTopics(t *testing.T) {
	t.Run("by its history", divergeWithTopic)
	// Below feature level 5, a snapshot has no history.
	t.Run("by its partitions", func(t *testing.T) { atLevel4(func() { divergeWithTopic(t) }) })
}

func divergeWithTopic(t *testing.T) {
	c := NewCluster(1, 3)
	c.Knobs.SnapshotEvery = 2
	r := &lossClients{Scene: newScene(t, c, "admin")}
	create := func(name string) {
		done := false
		r.client.CreateTopic(name, 1, 2, func() { done = true })
		r.Await(name, func() bool { return done })
	}
	one := c.Nodes[0]
	two := c.Nodes[1]
	three := c.Nodes[2]
	r.RestartAll()
	create("common")
	c.RunFor(2 * time.Second)
	three.Crash()
	c.RunFor(5 * time.Second)
	older := two.Disk.Kill()
	create("t")
	c.RunFor(time.Second)
	one.Crash()
	two.Crash()
	c.OnEvent = nil
	two.RollBack(older)
	two.Start()
	three.Start()
	for i := range 20 {
		create(fmt.Sprint("later", i))
	}
	for _, n := range []*Node{two, three} { // their logs then begin at a snapshot
		n.Crash()
		n.Start()
	}
	c.RunFor(5 * time.Second)
	one.Start()
	c.RunFor(30 * time.Second)
	if found := one.Handle.Node.Health.Conditions.Of(health.MetadataDiverged); len(found) == 0 || one.View().Image().Topics["t"] == nil {
		t.Errorf("node 1 has given up its topic; conditions: %v; %v", found, c.Violation)
	}
}
