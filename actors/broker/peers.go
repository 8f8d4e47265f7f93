package broker

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"sync/atomic"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/cluster"
	"chronik/actors/env"
	"chronik/actors/message"
	"chronik/actors/metadata"
	"chronik/actors/peerlink"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/wal"
)

const (
	// sayEvery is the number of ticks between log lines of a node that waits for others.
	sayEvery = 100
	// maxStrangers bounds the connections without a hello; strangerTicks is how long they may be so.
	maxStrangers  = 64
	strangerTicks = 50
)

// peers is what the broker knows of the other nodes.
type peers struct {
	byID      map[kafka.NodeID]*peer
	strangers []stranger
	security  *peerlink.Security
	warnAt    uint64 // the tick from which a stranger may be logged again
	hello     atomic.Pointer[peerlink.Hello]
	rows      []message.GossipRow // to be sent
	taken     takenReports
	telling   bool
	compared  bool // --peers was compared with the cluster

	quietUntil uint64 // tick before which removed nodes are not logged again
}

// stranger is a connection that has not sent its hello yet.
type stranger struct {
	conn  *peerlink.Conn
	since uint64 // tick of arrival
}

// leave removes a connection from the list of strangers, and reports whether it was there.
func (ps *peers) leave(c *peerlink.Conn) bool {
	for i := range ps.strangers {
		if ps.strangers[i].conn == c {
			ps.strangers = slices.Delete(ps.strangers, i, i+1)
			return true
		}
	}
	return false
}

// peer is one other node.
type peer struct {
	id         kafka.NodeID
	pid        *actor.PID
	addr       atomic.Pointer[string]
	seen       atomic.Pointer[string] // where another node sees it, if it is not at its registered address
	tries      int                    // attempts to reach it; only the link uses this
	registered string                 // the registered address when it was last compared with addr; "": not compared yet
	up         *message.PeerUp        // nil: no link
	since      uint64                 // the tick at which the link came up, or was created
	warnAt     uint64                 // the tick at which a lost link becomes a warning; 0: none
	refused    string                 // why there is no link
	refusedAt  uint64                 // the tick of the last refusal
	byUs       bool                   // this node refused the peer, not the other way round
	out        bool                   // the peer refused this node because it is no longer a member
	said       wal.DirectoryID        // the new directory of a peer that has lost its old one
}

func (ps *peers) sorted() []*peer {
	out := make([]*peer, 0, len(ps.byID))
	for _, p := range ps.byID {
		out = append(out, p)
	}
	slices.SortFunc(out, func(a, b *peer) int { return int(a.id) - int(b.id) })
	return out
}

// behind returns the node that a replica's messages come from, even if the image does not know it yet.
func (ps *peers) behind(r wal.ReplicaID) kafka.NodeID {
	for _, p := range ps.byID {
		if p.up != nil && p.up.Replica == r.Registration() {
			return p.id
		}
	}
	return kafka.NoNode
}

type (
	peerAccepted struct{ socket env.Socket }
	tellPeers    struct{}
)

// link implements Node.Link: it returns the actor of the link to a peer, or nil. Any actor may call it.
func (b *Broker) link(r wal.ReplicaID) *actor.PID {
	if p, ok := b.linkPIDs.Load(r.Registration()); ok {
		return p.(*actor.PID)
	}
	return nil
}

// introduce sets the hello that this node sends to others.
func (b *Broker) introduce() {
	s, f := b.o.Settings, b.st.dir.Format
	h := &peerlink.Hello{ClusterID: f.ClusterID, Node: kafka.NodeID(f.NodeID), Replica: f.Replica, Directory: f.Directory, Bootstrap: s.Bootstrap,
		Row: *b.registration(), Joining: f.ClusterID == "" && s.Join != "", Lost: s.LostDirectory}
	h.Row.PeerAddr = s.RaftAddr // not the registered address: the node may have moved
	for _, p := range s.Peers {
		h.Peers = append(h.Peers, peerlink.PeerAddr{ID: kafka.NodeID(p.ID), Addr: p.Addr})
	}
	slices.SortFunc(h.Peers, func(x, y peerlink.PeerAddr) int { return int(x.ID) - int(y.ID) })
	b.peers.hello.Store(h)
}

