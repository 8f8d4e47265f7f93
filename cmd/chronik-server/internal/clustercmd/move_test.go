package clustercmd

import (
	"strings"
	"testing"

	"chronik/actors/autopilot/placement"
	"chronik/cmd/chronik-server/admin"
)

// Two operators move a partition to different nodes. The one whose target was replaced must be told where the
// partition goes.
func TestOverruledMoveSaysSo(t *testing.T) {
	id := placement.PartitionID{Topic: "t", Index: 0}
	m := &mover{moving: map[placement.PartitionID]*activeMove{id: {Change: placement.Change{PartitionID: id, From: []int32{1, 2}, To: []int32{1, 3}}}}}
	fresh := &admin.View{Parts: []*admin.PartView{{PartitionID: id, Leader: 1, Replicas: []int32{1, 2}, InSync: []int32{1, 2}}}}
	if text := m.waitReason(fresh); !strings.Contains(text, "t-0 is now assigned to nodes 1,2 instead of 1,3") {
		t.Error(text)
	}
}

// A replica may be copied and in sync before the reassignment is done. The progress must not say that a
// replica is being dropped if one is only added.
func TestNobodyIsDropped(t *testing.T) {
	id := placement.PartitionID{Topic: "t", Index: 0}
	m := &mover{moving: map[placement.PartitionID]*activeMove{id: {Change: placement.Change{PartitionID: id, From: []int32{1}, To: []int32{1, 2}}}}}
	fresh := &admin.View{Nodes: []*admin.NodeView{{ID: 1}, {ID: 2}}, Parts: []*admin.PartView{{PartitionID: id, Leader: 1, Replicas: []int32{1, 2}, InSync: []int32{1, 2}, Adding: []int32{2}}}}
	if text := m.waitReason(fresh); text != "t-0 has been copied to node 2, which is being promoted to voter" {
		t.Error(text)
	}
}
