package traffic

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/actors/cluster"
	"chronik/actors/node/metric"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// counting returns the counters of node 1. The nodes have the given racks, and node 1 leads topics t1, t2 and so on. Each
// has one partition on all nodes, whose group is the topic's number.
func counting(topics int, racks ...string) (*Counters, *cluster.Image) {
	view := cluster.NewView(1, nil)
	im := view.Image()
	var all []kafka.NodeID
	for i, rack := range racks {
		id := kafka.NodeID(i + 1)
		im.Nodes[id] = &cluster.Node{ID: id, Rack: rack}
		all = append(all, id)
	}
	for i := 1; i <= topics; i++ {
		p := &cluster.Partition{Group: wal.GroupID(i), Replicas: all}
		topic := &cluster.Topic{Name: fmt.Sprint("t", i), Partitions: []*cluster.Partition{p}}
		binary.BigEndian.PutUint32(topic.ID[:], uint32(i))
		im.Topics[topic.Name] = topic
		im.ByID[topic.ID] = topic
		im.ByGroup[p.Group] = cluster.PartitionRef{Topic: topic}
		view.SetLeader(p.Group, &cluster.Leadership{Leader: 1, InSync: all})
	}
	return New(racks[0], view, time.Unix(1, 0)), im
}

func rowOf(c *Counters, key int64) TopicReading {
	rows := c.Read(0, &config.Broker{}, func(topic string) bool { return topic != "t2" }).Topics
	return rows[slices.IndexFunc(rows, func(r TopicReading) bool { return r.Key == key })]
}

func TestBytesAreLocalCrossedOrUnknown(t *testing.T) {
	c, im := counting(2, "a", "a", "b", "")
	for i, rack := range []string{"a", "b", ""} {
		c.Client(Fetch, im.Topics["t1"], rack, 1<<i)
		c.Peer(Replication, 1, kafka.NodeID(i+2), 10<<i)
	}
	c.Peer(Store, 1, 3, 100)
	c.Peer(Control, 1, 3, 7)
	c.Peer(Copy, 2, 3, 9)

	row := rowOf(c, 1)
	if !maps.Equal(row.Crossed, map[string]int64{"fetch": 2, "replication": 20, "store": 100}) ||
		!maps.Equal(row.Unknown, map[string]int64{"fetch": 4, "replication": 40}) {
		t.Errorf("t1: %+v", row)
	}
	if p := row.Partitions[0]; p.Direct != 20 || p.Stored != 100 || row.ReplicaRacks != 2 {
		t.Errorf("t1's partition: %+v", row)
	}
	if row := rowOf(c, noTopicKey); row.Crossed["control"] != 7 {
		t.Errorf("no topic: %+v", row)
	}
	if row := rowOf(c, 2); row.Name != metric.OtherTopics || row.Crossed["copy"] != 9 {
		t.Errorf("a hidden topic: %+v", row)
	}
	var page strings.Builder
	c.WriteMetrics(&page)
	for _, line := range []string{`crossed_bytes_total{kind="replication",topic="t1"} 20`, `unknown_bytes_total{kind="fetch",topic="t1"} 4`,
		`saved_bytes_total{topic="t1"} 100`} {
		if !strings.Contains(page.String(), line+"\n") || strings.Contains(page.String(), `"store"`) {
			t.Errorf("want %s, and no stored bytes as crossed:\n%s", line, &page)
		}
	}
}

func TestSpareFollowers(t *testing.T) {
	for _, x := range []struct {
		racks, minInSync string
		inSync           []kafka.NodeID
		remote, spare    int
	}{
		{"a b c", "1", nil, 2, 1},
		{"a b c", "2", nil, 2, 1},
		{"a b c", "3", nil, 2, 0},
		{"a b c", "1", []kafka.NodeID{1, 2}, 1, 0},
		{"a b", "1", nil, 1, 0},
		{"a a b", "2", nil, 1, 1},
		{"a a a b", "1", nil, 1, 1},
		{"a a b b c", "1", nil, 3, 2},
		{"a a a a b", "1", nil, 1, 1},
	} {
		c, im := counting(1, strings.Fields(x.racks)...)
		im.Topics["t1"].Configs = map[string]string{"min.insync.replicas": x.minInSync}
		if x.inSync != nil {
			c.view.SetLeader(1, &cluster.Leadership{Leader: 1, InSync: x.inSync})
		}
		c.Peer(Replication, 1, kafka.NodeID(len(im.Nodes)), 1)
		if p := rowOf(c, 1).Partitions[0]; p.Remote != x.remote || p.Spare != x.spare {
			t.Errorf("%+v: got %+v", x, p)
		}
		im.Topics["t1"].Internal = true
		if p := rowOf(c, 1).Partitions; p != nil {
			t.Errorf("an internal topic could save: %+v", p)
		}
	}
}

func TestMemoryIsBounded(t *testing.T) {
	const topics = metric.MaxTopics + 5
	c, im := counting(topics, "a", "b")
	for g := range im.ByGroup {
		c.Peer(Replication, g, 2, 1)
	}
	var page strings.Builder
	c.WriteMetrics(&page)
	other := rowOf(c, otherKey)
	if n := strings.Count(page.String(), "\n"); n != metric.MaxTopics+1 || other.Crossed["replication"] != 5 || len(other.Partitions) != 5 {
		t.Errorf("%d series; the other topics: %+v", n, other)
	}
	maps.DeleteFunc(im.ByGroup, func(g wal.GroupID, _ cluster.PartitionRef) bool { return g != 1 })
	c.Peer(Replication, 1, 2, 1)
	if len(c.appends) != 1 {
		t.Errorf("%d partitions are kept", len(c.appends))
	}
}

func TestCountingDoesNotAllocate(t *testing.T) {
	for _, rack := range []string{"", "a"} {
		c, im := counting(1, rack, "b")
		if (c == nil) != (rack == "") {
			t.Errorf("rack %q has the counters %v", rack, c)
		}
		allocs := testing.AllocsPerRun(10, func() {
			c.Client(Produce, im.Topics["t1"], "b", 1)
			c.Peer(Replication, 1, 2, 1)
		})
		if allocs != 0 {
			t.Errorf("rack %q: %v allocations", rack, allocs)
		}
	}
}
