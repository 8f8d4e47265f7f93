package broker

import (
	"testing"

	"github.com/VictoriaMetrics/metrics"
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/wal"
)

func TestUnfitNodePacesTransfers(t *testing.T) {
	const used = 4 * maxWaking
	f := newFixture(t)
	f.life.formed, f.Node.Metrics = true, metrics.NewSet()
	f.connect(message.PeerUp{Node: 2})
	m := &moving{node: f.Node, life: &f.life, peers: f.peers, leaders: newLeaders(f.Node, f.peers),
		replica: func(wal.GroupID) *actor.PID { return f.Self() }, inUse: func(g wal.GroupID) bool { return g == used }}
	im := &cluster.Image{Nodes: map[kafka.NodeID]*cluster.Node{2: {ID: 2, Replica: 2}},
		ByGroup: map[wal.GroupID]cluster.PartitionRef{}}
	p := &cluster.Partition{Replicas: []kafka.NodeID{1, 2}, Voters: []wal.ReplicaID{1, 2}}
	for g := wal.GroupID(100); g <= used; g++ {
		im.ByGroup[g] = cluster.PartitionRef{Partition: p}
		m.leaders.leading[g] = &cluster.Leadership{Leader: 1, InSync: p.Replicas}
	}
	f.Node.View.Publish(im)
	f.Node.View.SetImpaired(true)
	expect := func(when string, want uint64) {
		t.Helper()
		for range 10 {
			m.tickLeaders(f)
		}
		if got := m.handedOver("unfit").Get(); got != want {
			t.Errorf("%s: %d transfers, want %d", when, got, want)
		}
	}
	expect("none has ended", maxWaking)
	f.Node.View.SetLeader(used, &cluster.Leadership{Term: 2, Leader: 2})
	expect("the partition in use has moved", maxWaking+1)
	f.life.ticks += wakingTicks
	expect("the others have timed out", 2*maxWaking+1)
}

func TestDrainingSpreadsLeaders(t *testing.T) {
	f := newFixture(t)
	f.connect(message.PeerUp{Node: 2})
	f.connect(message.PeerUp{Node: 3})
	f.Node.View.Publish(&cluster.Image{Nodes: map[kafka.NodeID]*cluster.Node{2: {ID: 2, Replica: 2}, 3: {ID: 3, Replica: 3}}})
	m, got := &moving{node: f.Node, peers: f.peers, unfit: true}, map[wal.ReplicaID]int{}
	for i := range wal.GroupID(100) {
		p := &cluster.Partition{Group: 3 * i, Replicas: []kafka.NodeID{1, 2, 3}, Voters: []wal.ReplicaID{1, 2, 3}}
		got[m.betterLeader(p, &cluster.Leadership{Leader: 1, InSync: p.Replicas})]++
	}
	if got[2] < 45 || got[3] < 45 {
		t.Errorf("new leaders: %v", got)
	}
}