func (b *Broker) listenPeers() error {
	s := b.o.Settings
	if s.Mode != config.RaftCluster {
		return nil
	}
	root := b.node.Runtime.System.Root
	var err error
	b.raftListener, err = b.node.Env.Network.Listen(s.RaftAddr, func(c env.Socket) {
		if pid := b.node.Broker(); pid != nil {
			root.Send(pid, &peerAccepted{c})
		} else {
			c.Close()
		}
	})
	if err != nil {
		b.kafkaListener.Close()
		return &ListenError{"--raft-addr", s.RaftAddr, err}
	}
	return nil
}

// startPeers makes links to the nodes of the stored cluster, and to those that the flags name.
func (b *Broker) startPeers(ctx actor.Context) {
	b.startBackups(ctx)
	b.peers.byID = map[kafka.NodeID]*peer{}
	if b.raftListener == nil {
		return
	}
	if b.st.snapshot == nil {
		for _, p := range b.o.Settings.Peers {
			b.ensureLink(ctx, kafka.NodeID(p.ID), p.Addr)
		}
		if b.o.Settings.Join != "" {
			b.ensureLink(ctx, peerlink.Anybody, b.o.Settings.Join)
		}
		if b.foundsAlone() {
			b.log.Info("bootstrapping a new cluster unless an existing one contacts this node first",
				"timeout", founderTicks*tickEvery)
		}
		return
	}
	known, err := metadata.Peek(b.st.snapshot)
	if err != nil {
		return // startMetadata reports it
	}
	for _, n := range known.Nodes {
		b.ensureLink(ctx, n.ID, n.PeerAddr)
	}
	for _, p := range b.o.Settings.Peers { // they may name nodes that the snapshot does not know
		b.ensureLink(ctx, kafka.NodeID(p.ID), p.Addr)
	}
}

// ensureLink makes the link to a node unless there is one. An address in --peers wins over the registered
// one: the other node may have moved, or be in another network.
func (b *Broker) ensureLink(ctx actor.Context, id kafka.NodeID, addr string) {
	if id == b.node.View.NodeID || b.raftListener == nil {
		return
	}
	registered := addr
	if named := b.addrByFlags(id); named != "" {
		addr = named
	}
	if p := b.peers.byID[id]; p != nil {
		p.addr.Store(&addr)
		p.registered = registered
		return
	}
	p := &peer{id: id, since: b.ticks}
	p.addr.Store(&addr)
	if id != peerlink.Anybody {
		p.registered = registered
		b.node.View.SetOnline(id, false)
	}
	o := peerlink.Options{Node: b.node, Peer: id, Secret: b.clusterSecret(), Security: b.peers.security,
		Addr: p.next, Self: func() peerlink.Hello { return *b.peers.hello.Load() },
		Check: func(h *peerlink.Hello, expected kafka.NodeID) string {
			return checkPeer(b.peers.hello.Load(), h, expected, b.node.View.Image())
		}, Out: b.isOut, Guesses: func() []string { return b.guessAddresses(id) }}
	if b.o.Faults != nil {
		o.Shape = b.o.Faults.Link
	}
	p.pid = ctx.Spawn(b.node.Runtime.Props(actors.KindPeerLink, peerlink.New(o)))
	b.peers.byID[id] = p
	ctx.Send(p.pid, &message.Tick{Now: b.node.Env.Clock.Now()})
}

// addrByFlags returns a node's address in --peers, or "".
func (b *Broker) addrByFlags(id kafka.NodeID) string {
	for _, p := range b.o.Settings.Peers {
		if kafka.NodeID(p.ID) == id {
			return p.Addr
		}
	}
	return ""
}

// differences describes where --peers, if given, differs from the cluster.
func differences(flags []config.Peer, self kafka.NodeID, im *cluster.Image) (out []string) {
	named := map[kafka.NodeID]bool{self: true}
	for _, p := range flags {
		id := kafka.NodeID(p.ID)
		named[id] = true
		switch n := im.Nodes[id]; {
		case n == nil:
			out = append(out, fmt.Sprintf("--peers lists node %d, which is not a cluster member; using the stored "+
				"membership (the node can join with an empty data directory)", id))
		case n.PeerAddr != "" && n.PeerAddr != p.Addr:
			out = append(out, fmt.Sprintf("--peers lists node %d at %s, but it is registered at %s; connecting to %s",
				id, p.Addr, n.PeerAddr, p.Addr))
		}
	}
	for _, id := range slices.Sorted(maps.Keys(im.Nodes)) {
		if len(flags) > 0 && !named[id] {
			out = append(out, fmt.Sprintf(
				"--peers does not list node %d, which is a cluster member; using the stored membership", id))
		}
	}
	return out
}

