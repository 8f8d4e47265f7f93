package broker

import (
	"slices"

	"chronik/actors/cluster"
	"chronik/actors/peerlink"
	"chronik/protocol/kafka"
)

// cutLinks publishes the peer connections that this node or a direct peer lacks although both ends are online. A
// connection counts as cut only after relayedChecks consecutive checks, since peer statuses lag behind a restart.
type cutLinks struct{ checks map[cluster.Link]int }

func (c *cutLinks) update(v *cluster.View, own *peerlink.Status, peers []peerlink.PeerState) {
	missing := map[kafka.NodeID][]kafka.NodeID{v.NodeID: own.Missing}
	for _, p := range peers {
		if p.Status != nil {
			missing[p.Node] = p.Status.Missing
		}
	}
	checks, cut := map[cluster.Link]int{}, map[cluster.Link]bool{}
	for a, others := range missing {
		for _, b := range others {
			if theirs, known := missing[b]; !v.Online(b) || (known && !slices.Contains(theirs, a)) {
				continue
			}
			link := cluster.LinkBetween(a, b)
			checks[link] = c.checks[link] + 1
			if checks[link] >= relayedChecks {
				cut[link] = true
			}
		}
	}
	c.checks = checks
	v.SetCutLinks(cut)
}
