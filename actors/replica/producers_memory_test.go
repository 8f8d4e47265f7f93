package replica_test

import (
	"testing"
	"time"

	"chronik/actors/actortest/rig"
	"chronik/actors/budget"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

func TestProducerIDsAreLimited(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 3, Broker: func(c *config.Broker) { c.RetentionCheck = time.Minute }})
	leader, follower := b.leader(), b.follower()
	const room = 110
	leader.Actors.Budget = budget.Budget{Bytes: 16 * room * 600}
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