// peerMessage handles messages from links and strangers.
func (b *Broker) peerMessage(ctx actor.Context) {
	switch m := ctx.Message().(type) {
	case *peerAccepted:
		b.peerAccepted(ctx, m.socket)
	case *peerlink.Frame:
		b.stranger(ctx, m)
	case *peerlink.Gone:
		b.strangerGone(m)
	case *message.PeerUp:
		b.peerUp(ctx, m)
	case *message.PeerDown:
		b.peerDown(ctx, m)
	case *message.PeerRefused:
		b.peerRefused(m)
	case *message.Adopt:
		b.adopted(ctx, m)
	case *message.Gossip:
		b.node.View.SetFit(m.From, !m.Unfit)
		for _, row := range m.Rows {
			b.told(row.Group, new(row.Leadership)) // a copy: one row that is kept would keep all
		}
	case *tellPeers:
		b.tellPeers(ctx)
	}
}

// stranger reads a connection's hello, and hands the connection to the link of that peer.
func (b *Broker) stranger(ctx actor.Context, f *peerlink.Frame) {
	if !b.peers.leave(f.Conn) {
		f.Done()
		return
	}
	h := b.readHello(f)
	if h == nil {
		return
	}
	if h.For != nil && *h.For != b.node.View.NodeID {
		f.Conn.Socket.Close()
		return
	}
	p := b.peers.byID[h.Node]
	if p == nil && (b.formed && (h.Joining || b.joinedSince(h)) || b.takenBack(h)) {
		b.makeRoom(ctx)
		b.ensureLink(ctx, h.Node, "")
		p = b.peers.byID[h.Node]
	}
	if p == nil && h.Joining && b.foundsAlone() { // once the cluster exists, the node is admitted at its next attempt
		f.Conn.Socket.Close()
		return
	}
	if p == nil && !b.formed && b.o.Settings.Join != "" && h.ClusterID != "" {
		f.Conn.Socket.Close() // members learn of this node before it learns of them, and dial again
		return
	}
	if p == nil {
		why := b.whyStranger(h)
		b.logStranger(h, why, f.Conn.Socket.RemoteAddr())
		f.Conn.RefuseMember(why, b.isOut(h), peerlink.Superseded(b.clusterSecret(), b.node.View.Image(), h))
		return
	}
	f.Conn.Hand(p.pid)
	ctx.Send(p.pid, &peerlink.Incoming{Conn: f.Conn, Hello: h})
}

func (b *Broker) peerUp(ctx actor.Context, m *message.PeerUp) {
	p := b.known(m)
	if p == nil {
		return
	}
	p.up, p.since, p.refused, p.out = m, b.ticks, "", false
	b.log.Info("peer connected", "peer", int32(m.Node), "cluster", m.ClusterID)
	switch {
	case !b.formed:
		b.tryForm(ctx)
	case m.ClusterID == "":
		b.admit(ctx, p)
	default:
		b.askedAnew(m.Node)
		b.linkPIDs.Store(m.Replica, m.Link)
		b.node.View.SetOnline(m.Node, true)
		b.tellReplicas(ctx, &message.PeerChanged{Replica: m.Replica, Up: true})
		rows := make([]message.GossipRow, 0, len(b.leading))
		for g, l := range b.leading {
			rows = append(rows, message.GossipRow{Group: g, Leadership: *l})
		}
		slices.SortFunc(rows, func(x, y message.GossipRow) int { return int(x.Group) - int(y.Group) })
		ctx.Send(p.pid, &message.Gossip{Unfit: b.moving.unfit, Rows: rows})
		b.tellWhoMoved(ctx)
	}
}

func (b *Broker) peerDown(ctx actor.Context, m *message.PeerDown) {
	p := b.peers.byID[m.Node]
	if p == nil || p.up == nil {
		return
	}
	p.up = nil
	b.node.View.SetOnline(m.Node, false)
	if b.stopping {
		return
	}
	b.log.Info("peer disconnected", "peer", int32(m.Node))
	p.warnAt = b.ticks + unreachableTicks
	if m.Replica != 0 {
		b.linkPIDs.Delete(m.Replica)
		gone := &message.PeerChanged{Replica: m.Replica}
		b.tellReplicas(ctx, gone)
		ctx.Send(b.node.Transactions, gone)
		ctx.Send(b.node.Shares, gone)
		if pid := b.node.Backups; pid != nil {
			ctx.Send(pid, gone)
		}
	}
}

