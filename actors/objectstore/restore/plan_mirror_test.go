package restore

import (
	"log/slog"
	"testing"

	"chronik/actors/cluster"
	"chronik/actors/metadata"
	"chronik/actors/objectstore/restorepoint"
	"chronik/actors/transaction"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
)

func TestLostCoordinatorEndsNoMirroredTransaction(t *testing.T) {
	initial := metadata.InitialSnapshot("new", []*cluster.Node{{ID: 1, Replica: 1, Supports: cluster.OwnSupport()}})
	im, err := metadata.Import(initial)
	if err != nil {
		t.Fatal(err)
	}
	for i, name := range []string{transaction.TopicName, "own", "mirror"} {
		topic := &cluster.Topic{Name: name, ID: kafka.TopicID{byte(i + 1)},
			Partitions: []*cluster.Partition{{Replicas: []kafka.NodeID{1}}}}
		im.Topics[name], im.ByID[topic.ID] = topic, topic
	}
	im.Topics["mirror"].Mirror = &cluster.Mirror{State: cluster.Mirroring}
	p := &Plan{manifest: &restorepoint.Manifest{}, settings: &config.Settings{}, image: im,
		brokers: []Broker{{Settings: &config.Excerpt{}}},
		gaps:    map[kafka.TopicID][]cluster.Gap{{1}: {{Whole: true}}}}
	snapshot, err := p.Snapshot(initial, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	if im, err = metadata.Import(snapshot); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]bool{"own": true, "mirror": false} {
		if got := im.Topics[name].Partitions[0].Seed.EndsTransactions; got != want {
			t.Errorf("topic %s ends its transactions: %t", name, got)
		}
	}
}
