//go:build e2e

package actortest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/protocol/batch"
)

// TestLagOfPartitionsElsewhere: /metrics has the lag of a group whose topic has no replica on the node of the
// group's coordinator.
func TestLagOfPartitionsElsewhere(t *testing.T) {
	suite.Require(t, suite.Extended)
	c := founded(t, 3, 1)
	admin := c.NewClient("admin")
	c.Nodes[3].Start()
	c.waitFor(t, "four nodes", func() bool { return c.Nodes[3].View() != nil && len(c.Nodes[3].View().Image().Nodes) == 4 })
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Version, create.TimeoutMillis = 5, 3000
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = "t", -1, -1
	topic.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Partition: 0, Replicas: []int32{4}}}
	create.Topics = append(create.Topics, topic)
	made := false
	admin.Ask(KafkaAddr(1), create, func(r kmsg.Response, err error) {
		made = err == nil && r.(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode == 0
	})
	c.waitFor(t, "the topic", func() bool { return made })
	w := NewWorkload(c, "t", 1, 1)
	c.waitFor(t, "records", func() bool { return w.Acked > 50 })
	w.Stop()
	c.waitFor(t, "everything is acknowledged", w.Settled)

	const groups = 4
	committed := map[int]bool{}
	var commit func(i, node int)
	commit = func(i, node int) {
		req := kmsg.NewPtrOffsetCommitRequest()
		req.Version, req.Group, req.Generation = 7, fmt.Sprint("g", i), -1
		req.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: "t", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 20, LeaderEpoch: -1}}}}
		admin.Ask(KafkaAddr(c.Nodes[node%4].ID), req, func(r kmsg.Response, err error) {
			if committed[i] = err == nil && r.(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode == 0; !committed[i] {
				c.After(pause, func() { commit(i, node+1) })
			}
		})
	}
	find := kmsg.NewPtrFindCoordinatorRequest() // creates the topic of offsets
	find.Version, find.CoordinatorKey = 2, "g"
	admin.Ask(KafkaAddr(1), find, func(kmsg.Response, error) {})
	for i := range groups {
		commit(i, i)
	}
	c.waitFor(t, "all have committed", func() bool {
		n := 0
		for i := range groups {
			if committed[i] {
				n++
			}
		}
		return n == groups
	})
	behind := w.Acked - 20
	reported := func() bool {
		var all strings.Builder
		for _, n := range c.Nodes {
			n.Handle.Node.Metrics.WritePrometheus(&all)
		}
		for i := range groups {
			if !strings.Contains(all.String(), fmt.Sprintf("chronik_group_lag_records{group=\"g%d\"} %d\n", i, behind)) {
				return false
			}
		}
		return true
	}
	c.waitFor(t, "each group's lag", reported)

	// A record that is not due adds nothing.
	_, err := admin.Await("", &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "t",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "delivery.delay.ms", Value: new("3600000")}}}}})
	if err != nil {
		t.Fatal(err)
	}
	c.RunFor(time.Second)
	r, err := admin.Await(KafkaAddr(4), &kmsg.ProduceRequest{Version: 7, Acks: -1, TimeoutMillis: 2000, Topics: []kmsg.ProduceRequestTopic{{
		Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch.Build(batch.Params{}, []batch.Record{{}})}}}}})
	if err != nil || r.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode != 0 {
		t.Fatal(r, err)
	}
	if c.RunFor(31 * time.Second); !reported() {
		t.Error("a delayed record counts as lag")
	}
}
