//go:build e2e

package storeowner_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest"
	"chronik/actors/node/health"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

// A copy of the prefix has the owner marker, so a node that is left on the old one can still upload.
func TestNodeLeftBehindByAMoveLosesNoRecord(t *testing.T) {
	const moved, records = "s3://simulated/moved", 4
	c := newCluster(t, 1, 3, nil)
	for _, n := range c.Nodes {
		n.Settings.Kafka["remote.log.manager.task.interval.ms"] = "300"
	}
	c.start().awaitOwned(1, 2, 3)
	for _, marker := range keys(t, c.Objects.At(url)) {
		if err := put(c.Objects.At(moved), marker); err != nil {
			t.Fatal(err)
		}
	}
	move := func(n *actortest.Node) {
		n.Crash()
		n.Settings.ObjectStore = moved
		n.Start()
		c.RunFor(10 * time.Second)
		c.awaitOwned(1, 2, 3)
	}
	move(c.Nodes[0])
	move(c.Nodes[1])

	client, created := c.NewClient("test"), false
	client.CreateTopicWith("t", 3, 1, map[string]string{"remote.storage.enable": "true", "local.retention.bytes": "1",
		"retention.ms": "-1", "segment.ms": "1000"}, func() { created = true })
	c.await("the topic", func() bool { return created })
	c.RunFor(time.Second)
	var want []string
	for p := range int32(3) { // each node leads one
		for i := range records {
			b := batch.NewBuilder(batch.Params{})
			b.Add(kafka.Timestamp(60_000*(i+1)), nil, fmt.Append(nil, p, i))
			req := &kmsg.ProduceRequest{Version: 9, Acks: -1, TimeoutMillis: 5000, Topics: []kmsg.ProduceRequestTopic{
				{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: p, Records: b.Build()}}}}}
			if _, err := client.Await(client.AwaitLeader("t", p), req); err != nil {
				t.Fatal(err)
			}
		}
		want = append(want, fmt.Sprint(client.ReadLog("t", p)))
	}
	reports := func(n *actortest.Node) bool { return len(n.Handle.Node.Health.Conditions.Of(health.UploadFailing)) > 0 }
	c.RunFor(time.Minute)
	if !reports(c.Nodes[2]) || c.logged("different copies of the prefix") == 0 {
		t.Error("the node on the old store reports nothing")
	}

	move(c.Nodes[2])
	c.RunFor(time.Minute)
	if slices.ContainsFunc(c.Nodes, reports) {
		t.Error("the condition outlasts its cause")
	}
	for p := range int32(3) {
		if got := fmt.Sprint(client.ReadLog("t", p)); got != want[p] {
			t.Errorf("partition %d has %s, expected %s", p, got, want[p])
		}
	}
}
