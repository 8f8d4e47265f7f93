package peerlink

import (
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/protocol/kafka"
)

const (
	// Relaying is delayed to give a direct connection a head start: by redialWithin after the connection was closed, and by
	// returnWithin after a node that nobody could reach is back. There is no delay after a timeout.
	redialWithin = 200 * time.Millisecond
	returnWithin = 2 * backoffTo
	acceptWithin = 3 * time.Second
	// relayDeadAfter is only a backstop, since each hop has its own timeout. A relay passes on whole frames, so a large
	// one looks like silence.
	relayDeadAfter = 10 * time.Second
	// relayWindow is how many bytes of a session may be unacknowledged. It bounds what the relay has to hold.
	relayWindow = 2 << 20
)

// relaySession is a connection to the peer through a third node. Like a socket, it delivers frames in order or ends.
type relaySession struct {
	id     uint64 // 0: none
	via    kafka.NodeID
	up     bool
	theirs Hello
	heard  time.Duration

	sent, acked        uint64 // bytes of data
	received, reported uint64
}

// excludes reports whether the session is up with another process than the sender of h. After a restart, the session
// ends with the old process's hop, so only a second process with the same node id is kept out for long.
func (s *relaySession) excludes(h *Hello) bool {
	return s.up && (h.Directory != s.theirs.Directory || h.Incarnation != s.theirs.Incarnation)
}

// connected reports whether frames reach the peer, directly or through a relay.
func (l *Link) connected() bool { return l.state == up || l.relay.up }

// peer returns the hello of the connected peer. While a relay session is up, l.theirs belongs to an unfinished handshake.
func (l *Link) peer() *Hello {
	if l.relay.up {
		return &l.relay.theirs
	}
	return &l.theirs
}

// tickRelay opens a session if one is needed. The node with the lower id does that, and tries the relays in turn.
func (l *Link) tickRelay(ctx actor.Context, now time.Duration) {
	if s := &l.relay; s.id != 0 {
		if silent := now - s.heard; silent > relayDeadAfter || (!s.up && silent > acceptWithin) {
			l.endRelay(ctx)
		}
		return
	}
	if v := l.o.Node.View; l.state == up || v.NodeID > l.o.Peer || v.Image().Nodes[l.o.Peer] == nil {
		return
	}
	switch relays := l.o.Mesh.relays(l.o.Peer); {
	case len(relays) == 0:
		l.relayAt, l.relayTries = now+returnWithin, 0
	case now >= l.relayAt:
		l.relay = relaySession{id: l.random.Uint64() | 1, via: relays[l.relayTries%len(relays)].Node, heard: now}
		l.relayAt = now + min(time.Duration(l.relayTries)*backoffFrom, backoffTo)
		l.relayTries++
		l.sendHello(opOpen)
	}
}

func (l *Link) sendHello(op byte) {
	h := l.hello()
	h.Peers = nil // only nodes without a cluster compare peer lists
	l.sendRelayed(op, [][]byte{encodeJSON(kindHello, h)})
}

func (l *Link) sendRelayed(op byte, payload [][]byte) {
	s := &l.relay
	l.sendVia(s.via, packet{from: l.o.Node.View.NodeID, to: l.o.Peer, session: s.id, op: op, offset: s.sent,
		acked: s.received, payload: payload})
	s.reported = s.received
	if op == opData {
		s.sent += uint64(sizeOf(payload))
	}
}

// relayed handles a packet from the peer.
func (l *Link) relayed(ctx actor.Context, m *inbound) {
	s := &l.relay
	switch known := m.session == s.id && m.via == s.via; {
	case m.op == opOpen:
		l.acceptRelay(ctx, m)
	case !known && m.op == opClose:
	case !known:
		l.sendVia(m.via, m.rejection())
	case m.op == opAccept && !s.up:
		if h := l.member(m); h != nil {
			l.relayUp(ctx, h)
		} else {
			l.endRelay(ctx)
		}
	case m.op == opData && s.up && m.offset == s.received && s.acked <= m.acked && m.acked <= s.sent:
		l.relayedData(ctx, m)
	default: // closed, or a hop has lost data
		l.endRelay(ctx)
	}
}

// member returns the hello in a packet if its sender is a member of this cluster, or else nil. The relay has checked
// the secret.
func (l *Link) member(m *inbound) *Hello {
	h, err := ReadHello(m.payload[0])
	if err != nil {
		return nil
	}
	inCluster := h.Replica != 0 && h.ClusterID != "" && h.ClusterID == l.o.Self().ClusterID
	if !inCluster || l.o.Check(h, l.o.Peer) != "" {
		return nil
	}
	return h
}

func (l *Link) acceptRelay(ctx actor.Context, m *inbound) {
	h := l.member(m)
	if h == nil || l.relay.excludes(h) || (l.state == up && l.now()-l.heard <= 2*pingEvery) { // a direct link that works stays
		l.sendVia(m.via, m.rejection())
		return
	}
	if l.state == up {
		l.down(ctx)
	}
	l.endRelay(ctx)
	l.relay = relaySession{id: m.session, via: m.via}
	l.sendHello(opAccept)
	l.relayUp(ctx, h)
}

func (l *Link) relayUp(ctx actor.Context, h *Hello) {
	l.relay.up = true
	l.relay.theirs = *h
	l.relay.heard = l.now()
	l.relayTries = 0
	l.publish()
	l.sendClock()
	row := h.Row
	if n := l.o.Node.View.Image().Nodes[h.Node]; n != nil {
		row.PeerAddr = n.PeerAddr // a relayed session does not confirm a new address
	}
	ctx.Send(l.o.Node.Broker(), &message.PeerUp{Node: l.o.Peer, Link: ctx.Self(), Replica: h.Replica,
		ClusterID: h.ClusterID, Directory: h.Directory, Row: row})
}

func (l *Link) relayedData(ctx actor.Context, m *inbound) {
	s := &l.relay
	l.outbox.flight.Add(-int64(m.acked - s.acked))
	s.heard, s.acked = l.now(), m.acked
	s.received += uint64(sizeOf(m.payload))
	kind, body, err := open(m.payload[0])
	if err == nil {
		err = l.deliver(ctx, kind, body)
	}
	if err != nil {
		l.o.Node.Env.Log.Warn("peer protocol violation; closing connection", "peer", int32(l.o.Peer), "error", err)
		l.endRelay(ctx)
		return
	}
	l.drain()
	if s.received-s.reported >= relayWindow/4 {
		l.ping() // it carries the acknowledgement
	}
}

// endRelay ends the session, if there is one.
func (l *Link) endRelay(ctx actor.Context) {
	if l.relay.id == 0 {
		return
	}
	l.sendRelayed(opClose, nil)
	was := l.relay
	l.relay = relaySession{}
	if was.up {
		l.disconnected(ctx, &was.theirs)
	}
}
