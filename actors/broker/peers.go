package broker

import (
	"cmp"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/cluster"
	"chronik/actors/env"
	"chronik/actors/faults"
	"chronik/actors/message"
	"chronik/actors/metadata"
	"chronik/actors/peerlink"
	"chronik/actors/peerlink/transit"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// sayEvery is the number of ticks between log lines of a node that waits for others.
const sayEvery = 100

// peers is what the broker knows of the other nodes.
type peers struct {
	node     *actors.Node
	settings *config.Settings
	log      *slog.Logger
	life     *lifecycle
	hello    func() *peerlink.Hello // this node's; safe from any goroutine
	faults   *faults.Injection      // nil without --enable-fault-injection

	raftListener env.Listener // nil if the node is standalone
	secret       string
	security     *peerlink.Security
	lockout      lockout
	mesh         peerlink.Mesh
	transit      *transit.Service
	byID         map[kafka.NodeID]*peer
	linkPIDs     sync.Map            // wal.ReplicaID -> *actor.PID; for Node.Link
	rows         []message.GossipRow // to be sent
	telling      bool
	compared     bool      // --peers was compared with the cluster
	unjoinedAt   wal.Index // the metadata that reportUnjoined last saw
	superseded   string    // why this node is out, if its cluster was recovered without it
}

func newPeers(node *actors.Node, s *config.Settings, life *lifecycle, hello func() *peerlink.Hello) *peers {
	return &peers{node: node, settings: s, log: node.Env.Log, life: life, hello: hello, byID: map[kafka.NodeID]*peer{}}
}

// peer is one other node.
type peer struct {
	clock *cluster.ClockReading // nil until the connected peer has told its time

	id         kafka.NodeID
	pid        *actor.PID
	addr       atomic.Pointer[string]
	seen       atomic.Pointer[string] // where another node sees it, if it is not at its registered address
	tries      int                    // attempts to reach it; only the link uses this
	registered string                 // the registered address when it was last compared with addr; "": not compared yet
	up         *message.PeerUp        // nil: no link
	since      uint64                 // the tick at which the link came up, or was created
	lostAt     uint64                 // the tick at which the link went down
	warnAt     uint64                 // the tick at which a lost link becomes a warning; 0: none
	stopping   bool                   // it has announced a graceful shutdown on its latest link
	refused    string                 // why there is no link
	refusedAt  uint64                 // the tick of the last refusal
	byUs       bool                   // this node refused the peer, not the other way round
	out        bool                   // the peer refused this node because it is no longer a member
	said       wal.DirectoryID        // the new directory of a peer that has lost its old one
	founding   bool                   // it came as a founding broker, and never as a member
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
func (ps *peers) link(r wal.ReplicaID) *actor.PID {
	if p, ok := ps.linkPIDs.Load(r.Registration()); ok {
		return p.(*actor.PID)
	}
	return nil
}

func (ps *peers) listenPeers() error {
	s := ps.settings
	if s.Mode != config.RaftCluster {
		return nil
	}
	root := ps.node.Runtime.System.Root
	var err error
	ps.raftListener, err = ps.node.Env.Network.Listen(s.RaftAddr, func(c env.Socket) {
		if pid := ps.node.Broker(); pid != nil {
			root.Send(pid, &peerAccepted{c})
		} else {
			c.Close()
		}
	})
	if err != nil {
		return &ListenError{"--raft-addr", s.RaftAddr, err}
	}
	return nil
}

// startPeers makes links to the nodes of the stored cluster, and to those that the flags name.
func (ps *peers) startPeers(ctx actor.Context, snapshot []byte) {
	if ps.raftListener == nil {
		return
	}
	ps.mesh.Incarnation = ps.node.Env.Clock.Now().UnixNano()
	ps.mesh.Began = ps.node.Env.Clock.Monotonic()
	if snapshot == nil {
		for _, p := range ps.settings.Peers {
			ps.ensureLink(ctx, kafka.NodeID(p.ID), p.Addr)
		}
		if ps.settings.Join != "" {
			ps.ensureLink(ctx, peerlink.Anybody, ps.settings.Join)
		}
		if ps.life.awaitsMembers(ps.settings) {
			ps.log.Info("bootstrapping a new cluster unless an existing one contacts this node first",
				"timeout", founderTicks*tickEvery)
		}
		return
	}
	known, err := metadata.Peek(snapshot)
	if err != nil {
		return // startMetadata reports it
	}
	for _, n := range known.Nodes {
		ps.ensureLink(ctx, n.ID, n.PeerAddr)
	}
	for _, p := range ps.settings.Peers { // they may name nodes that the snapshot does not know
		ps.ensureLink(ctx, kafka.NodeID(p.ID), p.Addr)
	}
}

// ensureLink makes the link to a node unless there is one. An address in --peers wins over the registered
// one: the other node may have moved, or be in another network.
func (ps *peers) ensureLink(ctx actor.Context, id kafka.NodeID, addr string) {
	if id == ps.node.View.NodeID || ps.raftListener == nil {
		return
	}
	registered := addr
	if named := ps.addrByFlags(id); named != "" {
		addr = named
	}
	if p := ps.byID[id]; p != nil {
		p.addr.Store(&addr)
		p.registered = registered
		return
	}
	p := &peer{id: id, since: ps.life.ticks}
	p.addr.Store(&addr)
	if id != peerlink.Anybody {
		p.registered = registered
		ps.node.View.SetOnline(id, false)
	}
	o := peerlink.Options{Node: ps.node, Peer: id, Secret: ps.secret, Security: ps.security, Mesh: &ps.mesh, Transit: ps.transit,
		Addr: p.next, Self: func() peerlink.Hello { return *ps.hello() },
		Check: func(h *peerlink.Hello, expected kafka.NodeID) string {
			return checkPeer(ps.hello(), h, expected, ps.node.View.Image())
		}, Out: ps.isOut, Guesses: func() []string { return ps.guessAddresses(id) }}
	if ps.faults != nil {
		o.Shape = ps.faults.Link
	}
	p.pid = ctx.Spawn(ps.node.Runtime.Props(actors.KindPeerLink, peerlink.New(o)))
	ps.byID[id] = p
	ctx.Send(p.pid, &message.Tick{Now: ps.node.Env.Clock.Now()})
}

// addrByFlags returns a node's address in --peers, or "".
func (ps *peers) addrByFlags(id kafka.NodeID) string {
	for _, p := range ps.settings.Peers {
		if kafka.NodeID(p.ID) == id {
			return p.Addr
		}
	}
	return ""
}

// linkUp records that a link is up. It returns nil if the peer has been dropped meanwhile.
func (ps *peers) linkUp(m *message.PeerUp) *peer {
	p := ps.known(m)
	if p == nil {
		return nil
	}
	p.up, p.since, p.refused, p.out = m, ps.life.ticks, "", false
	p.stopping = false
	ps.log.Info("peer connected", "peer", int32(m.Node), "cluster", m.ClusterID)
	return p
}

// setOnline lets other actors use the link to a member.
func (ps *peers) setOnline(m *message.PeerUp) {
	ps.linkPIDs.Store(m.Replica, m.Link)
	ps.node.View.SetRecentlyConnected(m.Node, true)
	ps.node.View.SetOnline(m.Node, true)
}

// ageLink ends the time in which a peer counts as recently connected.
func (ps *peers) ageLink(p *peer) {
	if v := ps.node.View; v.RecentlyConnected(p.id) && ps.life.ticks-p.since > uint64(ps.node.Config().ReplicaLagMax/tickEvery) {
		v.SetRecentlyConnected(p.id, false)
	}
}

// linkDown records the end of a link, and reports whether other actors must be told.
func (ps *peers) linkDown(m *message.PeerDown) bool {
	p := ps.byID[m.Node]
	if p == nil || p.up == nil {
		return false
	}
	p.up, p.clock = nil, nil
	ps.node.View.SetOnline(m.Node, false)
	if ps.life.stopping {
		return false
	}
	ps.logDisconnect(p)
	if m.Replica == 0 {
		return false
	}
	ps.linkPIDs.Delete(m.Replica)
	return true
}

// memberOf reports whether the peer is connected, with the directory that an image has registered.
func (p *peer) memberOf(im *cluster.Image) bool {
	return p.up != nil && im.Nodes[p.id] != nil && im.Nodes[p.id].Directory == p.up.Directory
}

// connected returns a peer if its link is up, or else nil.
func (ps *peers) connected(id kafka.NodeID) *peer {
	if p := ps.byID[id]; p != nil && p.up != nil {
		return p
	}
	return nil
}

// none reports whether this node knows of no other.
func (ps *peers) none() bool { return len(ps.byID) == 0 }

// broadcast sends a message to the actors of all links, up or not.
func (ps *peers) broadcast(ctx actor.Context, m any) {
	for _, p := range ps.sorted() {
		ctx.Send(p.pid, m)
	}
}

// secure sets up the encryption of new links. Nodes of the first release have none, so it is required only once the
// feature level keeps them out, or guarded returns true.
func (ps *peers) secure(secret string, optional bool, guarded func() bool) (err error) {
	ps.secret = secret
	ps.security, err = peerlink.NewSecurity(secret, ps.settings.PreviousClusterSecret, optional, func() bool {
		if guarded() {
			return false
		}
		im := ps.node.View.Image()
		return ps.hello().ClusterID == "" || len(im.Nodes) > 0 && !im.AtLeast(cluster.Level2)
	})
	return err
}

// rekey applies what secure has set up to the existing links.
func (ps *peers) rekey(ctx actor.Context) {
	ps.broadcast(ctx, &peerlink.Rekey{Secret: ps.secret, Security: ps.security})
}

// linkRefused stores, and logs once per reason, why there is no link. It returns true instead if the refusal says
// that the id of this blank node is taken.
func (ps *peers) linkRefused(m *message.PeerRefused) (taken bool) {
	if m.Superseded {
		ps.superseded = m.Why
	}
	if m.Taken && !ps.life.formed {
		return true
	}
	p := ps.byID[m.Node]
	if p == nil {
		p = ps.byID[peerlink.Anybody] // the link to --join learns the node's id before the broker does
	}
	if p == nil {
		return false
	}
	if p.refusedAt = ps.life.ticks; p.refused == m.Why {
		return false
	}
	p.refused, p.byUs, p.out = m.Why, m.ByUs, m.Out
	ps.logRefusal(m)
	return false
}

// gossip adds a leadership to the next message to all peers.
func (ps *peers) gossip(ctx actor.Context, g wal.GroupID, l cluster.Leadership) {
	if ps.none() {
		return
	}
	ps.rows = append(ps.rows, message.GossipRow{Group: g, Leadership: l})
	ps.planToTell(ctx)
}

func (ps *peers) planToTell(ctx actor.Context) {
	if !ps.telling {
		ps.telling = true
		ctx.Send(ctx.Self(), &tellPeers{})
	}
}

func (ps *peers) tellPeers(ctx actor.Context, unfit bool) {
	m := &message.Gossip{Unfit: unfit, Rows: ps.rows}
	ps.rows, ps.telling = nil, false
	for _, p := range ps.sorted() {
		if p.up != nil && p.up.ClusterID != "" {
			ctx.Send(p.pid, m)
		}
	}
}

func (ps *peers) closePeers(ctx actor.Context) {
	if ps.raftListener != nil {
		ps.raftListener.Close()
	}
	ps.announceStop(ctx)
	ps.broadcast(ctx, &peerlink.Close{})
}

// known returns the peer that a link belongs to, or nil. Which node is at the address of --join is learned
// only now.
func (ps *peers) known(m *message.PeerUp) *peer {
	if p := ps.byID[m.Node]; p != nil {
		return p
	}
	p := ps.byID[peerlink.Anybody]
	if p == nil || !p.pid.Equal(m.Link) {
		return nil
	}
	delete(ps.byID, peerlink.Anybody)
	p.id = m.Node
	ps.byID[m.Node] = p
	return p
}

// makeRoom closes the oldest link to a node that is offline and no member, if there are too many such
// links: anyone who connects can claim to be any node, and has not proved anything yet.
func (ps *peers) makeRoom(ctx actor.Context) {
	im, n, oldest := ps.node.View.Image(), 0, (*peer)(nil)
	for _, p := range ps.sorted() {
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
	delete(ps.byID, oldest.id)
	ps.node.View.SetOnline(oldest.id, true) // as for any unknown node
}

// meetNodes makes links to newly registered nodes, and refuses nodes that are no longer members.
func (ps *peers) meetNodes(ctx actor.Context) {
	if ps.raftListener == nil {
		return
	}
	im := ps.node.View.Image()
	for _, p := range ps.sorted() {
		if p.registered != "" && im.Nodes[p.id] == nil && ps.addrByFlags(p.id) == "" {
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
		p := ps.byID[n.ID]
		if p == nil || n.PeerAddr != "" && (*p.addr.Load() == "" || p.registered != "" && p.registered != n.PeerAddr) {
			ps.ensureLink(ctx, n.ID, n.PeerAddr)
		}
		if p != nil {
			p.registered = n.PeerAddr
		}
	}
}
