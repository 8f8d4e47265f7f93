package autopilot

import (
	"runtime"
	"testing"

	"chronik/actors/autopilot/placement"
	"chronik/actors/cluster"
	"chronik/actors/node/replicaload"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// TestMemoryPerPartition checks the bound in limits.md, with a plan that moves every partition. It counts garbage too.
func TestMemoryPerPartition(t *testing.T) {
	const partitions, limit = 10_000, 1536
	s, _ := fixture(placement.Drain)
	topic := &cluster.Topic{Name: "t"}
	s.im.Topics["t"], s.im.Nodes[3].Removing = topic, true
	s.im.Levels = map[string]int16{cluster.ChronikVersion: int16(cluster.Level4)}
	s.nodes, s.loads.of(4).disk = nodeStates(s.im, s.view), replicaload.DiskSpace{Total: 1 << 30, Free: 1 << 30}
	for g := range wal.GroupID(partitions) {
		x := &cluster.Partition{Index: kafka.PartitionIndex(g), Group: g, Replicas: []kafka.NodeID{1, 2, 3}}
		topic.Partitions = append(topic.Partitions, x)
		s.im.ByGroup[g] = cluster.PartitionRef{Topic: topic, Partition: x}
		s.view.SetLeader(g, &cluster.Leadership{Leader: 1, InSync: x.Replicas})
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for _, x := range topic.Partitions {
		for _, id := range x.Replicas {
			s.loads.of(id).rows[x.Group] = load{bytes: 100}
		}
	}
	var p plan
	p.refresh(s, 0)
	runtime.ReadMemStats(&after)
	each := (after.TotalAlloc - before.TotalAlloc) / partitions
	t.Logf("%d bytes per partition", each)
	if each > limit || len(p.tasks) != partitions {
		t.Errorf("%d moves; want %d, and at most %d bytes each", len(p.tasks), partitions, limit)
	}
}
