package peerlink

import (
	"encoding/json"
	"math/rand/v2"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"go.etcd.io/raft/v3/raftpb"

	"chronik/actors"
	"chronik/actors/ask"
	"chronik/actors/message"
	"chronik/actors/peerlink/transit"
	"chronik/protocol/kafka"
	"chronik/wal"
)

const (
	dialTimeout = time.Second // for connecting; the network allows a name lookup its own time
	// backoffFrom and backoffTo bound the pause between dials to a peer that does not answer.
	backoffFrom = 50 * time.Millisecond
	backoffTo   = time.Second
	greetWithin = 5 * time.Second
	pingEvery   = 150 * time.Millisecond
	deadAfter   = time.Second
	// maxQueued is how many bytes may wait to be sent on a large node: about 100 ms of a fast network.
	maxQueued = 64 << 20
)

// Options configures a link.
type Options struct {
	Node   *actors.Node
	Peer   kafka.NodeID
	Addr   func() string // where the peer listens; "" if unknown
	Self   func() Hello  // this node's present hello
	Secret string
	// Mesh is shared by the links of a node. Without it, the link is alone.
	Mesh *Mesh
	// Transit carries appends through the object store.
	Transit *transit.Service
	// Security encrypts the link. It is nil without a secret.
	Security *Security
	// Guesses returns where else the peer may be. It may be nil.
	Guesses func() []string
	// Check returns why the sender of h, which may not be the expected node, must be refused, or "".
	Check func(h *Hello, expected kafka.NodeID) string
	// Out reports whether a node was removed from the cluster.
	Out func(h *Hello) bool
	// Shape returns what injected faults do to the link to a peer. It is nil without fault injection.
	Shape func(kafka.NodeID) Shape
}

// Anybody is the Peer of a link that does not know yet which node is at its address.
const Anybody kafka.NodeID = -1

// The states of a link.
type state int

const (
	idle     state = iota // not connected; a dialer waits for its next try
	dialing               // a dial is under way
	greeting              // dialer: hello sent, waits for the answer
	proving               // acceptor: answered, waits for the proof
	up
	closed
)

// Link is the actor of one link.
type Link struct {
	o       Options
	state   state
	conn    *Conn
	mine    Hello
	theirs  Hello
	since   time.Duration // when the state began; all times are monotonic
	retryAt time.Duration
	missed  time.Duration // since when there is no link, or when this side last dialed out of turn
	lost    time.Duration // since when there is no link
	search  search
	addr    string // that was dialed last
	broken  int    // TLS handshakes that have failed since the link was up
	backoff ask.Backoff
	heard   time.Duration
	bytes   uint64 // received, as of the last tick that looked
	sent    time.Duration

	quietUntil time.Duration // failed dials are not logged before
	hintAfter  time.Duration // earliest time to log the next handshake timeout
	doubtUntil time.Duration // when dialBack begins to give a reason; 0 until its first call

	out    []*message.RaftMessage
	queued bool
	outbox *outbox
	store  *storePath // nil until it is needed
	random *rand.Rand

	self *actor.PID
	late late // frames delayed by injected faults

	probe      probe
	clock      clockExchange
	relay      relaySession
	relayAt    time.Duration // no session is opened before
	relayTries int
	forwarded  map[kafka.NodeID]uint64 // the peer's sessions through this node, by their other end

	box   *ask.Box
	calls *Exchange
}

// New returns the producer of the link to one peer.
func New(o Options) func() actor.Actor {
	if o.Mesh == nil {
		o.Mesh = &Mesh{}
	}
	return func() actor.Actor {
		l := &Link{o: o, outbox: &outbox{}, forwarded: map[kafka.NodeID]uint64{}, random: o.Node.Env.NewRand(),
			box: o.Node.NewBox()}
		l.calls = NewExchange(o.Node, l.random.Uint64(), func(frame []byte) { l.send([][]byte{frame}) })
		return l
	}
}

type (
	// Restart makes a link connect again, because this node's hello has changed.
	Restart struct{}
	// Close ends the link for good, because the node stops.
	Close struct{}
)

type dialed struct {
	socket    socket
	plaintext bool
	err       error
}

type flush struct{}

var flushMessage = &flush{}

