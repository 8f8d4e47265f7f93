package broker

import (
	"strings"
	"testing"

	"chronik/actors/cluster"
	"chronik/actors/metadata"
	"chronik/protocol/config"
	"chronik/wal"
)

// TestStandaloneWithoutAVote: a node was removed from a cluster of two, which continues with the other one.
// The removed node's directory also shows a cluster of one, but the node has no vote in it, and cannot
// start in standalone mode.
func TestStandaloneWithoutAVote(t *testing.T) {
	snapshot := metadata.InitialSnapshot("c", []*cluster.Node{{ID: 2, Replica: 2}})
	for self, refused := range map[wal.ReplicaID]bool{1: true, 2: false} {
		st := &opened{dir: &wal.Dir{Format: wal.Format{NodeID: int32(self), Replica: self}}, onDisk: onDisk{recovery: &wal.Recovery{}}, snapshot: snapshot}
		err := checkMode(&config.Settings{Mode: config.Standalone}, st)
		if (err != nil) != refused || refused && !strings.Contains(err.Error(), "removed from its cluster, which continues on node 2") {
			t.Errorf("node %d: %v", self, err)
		}
	}
}