func (b *Broker) tellReplicas(ctx actor.Context, m any) {
	if b.node.Metadata() != nil {
		ctx.Send(b.node.Metadata(), m)
	}
	for _, g := range b.order {
		ctx.Send(b.replicas[g].pid, m)
	}
}

// peerRefused stores, and logs once per reason, why there is no link.
func (b *Broker) peerRefused(m *message.PeerRefused) {
	if m.Superseded {
		b.superseded = m.Why
	}
	if m.Taken && !b.formed {
		b.idTaken()
		return
	}
	p := b.peers.byID[m.Node]
	if p == nil {
		p = b.peers.byID[peerlink.Anybody] // the link to --join learns the node's id before the broker does
	}
	if p == nil {
		return
	}
	if p.refusedAt = b.ticks; p.refused == m.Why {
		return
	}
	p.refused, p.byUs, p.out = m.Why, m.ByUs, m.Out
	b.logRefusal(m)
}

func (b *Broker) tickPeers(ctx actor.Context, t *message.Tick) {
	b.tryForm(ctx)
	for _, p := range b.peers.sorted() {
		ctx.Send(p.pid, t)
		b.warnIfUnreachable(p)
		every := uint64(admitEvery)
		if p.refused != "" { // that changes only when an operator acts
			every *= 10
		}
		if p.up != nil && p.up.ClusterID == "" && b.formed && b.ticks%every == 0 {
			b.admit(ctx, p)
		}
	}
	for len(b.peers.strangers) > 0 && b.ticks-b.peers.strangers[0].since > strangerTicks {
		b.peers.strangers[0].conn.Socket.Close()
		b.peers.strangers = b.peers.strangers[1:]
	}
	if b.raftListener != nil && b.ticks%sayEvery == 10 && !b.stopping {
		if why := b.waitsFor(); why != "" {
			b.log.Info(why)
		}
	}
}

// gossip adds a leadership to the next message to all peers.
func (b *Broker) gossip(ctx actor.Context, g wal.GroupID, l cluster.Leadership) {
	if len(b.peers.byID) == 0 {
		return
	}
	b.peers.rows = append(b.peers.rows, message.GossipRow{Group: g, Leadership: l})
	b.planToTell(ctx)
}

func (b *Broker) planToTell(ctx actor.Context) {
	if !b.peers.telling {
		b.peers.telling = true
		ctx.Send(ctx.Self(), &tellPeers{})
	}
}

func (b *Broker) tellPeers(ctx actor.Context) {
	m := &message.Gossip{Unfit: b.moving.unfit, Rows: b.peers.rows}
	b.peers.rows, b.peers.telling = nil, false
	for _, p := range b.peers.sorted() {
		if p.up != nil && p.up.ClusterID != "" {
			ctx.Send(p.pid, m)
		}
	}
}

func (b *Broker) closePeers(ctx actor.Context) {
	if b.raftListener != nil {
		b.raftListener.Close()
	}
	for _, p := range b.peers.sorted() {
		ctx.Send(p.pid, &peerlink.Close{})
	}
}

// peerAddr returns where other nodes reach this one: the registered address, or --raft-addr if it names a
// host. A node that was alone so far and listens on all addresses uses its advertised host.
func (b *Broker) peerAddr() string {
	s := b.o.Settings
	if s.Mode != config.RaftCluster {
		return "" // peers that it may get later learn its address then
	}
	if n := b.node.View.Image().Nodes[b.node.View.NodeID]; n != nil && n.PeerAddr != "" {
		return n.PeerAddr
	}
	if b.st.snapshot != nil {
		if known, err := metadata.Peek(b.st.snapshot); err == nil {
			for _, n := range known.Nodes {
				if n.ID == b.node.View.NodeID && n.PeerAddr != "" {
					return n.PeerAddr
				}
			}
		}
	}
	host, port, err := net.SplitHostPort(s.RaftAddr)
	if err != nil {
		return ""
	}
	if ip := net.ParseIP(host); host != "" && (ip == nil || !ip.IsUnspecified()) {
		return s.RaftAddr
	}
	if b.st.snapshot == nil || s.AdvertisedHost == "" {
		return "" // the nodes that it forms a cluster with, or joins, see its address
	}
	return net.JoinHostPort(s.AdvertisedHost, port)
}
