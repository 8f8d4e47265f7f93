package link

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/link/kafkaclient"
	"chronik/actors/message"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

func TestDrained(t *testing.T) {
	ready := message.MirrorReport{SourceEnd: 5, Position: message.MirrorPosition{Next: 5, End: 5, Stable: 5}}
	if err := drained(&ready, 5); err != nil {
		t.Fatal(err)
	}
	for name, spoil := range map[string]func(*message.MirrorReport){
		"uncommitted":      func(r *message.MirrorReport) { r.Position.End, r.Position.Stable = 4, 4 },
		"ahead":            func(r *message.MirrorReport) { r.Position.Next = 6 },
		"open transaction": func(r *message.MirrorReport) { r.Position.Stable = 4 },
		"forwarding":       func(r *message.MirrorReport) { r.Position.Forwarded = 1 },
		"unchecked tail":   func(r *message.MirrorReport) { r.LagMs = -1 },
	} {
		r := ready
		spoil(&r)
		if drained(&r, 5) == nil {
			t.Errorf("%s counts as drained", name)
		}
	}
}

func TestFencedEnds(t *testing.T) {
	topic := &cluster.Topic{Partitions: []*cluster.Partition{{Group: 1}}, Mirror: &cluster.Mirror{Generation: 2}}
	for i, at := range []message.MirrorPosition{
		{Fenced: 2, Promoted: 1, Next: 5, End: 5, Stable: 5},
		{Fenced: 1, Next: 5, End: 5, Stable: 5},
		{Fenced: 2, Promoted: 2, Next: 5, End: 5, Stable: 5},
		{Fenced: 2, Next: 6, End: 5, Stable: 5},
		{Fenced: 2, Next: 5, End: 5, Stable: 4},
	} {
		if ends := (reports{1: {Position: at}}).fencedEnds(topic); (ends != nil) != (i == 0) {
			t.Errorf("%+v: %v", at, ends)
		}
	}
}

func TestBlockingTransaction(t *testing.T) {
	open := reports{1: {Position: message.MirrorPosition{End: 5, Stable: 4}}}
	for _, state := range []cluster.MirrorState{cluster.Fenced, cluster.Mirroring} {
		topic := &cluster.Topic{Partitions: []*cluster.Partition{{Group: 1}}, Mirror: &cluster.Mirror{State: state}}
		if err := open.blockingTransaction(topic); (err != nil) != (state == cluster.Fenced) {
			t.Errorf("%s: %v", state, err)
		}
	}
}

func TestDivergedTopicBelongsToNoOtherCluster(t *testing.T) {
	for _, from := range []string{"", "t"} {
		topic := &cluster.Topic{Mirror: &cluster.Mirror{State: cluster.Fenced, Cluster: "earlier", DivergedFrom: from}}
		im := &cluster.Image{ByID: map[kafka.TopicID]*cluster.Topic{topic.ID: topic}}
		_, refused := planFence(im, &admincall.LinkPeerRequest{ClusterID: "new", Attempt: 1, Topics: []kafka.TopicID{topic.ID}})
		if (refused != nil) != (from == "") {
			t.Errorf("diverged from %q: %v", from, refused)
		}
	}
}

