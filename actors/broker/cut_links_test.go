package broker

import (
	"testing"

	"chronik/actors/cluster"
	"chronik/actors/peerlink"
	"chronik/protocol/kafka"
)

// Node 2 lacks three links: node 1 denies it, node 3 sends no status, and node 4 is down.
func TestCutLinks(t *testing.T) {
	v := cluster.NewView(1, nil)
	v.SetOnline(4, false)
	peers := []peerlink.PeerState{{Node: 2, Status: &peerlink.Status{Missing: []kafka.NodeID{1, 3, 4}}}, {Node: 3}}
	var c cutLinks
	for i := range relayedChecks {
		if len(v.CutLinks()) > 0 {
			t.Errorf("cut after %d checks", i)
		}
		c.update(v, &peerlink.Status{}, peers)
	}
	if cut := v.CutLinks(); len(cut) != 1 || !cut[cluster.Link{2, 3}] {
		t.Errorf("cut: %v", cut)
	}
	c.update(v, &peerlink.Status{}, nil)
	if cut := v.CutLinks(); len(cut) > 0 {
		t.Errorf("still cut: %v", cut)
	}
}
