package broker

import (
	"testing"
	"time"

	"chronik/actors"
	"chronik/actors/cluster"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// restarted is node 1, which follows groups 2 and 3, while group 4 is being moved in.
type restarted struct {
	catchUp
	t *testing.T
}

func newRestarted(t *testing.T, level cluster.FeatureLevel) *restarted {
	v, own := cluster.NewView(1, nil), &cluster.Partition{Replicas: []kafka.NodeID{1, 2, 3}}
	moved := &cluster.Partition{Replicas: []kafka.NodeID{2, 3}, Target: own.Replicas}
	v.Publish(&cluster.Image{Levels: map[string]int16{cluster.ChronikVersion: int16(level)},
		Nodes:   map[kafka.NodeID]*cluster.Node{2: {ID: 2}},
		ByGroup: map[wal.GroupID]cluster.PartitionRef{2: {Partition: own}, 3: {Partition: own}, 4: {Partition: moved}}})
	cfg := config.Default()
	r := &restarted{catchUp{node: &actors.Node{View: v, Config: func() *config.Broker { return cfg }}, life: &lifecycle{}}, t}
	r.report(4, 2, 3)
	r.begin()
	return r
}

func (r *restarted) report(g wal.GroupID, inSync ...kafka.NodeID) {
	r.node.View.ReplaceLeader(g, &cluster.Leadership{Leader: 2, InSync: inSync})
}

func (r *restarted) expect(when string, after time.Duration, ready bool) {
	r.t.Helper()
	for range after / tickEvery {
		r.life.ticks++
		r.tick()
	}
	if why := r.why(); (why == "") != ready {
		r.t.Errorf("%s: got %q, want ready=%t", when, why, ready)
	}
}

func TestReadyOnceCaughtUp(t *testing.T) {
	r := newRestarted(t, cluster.Level4)
	r.expect("leaders unknown", time.Second, false)
	r.report(2, 2, 3)
	r.expect("behind", time.Minute, false)
	r.node.View.ReplaceLeader(2, nil)
	r.expect("behind, during an election", time.Second, false)
	r.report(2, 1, 2, 3)
	r.expect("one partition offline", 7*time.Second, true)
	r.report(3, 2, 3)
	r.expect("it is back, and ahead", tickEvery, false)
	r.report(3, 1, 2, 3)
	r.expect("all in sync", tickEvery, true)
	r.report(2, 2, 3)
	r.expect("falls behind later", time.Second, true)
}

func TestReadyUnderOldLeader(t *testing.T) {
	r := newRestarted(t, cluster.Level3)
	r.report(2, 1, 2, 3)
	r.report(3, 1, 2, 3)
	r.expect("listed since before the restart", 29*time.Second, false)
	r.expect("still listed", 2*time.Second, true)
}
