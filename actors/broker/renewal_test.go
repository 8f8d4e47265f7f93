package broker

import (
	"testing"

	"chronik/actors/actortest/stage"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/wal"
)

func TestRenewalEndsOnceTheReplicaIsReplaced(t *testing.T) {
	f := newFixture(t)
	rn := &renewals{node: f.Node, log: f.Node.Env.Log, box: f.box}
	rn.renew(7, 1, "t-0")
	for _, voter := range []wal.ReplicaID{1, 1, wal.NewReplicaID(1, 1)} {
		p := &cluster.Partition{Group: 7, Replicas: []kafka.NodeID{1}, Voters: []wal.ReplicaID{voter}}
		f.Node.View.Publish(&cluster.Image{
			ByGroup: map[wal.GroupID]cluster.PartitionRef{7: {Topic: &cluster.Topic{Name: "t"}, Partition: p}}})
		rn.tickRenewals(renewEvery)
		if asked := stage.Sent[message.MetaCommand](f.Stage) != nil; asked != (voter == 1) {
			t.Errorf("with voter %d: asked for a new replica: %v", voter, asked)
		}
	}
}