func TestConfigsOfAnOldKafka(t *testing.T) {
	broker, err := config.EffectiveBroker(&config.Settings{}, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	var entries []kmsg.DescribeConfigsResponseResourceConfig
	add := func(source kmsg.ConfigSource, pairs ...string) {
		for pair := range slices.Chunk(pairs, 2) {
			entries = append(entries, kmsg.DescribeConfigsResponseResourceConfig{Name: pair[0], Value: &pair[1], Source: source})
		}
	}
	add(kmsg.ConfigSourceDefaultConfig, "retention.ms", "604800000", "cleanup.policy", "delete", "retention.bytes", "-1",
		"delete.retention.ms", "86400000", timestampDifference, "9223372036854775807", "message.format.version", "2.8-IV1")
	add(kmsg.ConfigSourceDynamicTopicConfig, "segment.bytes", "100", config.ValidateValues, "true", "segment.ms", "60000")
	mapper := newConfigMapper(broker, &cluster.ClusterLink{})
	configs, omitted, err := mapper.translate(entries)
	if err != nil || len(configs) != 6 || configs["message.timestamp.after.max.ms"] != "9223372036854775807" ||
		!slices.Equal(omitted, []string{config.ValidateValues + "=true", "segment.bytes=100"}) {
		t.Errorf("%v, omitted %v, error %v", configs, omitted, err)
	}
	if _, _, err := mapper.translate(entries[1:]); err == nil {
		t.Error("a topic whose retention is unknown gets our default")
	}
}

func TestRecordsAboveTheHighWatermark(t *testing.T) {
	ts := topics{{Name: "t", Partitions: []*cluster.Partition{{Group: 1}}}}
	for i, answer := range [][]kmsg.OffsetForLeaderEpochResponseTopicPartition{
		{{EndOffset: 5}}, {{EndOffset: 6}}, {{ErrorCode: 6, EndOffset: -1}}, nil,
	} {
		ends := logEnds{}
		ends.add(&kmsg.OffsetForLeaderEpochResponse{Topics: []kmsg.OffsetForLeaderEpochResponseTopic{{Topic: "t", Partitions: answer}}})
		if err := ends.check(ts, map[wal.GroupID]kafka.Offset{1: 5}); (err == nil) != (i == 0) {
			t.Errorf("%+v: %v", answer, err)
		}
	}
}

func TestDrillIsDiscardedOnlyWithProof(t *testing.T) {
	topic := &cluster.Topic{Name: "t", Mirror: &cluster.Mirror{State: cluster.Promoted, Discardable: true, Attempt: 5,
		Cutover: &cluster.Cutover{Partitions: []cluster.PartitionCutover{{End: 7, Epoch: 2}}}}}
	for _, c := range []struct {
		role admincall.LinkRole
		end  kafkaclient.Offset
		ok   bool
	}{
		{admincall.LinkRole{}, kafkaclient.Offset{Offset: 7, Epoch: 2}, true},
		{admincall.LinkRole{State: cluster.Promoted, Attempt: 4}, kafkaclient.Offset{Offset: 9, Epoch: 2}, true},
		{admincall.LinkRole{}, kafkaclient.Offset{Offset: 6, Epoch: 2}, false},
		{admincall.LinkRole{}, kafkaclient.Offset{Offset: 9, Epoch: 1}, false},
		{admincall.LinkRole{}, kafkaclient.Offset{Offset: -1}, false},
		{admincall.LinkRole{State: cluster.Mirroring}, kafkaclient.Offset{Offset: 7, Epoch: 2}, false},
		{admincall.LinkRole{State: cluster.Promoted, Attempt: 6}, kafkaclient.Offset{Offset: 7, Epoch: 2}, false},
	} {
		e := drillEnd{source: map[string]*sourceTopic{"t": {}}, ends: map[kafkaclient.Partition]kafkaclient.Offset{{Topic: "t"}: c.end},
			roles: admincall.LinkRolesResponse{Topics: map[string]admincall.LinkRole{"t": c.role}}}
		if err := e.checkOriginal(topic); (err == nil) != c.ok {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestStartingBrokerProvesNoDeletion(t *testing.T) {
	ts := topics{{Name: "t", Mirror: &cluster.Mirror{}}}
	resp := &kmsg.MetadataResponse{Brokers: []kmsg.MetadataResponseBroker{{NodeID: 1}},
		Topics: []kmsg.MetadataResponseTopic{{Topic: new("t"), ErrorCode: int16(kerror.UnknownTopicOrPartition)}}}
	if len(ts.goneFrom(1, resp)) != 1 || len(ts.goneFrom(2, resp)) != 0 {
		t.Error("a response must count if and only if it lists its broker")
	}
}