// Receive dispatches messages to their methods.
func (l *Link) Receive(ctx actor.Context) {
	if l.box.Receive(ctx) {
		return
	}
	switch m := ctx.Message().(type) {
	case *actor.Started:
		l.self, l.missed = ctx.Self(), l.now()-findWithin+firstFind
		l.lost, l.relayAt = l.now(), l.now()+returnWithin
		l.publish()
		l.planTick()
	case *writable:
		l.drain()
	case *outbound:
		l.carry(ctx, m)
	case *inbound:
		l.relayed(ctx, m)
	case *hopLost:
		l.hopLost(ctx, m.node)
	case *message.RaftMessage:
		l.queue(ctx, m)
	case *flush:
		l.flush(ctx)
	case *message.Gossip:
		l.send([][]byte{encodeGossip(m)})
	case *message.ForwardMetaReply:
		l.send([][]byte{encodeJSON(kindForwardReply, m)})
	case *message.Adopt:
		l.send([][]byte{encodeJSON(kindAdopt, m)})
	case *message.PeerShare:
		l.send([][]byte{encodeJSON(kindShare, m)})
	case *message.PeerRegistry:
		l.send([][]byte{encodeRegistry(0, *m)})
	case *message.MoveLeadership:
		l.send([][]byte{encodeJSON(kindMove, m)})
	case *message.SegmentRequest:
		l.send([][]byte{encodeJSON(kindSegmentRequest, m)})
	case *message.SegmentChunk:
		l.sendChunk(m)
	case *Request:
		l.serve(ctx, m)
	case *message.Tick:
		l.tick(ctx)
	case *dialed:
		l.dialed(ctx, m)
	case *Incoming:
		l.incoming(ctx, m)
	case *Frame:
		l.frame(ctx, m)
	case *Gone:
		if m.Conn == l.conn {
			l.gone(ctx, m.Err)
		}
	case *message.Refuse:
		l.endRelay(ctx)
		l.refuse(ctx, m.Why)
	case *Rekey:
		l.rekey(ctx, m)
	case *Restart:
		l.endRelay(ctx)
		l.down(ctx)
		l.retryAt = l.now()
	case *Close:
		l.close(ctx)
	default:
		var peer *Hello
		if l.connected() {
			peer = l.peer()
		}
		l.calls.Receive(ctx, peer)
	}
}

// post sends a message from any goroutine.
func (l *Link) post(to *actor.PID, m any) { l.o.Node.Runtime.System.Root.Send(to, m) }

func (l *Link) hello() Hello {
	h := l.o.Self()
	h.Secured, h.Describes, h.Incarnation = l.secret() != "", true, l.o.Mesh.Incarnation
	for i := range h.Nonce {
		h.Nonce[i] = byte(l.random.Uint32())
	}
	return h
}

func (l *Link) frame(ctx actor.Context, f *Frame) {
	if l.o.Shape != nil && f.Conn == l.conn && l.shapeIn(ctx, f) {
		return
	}
	l.arrived(ctx, f)
}

func (l *Link) arrived(ctx actor.Context, f *Frame) {
	defer f.Done()
	if f.Conn != l.conn {
		return
	}
	l.heard = l.now()
	kind, body, err := open(f.Payload)
	if err == nil && l.state == up && kind == kindRaft && len(body) >= leaseFrom {
		err = l.lendRaft(ctx, f, body)
	} else if err == nil {
		err = l.received(ctx, kind, body)
	}
	if err != nil {
		l.o.Node.Env.Log.Warn("peer protocol violation; closing connection", "peer", int32(l.o.Peer), "error", err)
		l.down(ctx)
	}
}

func (l *Link) received(ctx actor.Context, kind byte, body []byte) error {
	switch {
	case kind == kindRefuse:
		var r refusal
		if json.Unmarshal(body, &r) != nil {
			return errMalformed
		}
		ctx.Send(l.o.Node.Broker(), &message.PeerRefused{Node: l.o.Peer, Why: r.Why, Out: r.Out && l.believable(),
			Superseded: l.supersedes(&r),
			Taken:      l.state != proving && IsTaken(r.Why, l.o.Node.View.NodeID)}) // while proving, it may be anybody
		l.dialSlowly()
		l.down(ctx)
		return nil
	case l.state == greeting && kind == kindAnswer:
		return l.answered(ctx, body)
	case l.state == proving && kind == kindProof:
		return l.proved(ctx, body)
	case l.state == up && kind == kindStatus && l.theirs.Replica != 0:
		err := l.probe.receive(l.now(), body)
		l.publish()
		return err
	case l.state == up && kind == kindRelay && l.theirs.Replica != 0:
		return l.route(ctx, body)
	case l.state == up:
		return l.deliver(ctx, kind, body)
	}
	return errMalformed
}

func (l *Link) answered(ctx actor.Context, body []byte) error {
	var a answer
	if json.Unmarshal(body, &a) != nil {
		return errMalformed
	}
	l.theirs = a.Hello
	expected := l.o.Peer
	if expected == Anybody {
		l.o.Peer = l.theirs.Node
	}
	why := checkSecret(l.secret(), roleAcceptor, &l.theirs, &l.mine, &l.theirs, a.Proof)
	if why == "" {
		why = l.o.Check(&l.theirs, expected)
	}
	if why != "" {
		l.refuse(ctx, why)
		l.o.Peer = expected
		return nil
	}
	l.greet(encodeJSON(kindProof, proof{prove(l.secret(), roleDialer, &l.mine, &l.theirs)}))
	l.established(ctx)
	return nil
}

func (l *Link) proved(ctx actor.Context, body []byte) error {
	var p proof
	if json.Unmarshal(body, &p) != nil {
		return errMalformed
	}
	if why := checkSecret(l.secret(), roleDialer, &l.theirs, &l.theirs, &l.mine, p.Proof); why != "" {
		l.refuse(ctx, why)
		return nil
	}
	l.established(ctx)
	return nil
}

