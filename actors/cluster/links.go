package cluster

import "chronik/protocol/kafka"

// Link names the direct connection between two nodes, the lower id first.
type Link [2]kafka.NodeID

// LinkBetween returns the link between two nodes.
func LinkBetween(a, b kafka.NodeID) Link { return Link{min(a, b), max(a, b)} }

// CutLinks returns the peer connections between online nodes that are known to be cut. The result is immutable.
func (v *View) CutLinks() map[Link]bool {
	if cut := v.cut.Load(); cut != nil {
		return *cut
	}
	return nil
}

// SetCutLinks publishes the result of CutLinks; only the broker actor calls it.
func (v *View) SetCutLinks(cut map[Link]bool) { v.cut.Store(&cut) }
