package peerlink

import (
	"encoding/json"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"chronik/actors/message"
	"chronik/actors/node/traffic"
	"chronik/actors/peerlink/transit"
	"chronik/wal"
)

// storePath is a link's part in replication through the object store. It implements transit.Link.
type storePath struct {
	l        *Link
	sender   *transit.Sender
	receiver *transit.Receiver
}

// throughStore returns the link's storePath, which is created for the first message that needs it.
func (l *Link) throughStore() *storePath {
	if l.store == nil {
		p := &storePath{l: l}
		p.sender = l.o.Transit.NewSender(p, l.box, l.o.Peer)
		p.receiver = l.o.Transit.NewReceiver(p, l.box)
		l.store = p
	}
	return l.store
}

// reset ends the queue and the downloads of a connection.
func (p *storePath) reset() {
	if p != nil {
		p.sender.Reset()
		p.receiver.Reset()
	}
}

// receive handles a frame of kindOffer or kindReceipt.
func (p *storePath) receive(kind byte, body []byte) error {
	if kind == kindOffer {
		var offer transit.Offer
		if json.Unmarshal(body, &offer) != nil {
			return errMalformed
		}
		return p.receiver.Offer(&offer)
	}
	var receipt transit.Receipt
	if json.Unmarshal(body, &receipt) != nil {
		return errMalformed
	}
	p.sender.Receipt(&receipt)
	return nil
}

// Offer implements transit.Link.
func (p *storePath) Offer(o *transit.Offer) { p.l.send([][]byte{encodeJSON(kindOffer, o)}) }

// Receipt implements transit.Link.
func (p *storePath) Receipt(r *transit.Receipt) { p.l.send([][]byte{encodeJSON(kindReceipt, r)}) }

// Encode implements transit.Link.
func (*storePath) Encode(m *message.RaftMessage) [][]byte {
	e := newRaftEncoder(m)
	e.buf = e.buf[:0] // a section has no frame header
	e.message(m.Group, m.Msg)
	return e.finish()
}

// Decode implements transit.Link. It runs in a job.
func (*storePath) Decode(data []byte) ([]*message.RaftMessage, error) {
	ms, err := decodeRaft(nil, data)
	if slices.ContainsFunc(ms, func(m *message.RaftMessage) bool { return m.Msg.GetType() != raftpb.MsgApp }) {
		return nil, errMalformed
	}
	return ms, err
}

// Deliver implements transit.Link.
func (p *storePath) Deliver(m *message.RaftMessage) {
	_ = p.l.pass(p.l.box.Context(), m, nil) // a message between other nodes is dropped
}

// Resend implements transit.Link.
func (p *storePath) Resend(ms []*message.RaftMessage) {
	p.l.out = append(ms, p.l.out...)
	p.l.flush(p.l.box.Context())
}

// Confirmed implements transit.Link.
func (p *storePath) Confirmed(group wal.GroupID, bytes int64) {
	p.l.countCrossing(traffic.Store, group, int(bytes))
}
