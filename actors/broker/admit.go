package broker

import (
	"fmt"
	"log/slog"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/ask"
	"chronik/actors/message"
	"chronik/actors/metadata"
	"chronik/protocol/kerror"
	"chronik/protocol/must"
)

// admitEvery is the number of ticks between attempts to admit a waiting node.
const admitEvery = 10

// admissions lets blank nodes into this node's cluster.
type admissions struct {
	node     *actors.Node
	log      *slog.Logger
	life     *lifecycle
	identity *identity
	peers    *peers
	box      *ask.Box
}

// retry repeats the admission of a peer, if it is still blank and an attempt is due.
func (a *admissions) retry(ctx actor.Context, p *peer) {
	every := uint64(admitEvery)
	if p.refused != "" { // that changes only when an operator acts
		every *= 10
	}
	if p.up != nil && p.up.ClusterID == "" && a.life.formed && a.life.ticks%every == 0 {
		a.admit(ctx, p)
	}
}

// admit lets a blank node into the cluster. One of the first voters that has not got the first snapshot yet
// gets it. Any other node, including one whose directory was wiped or replaced, is registered first, and
// then gets the newest snapshot. It begins as a learner in all groups, and its previous replicas never vote
// again. While partitions need its old directory it must wait, and is told why.
func (a *admissions) admit(ctx actor.Context, p *peer) {
	m := p.up
	if known, err := metadata.Peek(a.identity.snapshot); err == nil {
		for _, n := range known.Nodes {
			if n.ID == m.Node && n.Directory == m.Directory {
				ctx.Send(p.pid, &message.Adopt{Snapshot: a.identity.snapshot})
				return
			}
		}
	}
	n := a.node.View.Image().Nodes[m.Node]
	if n != nil && n.Directory == m.Directory {
		a.sendSnapshot(ctx, p)
		return
	}
	if n != nil && p.said != m.Directory {
		p.said = m.Directory
		a.log.Warn(fmt.Sprintf("node %d is registered with directory %s but connected with %s: its data directory "+
			"was wiped or replaced; it will rejoin as a new replica unless partitions need the old directory for a "+
			"quorum", m.Node, n.Directory, m.Directory))
	}
	row := message.Register{Node: m.Row, Lost: m.Lost}
	row.ID, row.Directory = m.Node, m.Directory
	// A joining node may have moved to another machine, so the address of its link may be out of date.
	if addr := *p.addr.Load(); addr != "" && (!m.Joining || a.peers.addrByFlags(m.Node) != "") {
		row.PeerAddr = addr
	}
	a.box.Command(message.MetaCommand{Kind: message.CmdRegister, Body: must.JSON(&row)}, 5*time.Second,
		func(reply *message.MetaCommandReply) { a.registered(ctx, p, reply) })
}

// registered continues the admission of a node once its registration is decided.
func (a *admissions) registered(ctx actor.Context, p *peer, m *message.MetaCommandReply) {
	if p.up == nil || p.up.ClusterID != "" {
		return
	}
	if m.Reason == kerror.InvalidRegistration { // nothing changes until an operator acts
		a.peers.linkRefused(&message.PeerRefused{Node: p.id, Why: m.Message, ByUs: true})
		ctx.Send(p.pid, &message.Adopt{Why: m.Message})
		return
	}
	if m.Reason == kerror.DuplicateBrokerRegistration { // the node exits if this goes on
		ctx.Send(p.pid, &message.Adopt{Why: m.Message})
	}
	if m.Reason != 0 {
		a.log.Warn("cannot admit node", "peer", int32(p.id), "error", m.Message, "code", m.Reason.String())
		return
	}
	if n := a.node.View.Image().Nodes[p.id]; n != nil && n.Directory == p.up.Directory {
		a.admit(ctx, p) // otherwise another directory was registered meanwhile
	}
}

// sendSnapshot sends the metadata snapshot to a node that is registered.
func (a *admissions) sendSnapshot(ctx actor.Context, p *peer) {
	ask.For(a.box, a.node.Metadata(), ask.NoDeadline,
		func(to message.ReplyTo) *message.TakeSnapshot { return &message.TakeSnapshot{ReplyTo: to} },
		func(m *message.TakeSnapshotReply, err error) {
			if err == nil && p.up != nil && p.up.ClusterID == "" {
				ctx.Send(p.pid, &message.Adopt{Snapshot: m.Snapshot})
			}
		})
}
