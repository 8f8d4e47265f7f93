//go:build e2e

package actortest

import (
	"testing"

	"chronik/actors/autopilot/availability"
	"chronik/actors/message"
	"chronik/actors/node/health/remedy"
	"chronik/protocol/kafka"
)

// Maintenance resets the Dead flag of a node that was replaced. The next death must not count as a mass outage.
func TestDeathAfterMaintenanceOfDeadNode(t *testing.T) {
	p := newPiloted(t, "-----", 5, "heal")
	p.Nodes[4].Leave()
	p.await("node 5 is replaced", p.healed)
	p.setState(message.SetNodeState{Nodes: []kafka.NodeID{5}, Maintenance: new(true)})
	p.await("node 5 no longer counts as dead", func() bool { return !p.image().Nodes[5].Dead })
	p.Nodes[3].Leave()
	advice := availability.Examine(p.leader().View()).Nodes[5]
	if _, ok := remedy.Find(advice.Remedies, remedy.EndMaintenance); !ok {
		t.Fatalf("the advice omits the maintenance: %s", advice)
	}
	p.setState(message.SetNodeState{Nodes: []kafka.NodeID{5}, Maintenance: new(false)})
	p.await("node 4 is replaced", p.healed)
}
