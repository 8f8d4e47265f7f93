package broker

import (
	"testing"

	"chronik/actors"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// TestMetaGoesToWhoIsFit: an unfit node does not hand the metadata log over to a node that is unfit as well,
// or offline. Otherwise two nodes with slow disks would pass it back and forth.
func TestMetaGoesToWhoIsFit(t *testing.T) {
	v := cluster.NewView(1, nil)
	im := &cluster.Image{Nodes: map[kafka.NodeID]*cluster.Node{}}
	m := &moving{node: &actors.Node{View: v}, peers: &peers{}}
	m.peers.byID = map[kafka.NodeID]*peer{}
	for id := kafka.NodeID(1); id <= 3; id++ {
		im.Nodes[id] = &cluster.Node{ID: id, Replica: wal.ReplicaID(id)}
		im.MetaVoters = append(im.MetaVoters, wal.ReplicaID(id))
		if id > 1 {
			m.peers.byID[id] = &peer{id: id, up: &message.PeerUp{}}
		}
	}
	v.Publish(im)
	expect := func(when string, want wal.ReplicaID) {
		t.Helper()
		if got := m.otherVoter(); got != want {
			t.Errorf("%s: %d, not %d", when, got, want)
		}
	}
	expect("this node is fit", 0)
	m.unfit = true
	expect("all others are fit", 2)
	v.SetFit(2, false)
	expect("node 2 is unfit", 3)
	m.peers.byID[3].up = nil
	expect("and node 3 is gone", 0)
}

// TestFitReplicaOfReplacedDisk: a node that has lost its disk is in sync again, under a new Raft id, while a
// reassignment is under way. An unfit leader hands over to the new replica, not to the lost one.
func TestFitReplicaOfReplacedDisk(t *testing.T) {
	v := cluster.NewView(1, nil)
	v.Publish(&cluster.Image{Nodes: map[kafka.NodeID]*cluster.Node{1: {ID: 1, Replica: 1}, 2: {ID: 2, Replica: 5}}})
	m := &moving{node: &actors.Node{View: v}, peers: &peers{}}
	m.peers.byID = map[kafka.NodeID]*peer{2: {id: 2, up: &message.PeerUp{}}}
	m.unfit = true
	now := wal.NewReplicaID(5, 1)
	p := &cluster.Partition{Replicas: []kafka.NodeID{1, 2}, Voters: []wal.ReplicaID{1, 2}, Target: []kafka.NodeID{1, 2}, TargetVoters: []wal.ReplicaID{1, now}}
	if to := m.betterLeader(p, &cluster.Leadership{Leader: 1, InSync: []kafka.NodeID{1, 2}}); to != now {
		t.Errorf("handed over to %d, not to %d", to, now)
	}
}

func TestLeadersAvoidMaintenance(t *testing.T) {
	f := newFixture(t)
	im := &cluster.Image{Nodes: map[kafka.NodeID]*cluster.Node{}}
	p := &cluster.Partition{Replicas: []kafka.NodeID{2, 1, 3}, Voters: []wal.ReplicaID{2, 1, 3}}
	for _, id := range p.Replicas {
		im.Nodes[id] = &cluster.Node{ID: id, Replica: wal.ReplicaID(id)}
		f.peers.byID[id] = &peer{id: id, up: &message.PeerUp{}}
	}
	f.Node.View.Publish(im)
	for _, c := range []struct {
		avoided []kafka.NodeID
		unfit   bool
		want    wal.ReplicaID
	}{
		{nil, false, 2},
		{[]kafka.NodeID{2}, false, 0},
		{[]kafka.NodeID{2}, true, 3},
		{[]kafka.NodeID{1, 2}, false, 3},
		{[]kafka.NodeID{1, 2, 3}, false, 0},
		{[]kafka.NodeID{2, 3}, true, 3},
	} {
		m := &moving{node: f.Node, life: &f.life, peers: f.peers, avoided: c.avoided, unfit: c.unfit}
		if to := m.betterLeader(p, &cluster.Leadership{Leader: 1, InSync: p.Replicas}); to != c.want {
			t.Errorf("%+v: handed over to %d", c, to)
		}
	}
}
