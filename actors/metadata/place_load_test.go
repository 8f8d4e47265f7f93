package metadata

import (
	"fmt"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/actors/autopilot/placement"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

func placingDecider(im *cluster.Image) *decider {
	d := &decider{im: draft(im), online: func(kafka.NodeID) bool { return true }, broker: config.Default()}
	d.newID = func() kafka.TopicID { return kafka.TopicID{1, byte(len(d.im.Topics)), byte(len(d.im.Topics) >> 8)} }
	d.capacity.own.Bytes = 64 << 30
	return d
}

func TestPlaceByNodeStateAndTopicConfig(t *testing.T) {
	d := placingDecider(newLeader(t, 6, "a", "b", "c", "a", "b", "c").image)
	d.im.Nodes[4].Removing, d.im.Nodes[5].Cordoned = true, true
	d.disk = func(id kafka.NodeID) placement.Disk { return map[kafka.NodeID]placement.Disk{6: {Total: 1 << 30}}[id] }
	topic := &message.CreateTopic{Name: "t", Partitions: 8, ReplicationFactor: 3,
		Configs: map[string]string{config.PreferredLeaderRacks: "b, c"}}
	d.im.Levels[cluster.ChronikVersion] = int16(cluster.Level3)
	if r := d.createTopic(topic); r.Code != kerror.UnsupportedVersion {
		t.Fatalf("at level 3: %+v", r)
	}
	d.im.Levels[cluster.ChronikVersion] = int16(cluster.Level4)
	if r := d.createTopic(topic); r.Code != kerror.None {
		t.Fatal(r)
	}
	if got := fmt.Sprint(counted(d.im.Topics["t"].Partitions)); got != "map[2:4 3:4] map[1:8 2:8 3:8]" {
		t.Errorf("leaders and replicas: %s", got)
	}
	if r := d.createTopic(&message.CreateTopic{Name: "u", Partitions: 1, ReplicationFactor: 5}); r.Code != kerror.InvalidReplicationFactor {
		t.Errorf("five replicas on four open nodes: %+v", r)
	}
}

func TestPlaceInLargeCluster(t *testing.T) {
	suite.Require(t, suite.Benchmark)
	im := newLeader(t, 15).image
	create := func(topics int, partitions int32) time.Duration {
		d, began := placingDecider(im), time.Now()
		for range topics {
			r := d.createTopic(&message.CreateTopic{Name: fmt.Sprint("t", len(d.im.Topics)), Partitions: partitions, ReplicationFactor: 3})
			if r.Code != kerror.None {
				t.Fatal(r)
			}
		}
		im = d.im
		return time.Since(began)
	}
	create(100, 1000)
	one, many := create(1, 12), create(1000, 3)
	t.Logf("beside 100,000 partitions: one topic in %v, 1,000 topics in %v", one, many)
	if one > 100*time.Millisecond || many > 500*time.Millisecond {
		t.Error("the limits are 100 ms and 500 ms")
	}
}
