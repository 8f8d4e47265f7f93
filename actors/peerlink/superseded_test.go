package peerlink

import (
	"testing"

	"chronik/actors/cluster"
	"chronik/protocol/kafka"
)

// TestSupersededNeedsTheSecret: only a node with the cluster secret can make a former member stop serving, and
// its proof is of no use against another node.
func TestSupersededNeedsTheSecret(t *testing.T) {
	im := &cluster.Image{ClusterID: "c", RecoveredBelow: 100,
		Nodes: map[kafka.NodeID]*cluster.Node{1: {ID: 1, Replica: 1}}}
	former := Hello{ClusterID: "c", Replica: 2}
	l := &Link{o: Options{Secret: "s", Self: func() Hello { return former }}}
	if !l.supersedes(&refusal{Superseded: Superseded("s", im, &former)}) {
		t.Error("the proof was not accepted")
	}
	for name, proof := range map[string][]byte{
		"none":           nil,
		"another secret": Superseded("x", im, &former),
		"another node":   Superseded("s", im, &Hello{ClusterID: "c", Replica: 3}),
	} {
		if l.supersedes(&refusal{Superseded: proof}) {
			t.Errorf("%s: accepted", name)
		}
	}
	for _, h := range []Hello{{ClusterID: "c", Replica: 1}, {ClusterID: "c", Replica: 100},
		{ClusterID: "d", Replica: 2}} {
		if Superseded("s", im, &h) != nil {
			t.Errorf("%+v is no former member", h)
		}
	}
}
