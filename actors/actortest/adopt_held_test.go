//go:build e2e

package actortest

import (
	"maps"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/protocol/kerror"
)

// TestAdoptionHoldsWrites: the survivor of `recover` starts without its store, and then at feature level 3.
func TestAdoptionHoldsWrites(t *testing.T) {
	w := newTieredCluster(t, 3)
	for _, topic := range []string{"behind", "whole"} {
		w.CreateTiered(topic, 3)
		w.Fill(topic, 3)
	}
	n := w.c.Nodes[0]
	n.Leave()
	w.c.RunFor(5 * time.Second)
	w.Fill("behind", 5)
	want := w.records("behind")[:7]
	for _, n := range w.c.Nodes {
		n.Leave()
	}
	RecoverWithPowerCuts(t, n)
	produce := func(topic string, want kerror.Code) {
		t.Helper()
		req := kmsg.NewPtrProduceRequest()
		req.Version = 8
		req.Acks = 1
		req.TimeoutMillis = 3000
		req.Topics = []kmsg.ProduceRequestTopic{{Topic: topic,
			Partitions: []kmsg.ProduceRequestTopicPartition{{Records: oneRecord(w.c, "new")}}}}
		w.Ask(func() string { return KafkaAddr(n.ID) }, req, func(r kmsg.Response) bool {
			if got := kerror.Code(r.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode); got != want {
				t.Errorf("produce to %s: %v, expected %v", topic, got, want)
			}
			return true
		})
	}

	n.Settings.ObjectStore = ""
	n.Return()
	RunTogether(w)
	w.c.AwaitProblem(t, health.ObjectUnreadable, "no object store")
	for _, change := range [][2]string{{"remote.storage.enable", "false"}, {"cleanup.policy", "compact"}} {
		name, value := change[0], change[1]
		req := kmsg.NewPtrIncrementalAlterConfigsRequest()
		req.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic,
			ResourceName: "behind", Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: name, Value: &value}}}}
		w.Ask(func() string { return KafkaAddr(n.ID) }, req, func(r kmsg.Response) bool {
			if got := kerror.Code(r.(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode); got != kerror.InvalidConfig {
				t.Errorf("%s=%s: %v", name, value, got)
			}
			return true
		})
	}
	produce("behind", kerror.KafkaStorageError)

	n.Crash()
	n.Settings.ObjectStore, w.c.Objects.Down = ObjectStoreURL, true
	n.Start()
	RunTogether(w)
	im := n.View().Image()
	im.Levels = maps.Clone(im.Levels)
	im.Levels[cluster.ChronikVersion], w.c.Objects.Down = int16(cluster.Level3), false
	w.c.AwaitProblem(t, health.ObjectUnreadable, "feature level 4")
	RunTogether(w)
	produce("behind", kerror.KafkaStorageError)
	produce("whole", kerror.None)

	n.ask(t, message.CmdUpdateFeatures, message.UpdateFeatures{Features: []message.UpdateFeature{
		{Name: cluster.ChronikVersion, Level: int16(cluster.Level4), Type: 1}}})
	w.c.AwaitProblem(t, health.ObjectUnreadable, "")
	RunTogether(w)
	w.expectRecords("behind", want)
}
