package peerlink

import (
	"encoding/json"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"go.etcd.io/raft/v3/raftpb"

	"chronik/actors"
	"chronik/actors/message"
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
	// maxQueued is how many bytes may wait to be sent: about 100 ms of a fast network.
	maxQueued = 64 << 20
)

// Options configures a link.
type Options struct {
	Node   *actors.Node
	Peer   kafka.NodeID
	Addr   func() string // where the peer listens; "" if unknown
	Self   func() Hello  // this node's present hello
	Secret string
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
	backoff time.Duration
	heard   time.Duration
	bytes   uint64 // received, as of the last tick that looked
	sent    time.Duration

	quietUntil time.Duration // failed dials are not logged before

	out    []*message.RaftMessage
	queued bool
	flight *atomic.Int64 // bytes handed to the socket, but not written yet
	random *rand.Rand

	self *actor.PID
	late late // frames delayed by injected faults

	asking // about replicas on the peer
}

// New returns the producer of the link to one peer.
func New(o Options) func() actor.Actor {
	return func() actor.Actor {
		return &Link{o: o, backoff: backoffFrom, flight: &atomic.Int64{}, random: o.Node.Env.NewRand()}
	}
}

// Incoming hands an accepted connection to the link of the peer that sent its hello.
type Incoming struct {
	Conn  *Conn
	Hello *Hello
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
	switch m := ctx.Message().(type) {
	case *actor.Started:
		l.self, l.missed = ctx.Self(), l.now()-findWithin+firstFind
		l.lost = l.now()
	case *message.RaftMessage:
		l.queue(ctx, m)
	case *flush:
		l.flush(ctx)
	case *message.Gossip:
		l.send([][]byte{encodeGossip(m)})
	case *message.ForwardMeta:
		l.send([][]byte{encodeJSON(kindForward, m)})
	case *message.ForwardMetaReply:
		l.send([][]byte{encodeJSON(kindForwardReply, m)})
	case *message.Adopt:
		l.send([][]byte{encodeJSON(kindAdopt, m)})
	case *message.PeerTransaction:
		l.send([][]byte{encodeJSON(kindTransaction, m)})
	case *message.PeerShare:
		l.send([][]byte{encodeJSON(kindShare, m)})
	case *message.PeerBackup:
		l.send([][]byte{{frameVersion, kindBackup}, m.Body})
	case *message.MoveLeadership:
		l.send([][]byte{encodeJSON(kindMove, m)})
	case *message.SegmentRequest:
		l.send([][]byte{encodeJSON(kindSegmentRequest, m)})
	case *message.SegmentChunk:
		l.send(encodeChunk(m))
	case *message.DescribeLogReply:
		l.answerLog(m)
	case *message.DescribeAway:
		l.ask(ctx, m)
	case *message.DescribeReplicaReply:
		l.answer(m)
	case *message.Tick:
		l.tick(ctx)
	case *dialed:
		l.dialed(ctx, m)
	case *Incoming:
		l.incoming(ctx, m)
	case *Frame:
		l.frame(ctx, m)
	case *release:
		l.release(ctx)
	case *Gone:
		if m.Conn == l.conn {
			l.gone(ctx, m.Err)
		}
	case *message.Refuse:
		l.refuse(ctx, m.Why)
	case *Rekey:
		l.rekey(ctx, m)
	case *Restart:
		l.down(ctx)
		l.retryAt = l.now()
	case *Close:
		l.close(ctx)
	}
}

func (l *Link) now() time.Duration { return l.o.Node.Env.Clock.Monotonic() }

func (l *Link) enter(s state) { l.state, l.since = s, l.now() }

func (l *Link) tick(ctx actor.Context) {
	now := l.now()
	switch l.state {
	case idle:
		l.dialIfDue(ctx)
	case greeting, proving:
		if now-l.since > greetWithin {
			l.down(ctx)
		}
	case up:
		if l.mustEncrypt() {
			l.down(ctx)
			return
		}
		// A large frame may take long on a slow line: its first bytes show that the peer is alive.
		if n := l.conn.Socket.Received(); n != l.bytes && !l.shapesIn() {
			l.bytes, l.heard = n, now
		}
		if now-l.heard > deadAfter {
			l.o.Node.Env.Log.Warn("peer timed out; closing connection",
				"peer", int32(l.o.Peer), "duration", (now - l.heard).String())
			l.down(ctx)
			return
		}
		if now-l.sent >= pingEvery {
			l.send([][]byte{{frameVersion, kindPing}})
		}
	}
}

func (l *Link) hello() Hello {
	h := l.o.Self()
	h.Secured, h.Describes = l.secret() != "", true
	for i := range h.Nonce {
		h.Nonce[i] = byte(l.random.Uint32())
	}
	return h
}

// later schedules the next dial.
func (l *Link) later() {
	l.search.ended(l.now())
	l.enter(idle)
	l.retryAt = l.now() + l.backoff
	l.backoff = min(2*l.backoff, backoffTo)
}

