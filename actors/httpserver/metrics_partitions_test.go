package httpserver

import (
	"fmt"
	"strings"
	"testing"

	"chronik/actors/cluster"
	"chronik/actors/node/metric"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// imageOfTopics returns three nodes with topics t0, t1, …, whose partitions are the Raft groups from 100 on.
func imageOfTopics(topics, partitions int) *cluster.Image {
	im := &cluster.Image{Topics: map[string]*cluster.Topic{}, ByGroup: map[wal.GroupID]cluster.PartitionRef{},
		Nodes: map[kafka.NodeID]*cluster.Node{1: {ID: 1}, 2: {ID: 2}, 3: {ID: 3}}}
	for i := range topics {
		topic := &cluster.Topic{Name: fmt.Sprint("t", i)}
		im.Topics[topic.Name] = topic
		for j := range partitions {
			p := &cluster.Partition{Index: kafka.PartitionIndex(j), Group: wal.GroupID(100 + i*partitions + j),
				Replicas: []kafka.NodeID{1, 2, 3}}
			topic.Partitions = append(topic.Partitions, p)
			im.ByGroup[p.Group] = cluster.PartitionRef{Topic: topic, Partition: p}
		}
	}
	return im
}

func expectSamplesOnce(t *testing.T, page string, samples ...string) {
	t.Helper()
	for _, s := range samples {
		if n := strings.Count(page, s+"\n"); n != 1 {
			t.Errorf("%d times, want once: %s", n, s)
		}
	}
}

func TestTopicSizesAreBounded(t *testing.T) {
	im, stats := imageOfTopics(metric.MaxTopics+2, 1), map[wal.GroupID]replicaStats{}
	for g := range im.ByGroup {
		stats[g] = replicaStats{size: int64(g)}
	}
	var page strings.Builder
	writeTopicSizes(&page, im, stats)
	expectSamplesOnce(t, page.String(), `chronik_topic_size_bytes{topic="t2"} 102`,
		`chronik_topic_size_bytes{topic="(other)"} 201`)
	if n := strings.Count(page.String(), "\n"); n != metric.MaxTopics+1 {
		t.Errorf("%d series", n)
	}
}

// TestExporterSeriesComeFromOneNode joins the pages of nodes 1 and 2, while node 3 is down.
func TestExporterSeriesComeFromOneNode(t *testing.T) {
	im := imageOfTopics(1, 3)
	var pages strings.Builder
	for _, id := range []kafka.NodeID{1, 2} {
		v := cluster.NewView(id, nil)
		v.SetOnline(3, false)
		v.SetLeader(wal.MetaGroup, &cluster.Leadership{Leader: 1})
		for p, leader := range []kafka.NodeID{1, 2, 3} {
			v.SetLeader(wal.GroupID(100+p), &cluster.Leadership{Leader: leader, InSync: []kafka.NodeID{1, 2, 3}})
		}
		writeExporterMetrics(&pages, v, im, map[wal.GroupID]replicaStats{101: {start: 4, end: 9}})
	}
	expectSamplesOnce(t, pages.String(), `kafka_brokers 2`, `kafka_topic_partitions{topic="t0"} 3`,
		`kafka_topic_partition_leader_is_preferred{topic="t0",partition="0"} 1`,
		`kafka_topic_partition_leader_is_preferred{topic="t0",partition="1"} 0`,
		`kafka_topic_partition_oldest_offset{topic="t0",partition="1"} 4`,
		`kafka_topic_partition_current_offset{topic="t0",partition="1"} 9`,
		`kafka_topic_partition_in_sync_replica{topic="t0",partition="1"} 2`,
		`kafka_topic_partition_under_replicated_partition{topic="t0",partition="1"} 1`,
		`kafka_topic_partition_leader{topic="t0",partition="2"} -1`)
}

func TestExporterPartitionsAreBounded(t *testing.T) {
	v := cluster.NewView(1, nil)
	v.SetLeader(wal.MetaGroup, &cluster.Leadership{Leader: 1})
	var page strings.Builder
	writeExporterMetrics(&page, v, imageOfTopics(1, metric.MaxPartitions+3), nil)
	expectSamplesOnce(t, page.String(), `chronik_metrics_omitted{kind="partition"} 3`)
	if n := strings.Count(page.String(), "kafka_topic_partition_leader{"); n != metric.MaxPartitions {
		t.Errorf("%d series", n)
	}
}
