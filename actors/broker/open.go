package broker

import (
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/connection"
	"chronik/protocol/kafka"
	"chronik/wal"
)

const (
	// patienceTicks is how long clients wait at most, from the node's start, until it knows what the cluster
	// knows.
	patienceTicks = 30
	// maxEarly is how many clients may wait.
	maxEarly = 10_000
)

// accept serves a client, or lets it wait until openUp. A node that has not read the metadata log up to
// where it ended at the node's start would deny that existing topics exist. Until then, the client's
// requests wait in its socket.
func (b *Broker) accept(ctx actor.Context, s *accepted) {
	switch {
	case b.stopping, b.connections.Outcast.Load(), !b.open && len(b.early) >= maxEarly:
		s.socket.Close()
	case b.open:
		b.serve(ctx, s)
	default:
		b.early = append(b.early, s)
	}
}

func (b *Broker) serve(ctx actor.Context, s *accepted) {
	session := b.auth.Admit(s.listener, s.socket)
	ctx.Spawn(b.node.Runtime.Props(actors.KindConnection, connection.New(b.node, s.socket, session, b.connections)))
}

// openUp serves the clients that wait. Once this node knows what the cluster knows, it also compares --peers
// with that.
func (b *Broker) openUp(ctx actor.Context) {
	if b.current && !b.peers.compared {
		b.peers.compared = true
		for _, d := range differences(b.o.Settings.Peers, b.node.View.NodeID, b.node.View.Image()) {
			b.log.Info(d) // normal after a node has joined, left or moved
		}
		if join := b.o.Settings.Join; join != "" && len(b.node.View.Image().Nodes) == 1 {
			b.log.Warn("--join " + join + " is ignored: this data directory already holds a single-node cluster; to " +
				"join another cluster, start with an empty --data-dir")
		}
	}
	b.open = true
	for _, s := range b.early {
		b.serve(ctx, s)
	}
	b.early = nil
}

// outcast reports whether this node was removed from the cluster, or its directory replaced: a member says
// so, and this node knows no leader of the metadata log. It may still lead partitions whose topics were
// deleted since, and perhaps created again on other nodes. What it acknowledged would be lost.
func (b *Broker) outcast() bool {
	if b.superseded != "" { // the former members may still have a majority among themselves
		return true
	}
	v := b.node.View
	if l := v.Leader(wal.MetaGroup).Leader; l != kafka.NoNode && v.Online(l) {
		return false
	}
	for _, p := range b.peers.byID {
		if p.out {
			return true
		}
	}
	return false
}

// tickOpen ends the wait of clients after patienceTicks, and refuses clients while this node is an outcast.
func (b *Broker) tickOpen(ctx actor.Context) {
	out := b.outcast()
	if out != b.connections.Outcast.Load() {
		b.connections.Outcast.Store(out)
		if out {
			b.logOutcast()
			b.turnAway()
		}
	}
	if out || b.open || b.stopping || b.ticks < patienceTicks {
		return
	}
	b.logStale()
	b.openUp(ctx)
}

// sayTurnedAway logs and counts the connections that were refused for lack of file descriptors. The last
// descriptors are kept for files of the log, since the process would end without them.
func (b *Broker) sayTurnedAway() {
	if n := b.turned.Swap(0); n > 0 {
		b.connections.Refused(int(n))
		b.log.Warn("rejecting connections: too few file descriptors left; raise the open file limit (ulimit -n "+
			"65536) or look for clients that leak connections", "connections", n)
	}
}

// turnAway closes the connections that wait.
func (b *Broker) turnAway() {
	for _, s := range b.early {
		s.socket.Close()
	}
	b.early = nil
}
