package broker

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/actors/metadata"
	"chronik/actors/peerlink"
	"chronik/protocol/kerror"
)

// admitEvery is the number of ticks between attempts to admit a waiting node.
const admitEvery = 10

// known returns the peer that a link belongs to, or nil. Which node is at the address of --join is learned
// only now.
func (b *Broker) known(m *message.PeerUp) *peer {
	if p := b.peers.byID[m.Node]; p != nil {
		return p
	}
	p := b.peers.byID[peerlink.Anybody]
	if p == nil || !p.pid.Equal(m.Link) {
		return nil
	}
	delete(b.peers.byID, peerlink.Anybody)
	p.id = m.Node
	b.peers.byID[m.Node] = p
	return p
}

// whereabouts describes a peer that this node waits for.
func (p *peer) whereabouts() string {
	if p.id == peerlink.Anybody {
		return "a response from --join " + *p.addr.Load() + " (which must be a node's --raft-addr)"
	}
	return fmt.Sprintf("node %d at %s", p.id, *p.addr.Load())
}

// takenBack reports whether this node may accept a member of a cluster that its flags do not name. This
// node must be blank, and its flags must name no other node: then it may be the first node of that
// cluster, without its disk.
func (b *Broker) takenBack(h *peerlink.Hello) bool {
	s := b.o.Settings
	return !b.formed && h.ClusterID != "" && len(s.Peers) == 0 && s.Join == ""
}

// whyStranger returns why a node without a link here is refused.
func (b *Broker) whyStranger(h *peerlink.Hello) string {
	self, own := b.node.View.NodeID, b.st.dir.Format.Directory
	switch {
	case h.Directory == own:
		return fmt.Sprintf("node %d connected to itself; point --join or --peers at another node", self)
	case h.Node == self:
		return peerlink.Taken(h, own)
	case b.isOut(h):
		return outsider(b.node.View.Image(), h.Node, h.Directory, h.Replica)
	}
	return fmt.Sprintf("node %d is not a cluster member and is not listed in --peers of node %d", h.Node, self)
}

// makeRoom closes the oldest link to a node that is offline and no member, if there are too many such
// links: anyone who connects can claim to be any node, and has not proved anything yet.
func (b *Broker) makeRoom(ctx actor.Context) {
	im, n, oldest := b.node.View.Image(), 0, (*peer)(nil)
	for _, p := range b.peers.sorted() {
		if p.up != nil || *p.addr.Load() != "" || im.Nodes[p.id] != nil {
			continue
		}
		if n++; oldest == nil || p.since < oldest.since {
			oldest = p
		}
	}
	if n < maxStrangers {
		return
	}
	ctx.Send(oldest.pid, &peerlink.Close{})
	delete(b.peers.byID, oldest.id)
	b.node.View.SetOnline(oldest.id, true) // as for any unknown node
}

// admit lets a blank node into the cluster. One of the first voters that has not got the first snapshot yet
// gets it. Any other node, including one whose directory was wiped or replaced, is registered first, and
// then gets the newest snapshot. It begins as a learner in all groups, and its previous replicas never vote
// again. While partitions need its old directory it must wait, and is told why.
func (b *Broker) admit(ctx actor.Context, p *peer) {
	m := p.up
	if known, err := metadata.Peek(b.st.snapshot); err == nil {
		for _, n := range known.Nodes {
			if n.ID == m.Node && n.Directory == m.Directory {
				ctx.Send(p.pid, &message.Adopt{Snapshot: b.st.snapshot})
				return
			}
		}
	}
	b.token++
	b.admissions[b.token] = p
	n := b.node.View.Image().Nodes[m.Node]
	if n != nil && n.Directory == m.Directory {
		ctx.Send(b.node.Metadata(), &message.TakeSnapshot{ReplyTo: message.ReplyTo{PID: ctx.Self(), Token: b.token}})
		return
	}
	if n != nil && p.said != m.Directory {
		p.said = m.Directory
		b.log.Warn(fmt.Sprintf("node %d is registered with directory %s but connected with %s: its data directory "+
			"was wiped or replaced; it will rejoin as a new replica unless partitions need the old directory for a "+
			"quorum", m.Node, n.Directory, m.Directory))
	}
	row := message.Register{Node: m.Row, Lost: m.Lost}
	row.ID, row.Directory = m.Node, m.Directory
	// A joining node may have moved to another machine, so the address of its link may be out of date.
	if a := *p.addr.Load(); a != "" && (!m.Joining || b.addrByFlags(m.Node) != "") {
		row.PeerAddr = a
	}
	b.command(ctx, message.CmdRegister, &row, 5*time.Second)
}

// admissionAnswered continues the admission of a node that is registered now. It returns false if the reply
// is to another command.
func (b *Broker) admissionAnswered(ctx actor.Context, m *message.MetaCommandReply) bool {
	p, ok := b.admissions[m.Token]
	if !ok {
		return false
	}
	delete(b.admissions, m.Token)
	if p.up == nil || p.up.ClusterID != "" {
		return true
	}
	if m.Reason == kerror.InvalidRegistration { // nothing changes until an operator acts
		b.peerRefused(&message.PeerRefused{Node: p.id, Why: m.Message, ByUs: true})
		ctx.Send(p.pid, &message.Adopt{Why: m.Message})
		return true
	}
	if m.Reason == kerror.DuplicateBrokerRegistration { // the node exits if this goes on
		ctx.Send(p.pid, &message.Adopt{Why: m.Message})
	}
	if m.Reason != 0 {
		b.log.Warn("cannot admit node", "peer", int32(p.id), "error", m.Message, "code", m.Reason.String())
		return true
	}
	if n := b.node.View.Image().Nodes[p.id]; n != nil && n.Directory == p.up.Directory {
		b.admit(ctx, p) // otherwise another directory was registered meanwhile
	}
	return true
}

// snapshotTaken sends the metadata snapshot to a node that was registered.
func (b *Broker) snapshotTaken(ctx actor.Context, m *message.TakeSnapshotReply) {
	p, ok := b.admissions[m.Token]
	if !ok {
		return
	}
	delete(b.admissions, m.Token)
	if p.up != nil && p.up.ClusterID == "" {
		ctx.Send(p.pid, &message.Adopt{Snapshot: m.Snapshot})
	}
}

// meetNodes makes links to newly registered nodes, and refuses nodes that are no longer members.
func (b *Broker) meetNodes(ctx actor.Context) {
	if b.raftListener == nil {
		return
	}
	im := b.node.View.Image()
	for _, p := range b.peers.sorted() {
		if p.registered != "" && im.Nodes[p.id] == nil && b.addrByFlags(p.id) == "" {
			p.addr.Store(new(string)) // the node was removed: stop dialing it
			p.seen.Store(nil)
		}
		if p.up == nil || p.up.ClusterID == "" {
			continue
		}
		why := cmp.Or(outsider(im, p.id, p.up.Directory, p.up.Replica), outdated(im, p.id, p.up.Row.Supports))
		if why != "" {
			ctx.Send(p.pid, &message.Refuse{Why: why})
		}
	}
	for _, id := range slices.Sorted(maps.Keys(im.Nodes)) {
		n := im.Nodes[id]
		p := b.peers.byID[n.ID]
		if p == nil || n.PeerAddr != "" && (*p.addr.Load() == "" || p.registered != "" && p.registered != n.PeerAddr) {
			b.ensureLink(ctx, n.ID, n.PeerAddr)
		}
		if p != nil {
			p.registered = n.PeerAddr
		}
	}
}
