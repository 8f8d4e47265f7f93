package peerlink

import (
	"fmt"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
)

// Without a secret, a member that dials a blank founder may belong to another cluster, which remembers the address from
// a node of its own. That cluster would admit the founder as a replaced disk. So the founder accepts the connection only
// if both have the same list of founders. Lists may also differ within a cluster, as between networks: the founder then
// dials the address in its own list, and joins the cluster that it finds there. A dedicated controller checks only the
// nodes in its list.

// otherFounders returns why a blank node with the hello me doubts that the member h belongs to its cluster, or "".
func otherFounders(me, h *Hello) string {
	if me.ClusterID != "" || h.ClusterID == "" || me.Secured || sameFounders(me, h) {
		return ""
	}
	return fmt.Sprintf("node %d is empty, and its list of founders (--peers) differs from that of node %d in cluster %s; "+
		"to join that cluster, correct the list or use --join; otherwise choose another --raft-addr", me.Node, h.Node, h.ClusterID)
}

// sameFounders reports whether two lists of founders agree. A list omits its own node, so only third nodes can be compared.
func sameFounders(me, h *Hello) bool {
	// A controller's list omits the brokers, so it cannot dial one back. They may hold the only metadata, so it accepts
	// any unlisted node.
	if me.Row.ControllerOnly && me.AddrOf(h.Node) == "" {
		return true
	}
	if len(me.Peers) == 0 { // members may have no list, or name only the node that their cluster grew from
		listedWithOthers := len(h.Peers) > 1 && h.AddrOf(me.Node) != ""
		return !me.Bootstrap || !listedWithOthers
	}
	compared := false
	for _, p := range me.Peers {
		if p.ID == h.Node {
			continue
		}
		if p.Addr != h.AddrOf(p.ID) {
			return false
		}
		compared = true
	}
	return compared
}

// dialBack closes the connection of a member that this node doubts, and dials the address in --peers instead. If that
// has not helped after findWithin, both nodes log the reason.
func (l *Link) dialBack(ctx actor.Context, m *Incoming, why string) {
	if l.doubtUntil == 0 {
		l.doubtUntil = l.now() + findWithin
	}
	if l.now() < l.doubtUntil {
		m.Conn.Socket.Close()
	} else {
		ctx.Send(l.o.Node.Broker(), &message.PeerRefused{Node: l.o.Peer, Why: why, ByUs: true})
		m.Conn.Refuse(why, false)
	}
	if l.state == idle {
		l.dial(ctx, l.o.Addr())
	}
}
