package cluster

import (
	"maps"
	"slices"

	"chronik/protocol/kafka"
)

// Excusable returns the nodes that no safety check waits for while they are down: those that the autopilot has declared
// dead, and those with neither a replica nor a vote. Only the metadata quorum can make a node one of them, so a node that
// is cut off cannot dismiss the others.
func (im *Image) Excusable() map[kafka.NodeID]bool {
	out := im.unassigned()
	for id, n := range im.Nodes {
		if n.Dead {
			out[id] = true
		}
	}
	return out
}

// Vacated returns the dead nodes whose replicas and votes have all gone to others.
func (im *Image) Vacated() map[kafka.NodeID]bool {
	out := im.unassigned()
	maps.DeleteFunc(out, func(id kafka.NodeID, _ bool) bool { return !im.Nodes[id].Dead })
	return out
}

// unassigned returns the nodes with neither a replica nor a vote.
func (im *Image) unassigned() map[kafka.NodeID]bool {
	out := map[kafka.NodeID]bool{}
	for id, n := range im.Nodes {
		if !slices.Contains(im.MetaVoters, n.Replica) {
			out[id] = true
		}
	}
	for _, ref := range im.ByGroup {
		if len(out) == 0 {
			break
		}
		for _, id := range ref.Partition.All() {
			delete(out, id)
		}
	}
	return out
}
