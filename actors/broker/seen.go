package broker

import (
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/protocol/kafka"
)

// next returns where the link tries to reach the peer: its address, or in turns the one where another node
// sees it. Only the link calls it.
func (p *peer) next() string {
	p.tries++
	if seen := p.seen.Load(); seen != nil && p.tries%2 == 0 {
		return *seen
	}
	return *p.addr.Load()
}

// tellWhoMoved tells all connected members which of them this node sees at another address than the
// registered one. Two members that have both moved have no other way to find each other.
func (ps *peers) tellWhoMoved(ctx actor.Context) {
	moved, im := map[kafka.NodeID]string{}, ps.node.View.Image()
	var linked []*peer
	for _, p := range ps.sorted() {
		if p.up == nil || p.up.ClusterID == "" {
			continue
		}
		linked = append(linked, p)
		if n := im.Nodes[p.id]; n != nil && p.up.Row.PeerAddr != n.PeerAddr {
			moved[p.id] = p.up.Row.PeerAddr
		}
	}
	for _, p := range linked {
		if len(moved) > 0 && len(linked) > 1 {
			ctx.Send(p.pid, &message.Adopt{Moved: moved})
		}
	}
}

// heardWhoMoved stores where another node sees members. Nodes that are no longer members are skipped.
func (ps *peers) heardWhoMoved(moved map[kafka.NodeID]string) {
	im := ps.node.View.Image()
	for id, at := range moved {
		if p := ps.byID[id]; p != nil && im.Nodes[id] != nil {
			p.seen.Store(&at)
		}
	}
}
