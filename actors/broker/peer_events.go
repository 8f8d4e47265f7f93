package broker

import (
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/actors/peerlink"
)

// peerMessage handles messages from peer connections, including those that have not sent their hello.
func (b *Broker) peerMessage(ctx actor.Context) {
	switch m := ctx.Message().(type) {
	case *peerAccepted:
		b.strangers.peerAccepted(ctx, m.socket)
	case *peerlink.Frame:
		b.strangers.stranger(ctx, m)
	case *peerlink.Gone:
		b.strangers.strangerGone(m)
	case *message.PeerUp:
		b.peerUp(ctx, m)
	case *message.PeerDown:
		b.peerDown(ctx, m)
	case *message.PeerClock:
		b.expiry.clocks.heard(m)
	case *message.PeerRefused:
		b.peerRefused(m)
	case *message.Adopt:
		b.handleAdmission(ctx, m)
	case *message.Gossip:
		if m.Stopping {
			b.peers.heardStopping(m.From)
			return
		}
		b.node.View.SetFit(m.From, !m.Unfit)
		for _, row := range m.Rows {
			b.leaders.told(row.Group, new(row.Leadership)) // copied, so that one row does not keep the whole slice alive
		}
	case *tellPeers:
		b.peers.tellPeers(ctx, b.moving.unfit)
	}
}

func (b *Broker) peerUp(ctx actor.Context, m *message.PeerUp) {
	switch p := b.peers.linkUp(m); {
	case p == nil:
	case !b.life.formed:
		b.advanceFormation(ctx)
	case m.ClusterID == "":
		b.admissions.admit(ctx, p)
	default:
		if n := b.node.View.Image().Nodes[m.Node]; n != nil && n.Settings == "" {
			b.reconfigure(ctx) // use the settings in its hello
		}
		b.leaders.askedAnew(m.Node)
		b.provisioning.followRotation()
		b.peers.setOnline(m)
		b.replicas.tellReplicas(ctx, &message.PeerChanged{Replica: m.Replica, Up: true})
		ctx.Send(p.pid, &message.Gossip{Unfit: b.moving.unfit, Rows: b.leaders.gossipRows()})
		b.peers.tellWhoMoved(ctx)
	}
}

func (b *Broker) peerDown(ctx actor.Context, m *message.PeerDown) {
	if !b.peers.linkDown(m) {
		return
	}
	gone := &message.PeerChanged{Replica: m.Replica}
	b.replicas.tellReplicas(ctx, gone)
	if pid := b.node.Backups; pid != nil {
		ctx.Send(pid, gone)
	}
}

func (b *Broker) peerRefused(m *message.PeerRefused) {
	if taken := b.peers.linkRefused(m); taken {
		b.identity.idTaken(m.Node, b.life.ticks)
	}
}

func (b *Broker) tickPeers(ctx actor.Context) {
	b.advanceFormation(ctx)
	for _, p := range b.peers.sorted() {
		b.peers.warnIfUnreachable(p)
		b.peers.ageLink(p)
		b.admissions.retry(ctx, p)
	}
	if b.life.ticks%10 == 0 && b.life.formed && !b.life.stopping && !b.peers.none() {
		b.impairment.check()
	}
	b.strangers.expire()
	b.peers.logWaiting()
	b.peers.reportUnjoined()
}

func (b *Broker) advanceFormation(ctx actor.Context) {
	if b.formation.tryForm(ctx) {
		b.startMetadata(ctx)
	}
}

// handleAdmission handles the admission result that a member sends to a blank node: the snapshot of its cluster, which
// this node then joins, or why it may not join. Members of the cluster get the new addresses of others in the same
// message.
func (b *Broker) handleAdmission(ctx actor.Context, m *message.Adopt) {
	if b.life.formed || b.life.stopping || m.Moved != nil {
		b.peers.heardWhoMoved(m.Moved)
		return
	}
	if m.Why != "" {
		b.peerRefused(&message.PeerRefused{Node: m.From, Why: m.Why,
			Taken: peerlink.IsTaken(m.Why, b.node.View.NodeID)})
		return
	}
	if !b.formation.join(m) {
		return
	}
	if b.o.rejoins {
		b.log.Info("admitted as a new member; restarting to set the rolled-back data aside")
		b.rollback.restart("the rolled-back data must be set aside")
		return
	}
	b.startMetadata(ctx)
	b.peers.broadcast(ctx, &peerlink.Restart{}) // tell them this node's new identity
}
