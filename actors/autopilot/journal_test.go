package autopilot

import (
	"testing"

	"chronik/actors/autopilot/placement"
	"chronik/actors/cluster"
	"chronik/protocol/kafka"
	"chronik/wal"
)

func TestChosenVotersInOneRackAreReported(t *testing.T) {
	for racks, want := range map[string]int{"aaabc": 1, "aabc": 1, "aabbc": 0, "aaabb": 0} {
		s, p := fixture(placement.Heal)
		for i, rack := range racks {
			n := &cluster.Node{ID: kafka.NodeID(i + 1), Replica: wal.ReplicaID(i + 1), Rack: string(rack), Vote: cluster.VoteAlways}
			s.im.Nodes[n.ID], s.im.MetaVoters = n, append(s.im.MetaVoters, n.Replica)
		}
		s.nodes = nodeStates(s.im, s.view)
		if got := examine(s, p).voters; len(got) != want {
			t.Errorf("racks %s: %+v", racks, got)
		}
	}
}
