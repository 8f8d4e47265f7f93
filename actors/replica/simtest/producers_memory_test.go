//go:build e2e

package simtest

import (
	"testing"
	"time"

	"chronik/actors/actortest/rig"
	"chronik/actors/message"
	"chronik/actors/node/budget"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

func TestProducerIDsAreLimited(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 3, Broker: func(c *config.Broker) { c.RetentionCheck = time.Minute }})
	leader, follower := b.leader(), b.follower()
	const room = 110
	leader.Actors.Budget = budget.Budget{Bytes: 16 * room * 600}
	leader.Actors.Usage.Groups.Add("", "", 1<<30) // nothing to borrow
	follower.Actors.Budget = budget.Budget{Bytes: 16 * 600}
	for id := range kafka.ProducerID(room) {
		b.put(b.at(b.stamp(), producer(id, 0, 0), "a"))
	}
	b.refused(kerror.ThrottlingQuotaExceeded, b.at(b.stamp(), producer(room, 0, 0), "first"))
	b.put(b.at(b.stamp(), producer(0, 0, 1), "a known producer"))
	b.put(b.values("no producer"))
	b.RunFor(time.Second)
	equal(t, "producers of a follower with less memory", len(b.describe(follower).Producers), room)

	// Room comes just between two batches of the refused producer: the second must not overtake the first.
	leader.Actors.Budget.Bytes += 16 * 600
	b.refused(kerror.OutOfOrderSequenceNumber, b.at(b.stamp(), producer(room, 0, 1), "second"))
	b.put(b.at(b.stamp(), producer(room, 0, 0), "first"))

	b.RunFor(14 * time.Minute)
	equal(t, "producers while retries may come", len(b.describe(leader).Producers), room+1)
	b.RunFor(7 * time.Minute)
	equal(t, "memory after that", leader.Actors.Usage.Producers.Used(), 0)
	equal(t, "memory of the follower", follower.Actors.Usage.Producers.Used(), 0)
}

func TestOneUserLeavesProducerIDs(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 1, Broker: func(c *config.Broker) { c.RetentionCheck = time.Minute }})
	leader := b.leader()
	const room = 7 * 32
	leader.Actors.Budget = budget.Budget{Bytes: 16 * room * 600}
	leader.Actors.Usage.Groups.Add("", "", 1<<30) // nothing to borrow
	var id kafka.ProducerID
	flood := func(user string) (admitted int) {
		as := func(m *message.AppendBatch) { m.User = user }
		for ; admitted < 2*room; admitted++ {
			id++
			if b.append(leader, b.at(b.stamp(), producer(id, 0, 0), "a"), as).Wait().Reason != kerror.None {
				break
			}
		}
		return admitted
	}
	equal(t, "producers of the first user", flood("greedy"), room+28)
	equal(t, "producers of another", flood("modest"), 3)
	b.RunFor(21 * time.Minute)
	equal(t, "the reserve after they have expired", leader.Actors.Usage.ProducerReserve.Load(), 0)
}

func TestAnotherTopicLeavesProducerIDs(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 1})
	node := b.leader().Actors
	node.Budget = budget.Budget{Bytes: 1 << 30}
	node.Usage.Producers.Add("", "flooded", node.Usage.Limit(&node.Usage.Producers, node.Budget))
	for id := range kafka.ProducerID(150) {
		b.put(b.at(b.stamp(), producer(id, 0, 0), "a"))
	}
	equal(t, "producers", len(b.describe(b.leader()).Producers), 150)
}
