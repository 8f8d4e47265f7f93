package peerlink

import (
	"encoding/json"
	"math"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/env"
	"chronik/actors/message"
	"chronik/wal"
	"chronik/wal/segment"
)

type socket = env.Socket

// deliver passes a frame from an authenticated peer to the actor that it is for.
func (l *Link) deliver(ctx actor.Context, kind byte, body []byte) error {
	n := l.o.Node
	switch kind {
	case kindPing:
		return l.pinged(ctx, body)
	case kindRaft:
		return l.raft(ctx, body, nil)
	case kindOffer, kindReceipt:
		return l.throughStore().receive(kind, body)
	case kindGossip:
		m, err := decodeGossip(body)
		if err != nil {
			return err
		}
		m.From = l.o.Peer
		ctx.Send(n.Broker(), m)
	case kindAdopt:
		m := &message.Adopt{}
		if json.Unmarshal(body, m) != nil {
			return errMalformed
		}
		m.From = l.o.Peer
		ctx.Send(n.Broker(), m)
	case kindSegmentRequest:
		m := &message.SegmentRequest{}
		if json.Unmarshal(body, m) != nil {
			return errMalformed
		}
		m.From = l.peer().Replica
		if to := l.local(m.Group); to != nil && m.From != 0 && m.Group != wal.MetaGroup {
			ctx.Send(to, m)
		}
	case kindMove:
		m := &message.MoveLeadership{}
		if json.Unmarshal(body, m) != nil {
			return errMalformed
		}
		if to := l.local(m.Group); to != nil && l.peer().Replica != 0 {
			ctx.Send(to, &message.TransferLeadership{To: m.To})
		}
	case kindDescribe, kindDescribed, kindForward, kindForwardReply, kindTransaction, kindShare, kindBackup,
		kindAutopilot, kindRegistry:
		return l.calls.Deliver(ctx, l.peer().Replica, kind, body)
	case kindSegmentChunk:
		m, err := decodeChunk(body)
		if err != nil {
			return err
		}
		if to := l.local(m.Group); to != nil {
			ctx.Send(to, m)
		}
	default:
		return errMalformed
	}
	return nil
}

// raft passes messages to their groups. Those for groups that are not on this node are dropped: Raft repeats
// them.
func (l *Link) raft(ctx actor.Context, body []byte, lease *message.FrameLease) error {
	var room [64]*message.RaftMessage // on the stack
	ms, err := decodeRaft(room[:0], body)
	if err != nil {
		return err
	}
	for _, m := range ms {
		if err := l.pass(ctx, m, lease); err != nil {
			return err
		}
	}
	return nil
}

// pass sends a message to its group, unless it is not from the peer to this node.
func (l *Link) pass(ctx actor.Context, m *message.RaftMessage, lease *message.FrameLease) error {
	self := l.o.Node.Self()
	if wal.ReplicaID(m.Msg.GetFrom()).Registration() != l.peer().Replica || wal.ReplicaID(m.Msg.GetTo()).Registration() != self || self == 0 || l.peer().Replica == 0 {
		return errMalformed
	}
	if to := l.local(m.Group); to != nil {
		lease.Lend(m)
		ctx.Send(to, m)
	}
	return nil
}

// leaseFrom is the size in bytes from which a frame's entries are copied by their groups, not by the link.
const leaseFrom = 4 << 10

// lendRaft delivers a frame of Raft messages, and takes over its buffer.
func (l *Link) lendRaft(ctx actor.Context, f *Frame, body []byte) error {
	lease := &message.FrameLease{Free: f.lend(l.o.Node.Env.Clock)}
	defer lease.Release()
	return l.raft(ctx, body, lease)
}

// encodeChunk encodes entries of a segment without copying large batches.
func encodeChunk(m *message.SegmentChunk) [][]byte {
	e := &raftEncoder{buf: append(make([]byte, 0, 4096), frameVersion, kindSegmentChunk)}
	e.uint(uint64(m.Group))
	e.uint(m.Token)
	e.uint(uint64(m.Rest))
	e.uint(uint64(len(m.Why)))
	e.buf = append(e.buf, m.Why...)
	e.uint(uint64(m.Copied.First))
	e.uint(uint64(m.Copied.FirstOffset))
	e.uint(uint64(len(m.Copied.Entries)))
	for i := range m.Copied.Entries {
		x := &m.Copied.Entries[i]
		roll := uint64(0)
		if x.Roll {
			roll = 1
		}
		for _, v := range [...]uint64{uint64(x.Index), uint64(x.Term), uint64(x.Type), roll, uint64(x.BaseOffset + 1), uint64(x.LastOffset + 1), uint64(x.MaxTimestamp + 1), uint64(x.RowCRC), uint64(len(x.Data))} {
			e.uint(v)
		}
		e.payload(x.Data)
	}
	if m.Needs > 0 { // only if the request named its room
		e.uint(uint64(m.Needs))
		return e.finish()
	}
	h := m.Copied.Holes
	if h == nil && m.Digest != nil {
		h = &segment.Holes{}
	}
	if h != nil { // the request said that the peer can decode this
		sealed := uint64(0)
		if h.Sealed {
			sealed = 1
		}
		for _, v := range [...]uint64{uint64(h.Last.Index), uint64(h.Last.Term), uint64(h.NextOffset), uint64(h.GoneTo), sealed} {
			e.uint(v)
		}
	}
	if d := m.Digest; d != nil { // likewise
		e.uint(uint64(d.Rows))
		e.uint(uint64(d.CRC))
	}
	return e.finish()
}

func decodeChunk(b []byte) (*message.SegmentChunk, error) {
	r := &reader{b: b}
	m := &message.SegmentChunk{Group: wal.GroupID(r.uint()), Token: r.uint(), Rest: time.Duration(r.uint()), Why: string(r.bytes())}
	m.Copied.First, m.Copied.FirstOffset = wal.Index(r.uint()), int64(r.uint())
	n := r.uint()
	if r.bad || n > uint64(len(r.b)/9) {
		return nil, errMalformed
	}
	for range n {
		x := segment.SegmentEntry{Entry: wal.Entry{Index: wal.Index(r.uint()), Term: wal.Term(r.uint()), Type: wal.EntryType(r.uint())}, Roll: r.uint() == 1}
		x.BaseOffset, x.LastOffset, x.MaxTimestamp = int64(r.uint())-1, int64(r.uint())-1, int64(r.uint())-1
		x.RowCRC = uint32(r.uint())
		if x.Data = r.bytes(); len(x.Data) == 0 {
			x.Data = nil
		}
		if r.bad {
			return nil, errMalformed
		}
		m.Copied.Entries = append(m.Copied.Entries, x)
	}
	if len(r.b) > 0 {
		first := r.uint()
		// The trailer has no tag. A single number after a refusal is Needs; Holes has five, and Digest two more.
		if m.Why != "" && n == 0 && len(r.b) == 0 && !r.bad && first <= math.MaxInt32 {
			m.Needs = int(first)
			return m, nil
		}
		m.Copied.Holes = &segment.Holes{Last: wal.Position{Index: wal.Index(first), Term: wal.Term(r.uint())}, NextOffset: int64(r.uint()), GoneTo: wal.Index(r.uint()), Sealed: r.uint() == 1}
		if len(r.b) > 0 {
			m.Copied.Holes, m.Digest = nil, &segment.Digest{Rows: int64(r.uint()), CRC: uint32(r.uint())}
		}
		if r.bad {
			return nil, errMalformed
		}
	}
	return m, nil
}
