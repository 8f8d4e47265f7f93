package autopilot

import (
	"testing"

	"chronik/actors/autopilot/placement"
	"chronik/actors/cluster"
)

func TestNodeStatus(t *testing.T) {
	s, _ := fixture(placement.Heal)
	if n := nodeStatus(s, &nodeState{cluster.Node{ID: 1, ControllerOnly: true}, true}); n.Cordoned || !n.ControllerOnly {
		t.Errorf("a dedicated controller: %+v", n)
	}
	if n := nodeStatus(s, &nodeState{cluster.Node{ID: 2}, false}); n.DiskTotal != 0 {
		t.Errorf("a node that is down looks measured and empty: %+v", n)
	}
}
