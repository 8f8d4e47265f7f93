//go:build e2e

package actortest

import (
	"testing"
	"testing/cryptotest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/kerror"
)

// startedNode returns a connection to a new cluster of one node.
func startedNode(t *testing.T) *rawClient {
	t.Helper()
	c := NewCluster(1, 1)
	cryptotest.SetGlobalRandom(t, c.Seed)
	standalone(c.Nodes[0])
	c.Nodes[0].Start()
	c.RunFor(2 * time.Second)
	return c.dial(t)
}

func createTopicRequest(name string, partitions int32) kmsg.Request {
	return &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 5000, Topics: []kmsg.CreateTopicsRequestTopic{
		{Topic: name, NumPartitions: partitions, ReplicationFactor: 1},
	}}
}

func TestProduceDoesNotRecreateDeletedTopic(t *testing.T) {
	r := startedNode(t)
	node := r.cluster.Nodes[0]
	createdBy := func(req kmsg.Request) bool {
		r.roundTrip(req)
		r.cluster.RunFor(time.Second)
		return node.View().Image().Topics["kept"] != nil
	}
	if !createdBy(produceOf(-1)) {
		t.Fatal("a Produce did not create a topic whose name was never used")
	}
	r.roundTrip(&kmsg.DeleteTopicsRequest{Version: 5, TimeoutMillis: 5000, TopicNames: []string{"kept"}})
	if createdBy(produceOf(-1)) {
		t.Fatal("a Produce created the deleted topic again")
	}
	for i := range 2 * r.cluster.Knobs.SnapshotEvery {
		r.roundTrip(createTopicRequest("t"+string(rune('a'+i%26))+string(rune('a'+i/26)), 1))
	}
	node.Crash()
	node.Start()
	r.cluster.RunFor(2 * time.Second)
	r = r.cluster.dial(t)
	if createdBy(produceOf(-1)) {
		t.Fatal("a Produce created the deleted topic again after a restart")
	}
	topics := []kmsg.MetadataRequestTopic{{Topic: new("kept")}}
	if !createdBy(&kmsg.MetadataRequest{Version: 9, AllowAutoTopicCreation: true, Topics: topics}) {
		t.Error("a client that asks for automatic creation did not get the topic")
	}
	if n := len(node.View().Image().DeletedNames); n > 0 {
		t.Errorf("%d names still count as deleted", n)
	}
}

func TestAlterShareGroupOffsetsOnNewCluster(t *testing.T) {
	r := startedNode(t)
	r.roundTrip(createTopicRequest("t", 1))
	r.roundTrip(&kmsg.FindCoordinatorRequest{Version: 6, CoordinatorKeys: []string{"g"}})
	r.cluster.RunFor(time.Second)
	altered := r.roundTrip(&kmsg.AlterShareGroupOffsetsRequest{
		GroupID: "g", Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{
			{Topic: "t", Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: 7}}},
		},
	})[0].(*kmsg.AlterShareGroupOffsetsResponse)
	if altered.ErrorCode != 0 || altered.Topics[0].Partitions[0].ErrorCode != 0 {
		t.Fatalf("%+v", altered)
	}
	described := r.roundTrip(&kmsg.DescribeShareGroupOffsetsRequest{
		Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: "g"}},
	})[0].(*kmsg.DescribeShareGroupOffsetsResponse)
	if start := described.Groups[0].Topics[0].Partitions[0].StartOffset; start != 7 {
		t.Errorf("the group starts at %d, want 7", start)
	}
}

// TestUnknownGroupIsNeverUnavailable: the actor that answers for an unknown group stops at once. Requests that
// reach it meanwhile must get the same answer.
func TestUnknownGroupIsNeverUnavailable(t *testing.T) {
	r, _ := preparedNode(t, 1)
	for range 50 {
		resp := r.roundTrip(&kmsg.ConsumerGroupDescribeRequest{Groups: []string{"none", "none", "none", "none"}})[0]
		for _, g := range resp.(*kmsg.ConsumerGroupDescribeResponse).Groups {
			if code := kerror.Code(g.ErrorCode); code != kerror.GroupIDNotFound {
				t.Fatalf("got %v", code)
			}
		}
	}
}
