//go:build e2e

package actortest

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/protocol/batch"
	"chronik/protocol/kerror"
)

// grower is a cluster in which the group "g" has an offset in the only partition of "t".
type grower struct{ *Scene }

func newGrower(t *testing.T, seed uint64) grower {
	w := grower{NewScene(t, seed, 3, nil, ObjectStoreURL)}
	SetOn(w.c.Nodes, "offsets.new.partitions.from.start", "true")
	SetOn(w.c.Nodes, "offsets.topic.num.partitions", "1")
	w.Boot()
	w.c.awaitBrokers()
	w.client.CreateTopicWith("t", 1, 3, nil, func() {})
	w.Fill("t", 1)
	w.Ask(w.client.anyBroker, &kmsg.FindCoordinatorRequest{Version: 2, CoordinatorKey: "g"},
		func(r kmsg.Response) bool { return r.(*kmsg.FindCoordinatorResponse).ErrorCode == 0 })
	commit := &kmsg.OffsetCommitRequest{Version: 7, Group: "g", Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{
		{Topic: "t", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 1}}}}}
	w.Ask(w.client.anyBroker, commit, func(r kmsg.Response) bool {
		return r.(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode == 0
	})
	return w
}

// grow adds a partition as any Kafka client does, and returns its index as soon as one node knows it.
func (w grower) grow() int32 {
	added := len(w.Newest().Topics["t"].Partitions)
	req := &kmsg.CreatePartitionsRequest{Version: 3, TimeoutMillis: 3000,
		Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "t", Count: int32(added + 1)}}}
	w.Await("the partition", func() bool {
		done := len(w.Newest().Topics["t"].Partitions) > added
		if !done {
			w.client.Ask(w.client.anyBroker(), req, func(kmsg.Response, error) {})
		}
		return done
	})
	return int32(added)
}

// expectStart fails if a coordinator's first answer for a partition is not offset 0.
func (w grower) expectStart(partition int32) {
	req := &kmsg.OffsetFetchRequest{Version: 5, Group: "g",
		Topics: []kmsg.OffsetFetchRequestTopic{{Topic: "t", Partitions: []int32{partition}}}}
	w.Ask(w.client.anyBroker, req, func(r kmsg.Response) bool {
		resp := r.(*kmsg.OffsetFetchResponse)
		code := kerror.Code(resp.ErrorCode)
		if (code == kerror.None && resp.Topics[0].Partitions[0].Offset != 0) || (code != kerror.None && !code.Retriable()) {
			w.c.Fail("the added partition %d has no offset 0: %+v", partition, resp)
		}
		return code == kerror.None
	})
}

// TestGrowthWhileNodesFail: the coordinator may be down during the growth, or hear of it late.
func TestGrowthWhileNodesFail(t *testing.T) {
	suite.Require(t, suite.Integration)
	suite.Seeds(t, 3, 30, func(t *testing.T, seed uint64) {
		w := newGrower(t, seed)
		offsets := w.Newest().Topics["__consumer_offsets"].Partitions[0].Group
		for _, n := range w.c.Nodes {
			for _, other := range w.c.Nodes {
				if other == n {
					continue
				}
				// If other leads the metadata, the coordinator keeps its quorum but does not hear of the growth.
				w.Await("the coordinator", func() bool { return w.c.TransferTo(n, offsets) })
				w.c.RunFor(time.Second)
				w.c.Net.Delay(other.ID, n.ID, 600*time.Millisecond)
				w.expectStart(w.grow())
				w.c.Net.Delay(other.ID, n.ID, 0)
				w.c.RunFor(2 * time.Second)
			}
		}
		for _, n := range w.c.Nodes {
			n.Crash()
			added := w.grow()
			n.Start()
			w.expectStart(added)
		}
	})
}

func TestIdleGroupHasLagInAnAddedPartition(t *testing.T) {
	suite.Require(t, suite.Integration)
	w := newGrower(t, 1)
	w.c.RunFor(time.Second) // the group is packed
	w.grow()
	req := produceRequest("t", 1, batch.Build(batch.Params{}, make([]batch.Record, 7)))
	w.Ask(w.client.anyBroker, req, func(r kmsg.Response) bool { return r.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode == 0 })
	w.Await("the lag", func() bool {
		return slices.ContainsFunc(w.c.Nodes, func(n *Node) bool {
			var metrics strings.Builder
			n.Handle.Node.Metrics.WritePrometheus(&metrics)
			return strings.Contains(metrics.String(), "chronik_group_lag_records{group=\"g\"} 7\n")
		})
	})
}