func (l *Link) established(ctx actor.Context) {
	if l.relay.excludes(&l.theirs) {
		l.down(ctx)
		return
	}
	l.endRelay(ctx)
	l.enter(up)
	l.publish()
	l.quietUntil, l.hintAfter, l.doubtUntil = 0, 0, 0
	l.search, l.broken = search{}, 0
	l.conn.unrestrict()
	l.heard = l.now()
	l.backoff.Reset()
	l.sendClock()
	ctx.Send(l.o.Node.Broker(), &message.PeerUp{Node: l.o.Peer, Link: ctx.Self(), Replica: l.theirs.Replica, ClusterID: l.theirs.ClusterID,
		Directory: l.theirs.Directory, AddrOfUs: l.theirs.AddrOf(l.o.Node.View.NodeID), Row: l.row(), Lost: l.theirs.Lost, Joining: l.theirs.Joining,
		Bootstrap: l.theirs.Bootstrap, Restore: l.theirs.Restore})
}

// refuse tells the peer and the broker why the peer is refused, and closes the connection.
func (l *Link) refuse(ctx actor.Context, why string) {
	if l.conn == nil {
		return
	}
	ctx.Send(l.o.Node.Broker(), &message.PeerRefused{Node: l.o.Peer, Why: why, ByUs: true})
	l.turnAway(l.conn, why, &l.theirs)
	l.dialSlowly()
	l.down(ctx)
}

// down ends the connection. What waited to be sent is lost, as Raft expects of a network.
func (l *Link) down(ctx actor.Context) {
	was := l.state
	if l.conn != nil && was != idle {
		l.conn.Socket.Close()
	}
	l.late.forget()
	l.conn, l.probe = nil, probe{}
	l.later()
	if was == up {
		l.missed, l.lost, l.relayTries = l.now(), l.now(), 0
		l.disconnected(ctx, &l.theirs)
		l.announceLoss(ctx)
	}
}

// disconnected reports the end of a direct connection or a relayed session.
func (l *Link) disconnected(ctx actor.Context, peer *Hello) {
	l.calls.Disconnect(ctx)
	l.discard()
	l.clock = clockExchange{}
	l.relayAt = l.now() + redialWithin
	l.publish()
	ctx.Send(l.o.Node.Broker(), &message.PeerDown{Node: l.o.Peer, Replica: peer.Replica})
}

func (l *Link) close(ctx actor.Context) {
	l.o.Mesh.remove(l.self)
	l.drainTo(maxQueued) // a leadership transfer may be waiting
	l.discard()
	l.calls.Disconnect(ctx)
	l.box.Close()
	l.state, l.relay = closed, relaySession{}
	if l.conn != nil {
		l.conn.Socket.Close()
		l.conn = nil
	}
	l.late.forget()
	ctx.Stop(ctx.Self())
}

// queue collects Raft messages until the mailbox was emptied once, so that many groups share a frame.
func (l *Link) queue(ctx actor.Context, m *message.RaftMessage) {
	if !l.connected() || l.peer().Replica == 0 {
		l.dropped(ctx, m)
		return
	}
	l.out = append(l.out, m)
	if m.Route != message.RouteDirect {
		l.throughStore()
	}
	if !l.queued {
		l.queued = true
		ctx.Send(ctx.Self(), flushMessage)
	}
}

func (l *Link) flush(ctx actor.Context) {
	l.queued = false
	if !l.connected() {
		l.out = nil
		return
	}
	if l.store != nil {
		l.out = l.store.sender.Divert(l.out)
	}
	e := l.newEncoder()
	var ahead *raftEncoder
	congested := false // once it is, urgent messages share a frame, and so keep their order
	for _, m := range l.out {
		congested = congested || l.outbox.congested(l.window())
		if congested && isUrgent(m.Msg) {
			if ahead == nil {
				ahead = newRaftEncoder()
			}
			l.encodeCounted(ahead, m)
			continue
		}
		if len(m.Msg.Entries) > 0 && l.full(e.len()) {
			l.dropped(ctx, m)
			continue
		}
		l.encodeCounted(e, m)
		if e.len() > maxBatch {
			l.send(e.finish())
			e = newRaftEncoder()
		}
	}
	clear(l.out)
	l.out = l.out[:0]
	if ahead != nil {
		l.sendAs(urgent, ahead.finish())
	}
	if e.len() > 2 {
		l.send(e.finish())
	}
}

// dropped tells a group that an append or a snapshot to this peer was lost.
func (l *Link) dropped(ctx actor.Context, m *message.RaftMessage) {
	if t := m.Msg.GetType(); t != raftpb.MsgApp && t != raftpb.MsgSnap {
		return
	}
	if to := l.local(m.Group); to != nil {
		ctx.Send(to, &message.LinkDropped{Group: m.Group, Peer: wal.ReplicaID(m.Msg.GetTo()).Registration()})
	}
}

// local returns this node's replica of a group, or nil.
func (l *Link) local(g wal.GroupID) *actor.PID {
	if g == wal.MetaGroup {
		return l.o.Node.Metadata()
	}
	return l.o.Node.View.Replica(g)
}
