package peerlink

import (
	"bytes"
	"encoding/binary"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/node/traffic"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// The operations of a relayed session.
const (
	opOpen   = 1 + iota // the payload is a hello
	opAccept            // likewise
	opData              // the payload is a frame
	opClose
)

// packet is the body of a kindRelay frame.
type packet struct {
	from, to kafka.NodeID
	session  uint64
	op       byte
	offset   uint64 // bytes of data that the sender has sent before
	acked    uint64 // bytes of data that the sender has received
	payload  [][]byte
}

// Messages between the links of one node.
type (
	// outbound asks a link to send a packet on its direct connection.
	outbound struct {
		packet
		encrypted bool // it has come over TLS
	}
	// inbound hands a packet for this node to the link of its sender.
	inbound struct {
		packet
		via kafka.NodeID
	}
	// hopLost says that the direct connection to a node has ended.
	hopLost struct{ node kafka.NodeID }
)

func (p *packet) encode() [][]byte {
	head := append(make([]byte, 0, 32), frameVersion, kindRelay, p.op)
	for _, v := range [...]uint64{uint64(p.from), uint64(p.to), p.session, p.offset, p.acked} {
		head = binary.AppendUvarint(head, v)
	}
	return append([][]byte{head}, p.payload...)
}

// decodePacket returns a packet whose payload is one part, and a copy.
func decodePacket(body []byte) (packet, error) {
	r := &reader{b: body}
	p := packet{op: r.byte(), from: kafka.NodeID(r.uint()), to: kafka.NodeID(r.uint()), session: r.uint(),
		offset: r.uint(), acked: r.uint()}
	unknownOp := p.op < opOpen || p.op > opClose
	if r.bad || unknownOp || p.session == 0 || p.from == p.to {
		return packet{}, errMalformed
	}
	p.payload = [][]byte{bytes.Clone(r.b)}
	return p, nil
}

// rejection returns the packet that ends the session at the sender of p.
func (p *packet) rejection() packet {
	return packet{from: p.to, to: p.from, session: p.session, op: opClose}
}

// route passes a packet from the direct connection to the link of its other end.
func (l *Link) route(ctx actor.Context, body []byte) error {
	p, err := decodePacket(body)
	ours := p.to == l.o.Node.View.NodeID
	if err != nil || ours == (p.from == l.o.Peer) { // a packet crosses exactly one node
		return errMalformed
	}
	other := p.to
	if ours {
		other = p.from
	}
	switch link := l.o.Mesh.link(other); {
	case link == nil && p.op == opClose:
	case link == nil:
		back := p.rejection()
		l.sendAs(urgent, back.encode())
	case ours:
		ctx.Send(link, &inbound{p, l.o.Peer})
	default:
		l.noteForwarded(other, &p)
		ctx.Send(link, &outbound{p, l.conn.proven.Load()})
	}
	return nil
}

// carry sends a packet on the direct connection, or ends its session. Packets bypass the outbox and its window: their
// sender has ordered them by priority, and keeps to relayWindow.
func (l *Link) carry(ctx actor.Context, m *outbound) {
	ours := m.from == l.o.Node.View.NodeID
	// Both hops are encrypted or neither, since each end takes its own hop as proof of the secret.
	forwarded, o := !ours && m.op != opClose, l.outbox
	switch {
	case l.meshed() && (!forwarded || m.encrypted == l.conn.proven.Load()) && o.carried.Load() < l.o.Node.Budget.PeerQueues()/2:
		if !ours {
			l.noteForwarded(m.from, &m.packet)
			l.o.Mesh.Forwarded.Add(uint64(sizeOf(m.payload)))
			l.countCrossing(traffic.Control, wal.MetaGroup, int(sizeOf(m.payload)))
		}
		frame := m.encode()
		n := sizeOf(frame)
		o.carried.Add(n)
		l.sent = l.now()
		l.write(frame, func() { o.carried.Add(-n) })
	case m.op == opClose:
	case ours:
		if link := l.o.Mesh.link(m.to); link != nil {
			ctx.Send(link, &inbound{m.rejection(), l.o.Peer})
		}
	default:
		l.sendVia(m.from, m.rejection())
	}
}

// sendVia sends a packet on the direct connection to a node.
func (l *Link) sendVia(n kafka.NodeID, p packet) {
	if link := l.o.Mesh.link(n); link != nil {
		l.post(link, &outbound{packet: p})
	}
}

// noteForwarded remembers the session that the peer has with another node through this one.
func (l *Link) noteForwarded(other kafka.NodeID, p *packet) {
	if p.op != opClose {
		l.forwarded[other] = p.session
	}
}

// announceLoss tells the other links that the direct connection has ended.
func (l *Link) announceLoss(ctx actor.Context) {
	clear(l.forwarded)
	for _, p := range l.o.Mesh.Peers() {
		if p.Node != l.o.Peer {
			ctx.Send(p.link, &hopLost{l.o.Peer})
		}
	}
}

// hopLost ends the sessions that used the connection to a node. A failed peer is thus detected as fast as without a relay.
func (l *Link) hopLost(ctx actor.Context, n kafka.NodeID) {
	if l.relay.id != 0 && l.relay.via == n {
		l.endRelay(ctx)
	}
	if id, ok := l.forwarded[n]; ok {
		delete(l.forwarded, n)
		l.carry(ctx, &outbound{packet: packet{from: n, to: l.o.Peer, session: id, op: opClose}})
	}
}
