package broker

import (
	"chronik/actors/cluster"
	"chronik/protocol/kafka"
)

// absences tracks the members that are down and whose settings and clocks are not needed for data to expire.
type absences struct {
	peers *peers

	excusable map[kafka.NodeID]bool
	fromImage *cluster.Image
}

// excused reports whether a member is down and need not be waited for; see cluster.Image.Excusable.
func (a *absences) excused(im *cluster.Image, id kafka.NodeID) bool {
	if id == a.peers.node.View.NodeID || a.peers.connected(id) != nil {
		return false
	}
	if a.fromImage != im {
		a.excusable, a.fromImage = im.Excusable(), im
	}
	return a.excusable[id]
}

// expected returns the number of members that are not excused.
func (a *absences) expected(im *cluster.Image) (count int) {
	for id := range im.Nodes {
		if !a.excused(im, id) {
			count++
		}
	}
	return count
}