// incoming takes over a connection that the peer has opened. It replaces an older one, unless the peer was
// heard there recently: the sender has not proved yet that it is the peer. A peer that has given up the
// older one closes it and dials again.
func (l *Link) incoming(ctx actor.Context, m *Incoming) {
	if l.isCut() {
		m.Conn.Socket.Close()
		return
	}
	if l.dials() && !m.Hello.Joining {
		m.Conn.Refuse("the node with the lower id must open the connection", false)
		return
	}
	// The peer is alive, so its connection stays. Another directory would replace it for good, and waits longer.
	silent := l.now() - l.heard
	if l.state == up && (silent <= 2*pingEvery || silent < deadAfter && m.Hello.Directory != l.theirs.Directory) {
		if m.Hello.Directory == l.theirs.Directory {
			m.Conn.Socket.Close()
			return
		}
		why := l.o.Check(m.Hello, l.o.Peer)
		if why == "" {
			why = Taken(m.Hello, l.theirs.Directory)
		}
		ctx.Send(l.o.Node.Broker(), &message.PeerRefused{Node: l.o.Peer, Why: why, ByUs: true})
		l.turnAway(m.Conn, why, m.Hello)
		return
	}
	if l.conn != nil {
		l.down(ctx)
	}
	l.conn = m.Conn
	l.theirs = *m.Hello
	l.mine = l.hello()
	if why := l.o.Check(&l.theirs, l.o.Peer); why != "" {
		l.refuse(ctx, why)
		return
	}
	l.enter(proving)
	l.send([][]byte{encodeJSON(kindAnswer, answer{l.mine, prove(l.secret(), roleAcceptor, &l.theirs, &l.mine)})})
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
	if err == nil {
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
		l.backoff = backoffTo
		l.down(ctx)
		return nil
	case l.state == greeting && kind == kindAnswer:
		return l.answered(ctx, body)
	case l.state == proving && kind == kindProof:
		return l.proved(ctx, body)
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
	l.send([][]byte{encodeJSON(kindProof, proof{prove(l.secret(), roleDialer, &l.mine, &l.theirs)})})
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
	l.enter(up)
	l.quietUntil = 0
	l.search, l.broken = search{}, 0
	l.conn.unrestrict()
	l.heard = l.now()
	l.backoff = backoffFrom
	ctx.Send(l.o.Node.Broker(), &message.PeerUp{Node: l.o.Peer, Link: ctx.Self(), Replica: l.theirs.Replica, ClusterID: l.theirs.ClusterID,
		Directory: l.theirs.Directory, AddrOfUs: l.theirs.AddrOf(l.o.Node.View.NodeID), Row: l.row(), Lost: l.theirs.Lost, Joining: l.theirs.Joining,
		Bootstrap: l.theirs.Bootstrap})
}

// refuse tells the peer and the broker why the peer is refused, and closes the connection.
func (l *Link) refuse(ctx actor.Context, why string) {
	if l.conn == nil {
		return
	}
	ctx.Send(l.o.Node.Broker(), &message.PeerRefused{Node: l.o.Peer, Why: why, ByUs: true})
	l.turnAway(l.conn, why, &l.theirs)
	l.backoff = backoffTo
	l.down(ctx)
}

// down ends the connection. What waited to be sent is lost, as Raft expects of a network.
func (l *Link) down(ctx actor.Context) {
	was := l.state
	if l.conn != nil && was != idle {
		l.conn.Socket.Close()
	}
	l.late.forget()
	l.forget(ctx)
	l.conn, l.out, l.flight = nil, nil, &atomic.Int64{}
	l.later()
	if was == up {
		l.missed, l.lost = l.now(), l.now()
		ctx.Send(l.o.Node.Broker(), &message.PeerDown{Node: l.o.Peer, Replica: l.theirs.Replica})
	}
}

func (l *Link) close(ctx actor.Context) {
	if l.conn != nil {
		l.conn.Socket.Close()
		l.conn = nil
	}
	l.late.forget()
	ctx.Stop(ctx.Self())
}

func (l *Link) send(parts [][]byte) {
	if l.conn == nil {
		return
	}
	n := int64(0)
	for _, p := range parts {
		n += int64(len(p))
	}
	flight := l.flight
	flight.Add(n)
	l.sent = l.now()
	done := func() { flight.Add(-n) }
	if l.o.Shape != nil && l.shapeOut(parts, done) {
		return
	}
	l.conn.Socket.Send(parts, done)
}

// queue collects Raft messages until the mailbox was emptied once, so that many groups share a frame.
func (l *Link) queue(ctx actor.Context, m *message.RaftMessage) {
	if l.state != up || l.theirs.Replica == 0 {
		l.dropped(ctx, m)
		return
	}
	l.out = append(l.out, m)
	if !l.queued {
		l.queued = true
		ctx.Send(ctx.Self(), flushMessage)
	}
}

func (l *Link) flush(ctx actor.Context) {
	l.queued = false
	if l.state != up {
		l.out = nil
		return
	}
	e := newRaftEncoder()
	for _, m := range l.out {
		if len(m.Msg.Entries) > 0 && l.flight.Load()+int64(e.len()) > maxQueued {
			l.dropped(ctx, m)
			continue
		}
		e.message(m.Group, m.Msg)
		if e.len() > maxBatch {
			l.send(e.finish())
			e = newRaftEncoder()
		}
	}
	clear(l.out)
	l.out = l.out[:0]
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
