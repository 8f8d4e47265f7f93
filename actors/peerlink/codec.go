package peerlink

import (
	"bytes"
	"encoding/binary"
	"errors"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/wal"
)

var errMalformed = errors.New("malformed peer frame")

// Flags of an encoded raft message.
const (
	flagReject   = 1
	flagSnapshot = 2
	flagContext  = 4
	flagEntries  = 8
)

// raftEncoder encodes Raft messages into one frame. Large payloads of entries become parts of their
// own and are not copied.
type raftEncoder struct {
	parts [][]byte
	buf   []byte
	size  int // of finished parts
}

// ownPart is the size from which a payload is not copied. For smaller ones, that costs less than a part.
const ownPart = 512

// newRaftEncoder returns an encoder with room for some messages, so that it need not grow.
func newRaftEncoder(expected ...*message.RaftMessage) *raftEncoder {
	const perMessage, perEntry = 32, 12 // usual sizes
	size, parts := 2*perMessage, 1
	for _, m := range expected {
		size += perMessage
		for _, x := range m.Msg.Entries {
			size += perEntry
			if len(x.Data) < ownPart {
				size += len(x.Data)
			} else {
				parts += 2
			}
		}
	}
	return &raftEncoder{buf: append(make([]byte, 0, min(size, maxBatch)), frameVersion, kindRaft), parts: make([][]byte, 0, parts)}
}

func (e *raftEncoder) len() int { return e.size + len(e.buf) }

func (e *raftEncoder) uint(v uint64) { e.buf = binary.AppendUvarint(e.buf, v) }

// payload adds bytes as a part of their own, or copies small ones.
func (e *raftEncoder) payload(b []byte) {
	if len(b) < ownPart {
		e.buf = append(e.buf, b...)
		return
	}
	e.cut()
	e.parts = append(e.parts, b)
	e.size += len(b)
}

func (e *raftEncoder) cut() {
	if len(e.buf) > 0 {
		e.parts = append(e.parts, e.buf)
		e.size += len(e.buf)
		// What stands between two payloads is a few bytes long, so many such parts share an array.
		if e.buf = e.buf[len(e.buf):]; cap(e.buf) < 16 {
			e.buf = make([]byte, 0, 1024)
		}
	}
}

// finish returns the frame. The encoder must not be used afterwards.
func (e *raftEncoder) finish() [][]byte {
	if len(e.buf) > 0 {
		return append(e.parts, e.buf)
	}
	return e.parts
}

func (e *raftEncoder) message(g wal.GroupID, m *raftpb.Message) {
	flags := byte(0)
	if m.GetReject() {
		flags |= flagReject
	}
	if m.Snapshot != nil && m.GetType() == raftpb.MsgSnap {
		flags |= flagSnapshot
	}
	if len(m.Context) > 0 {
		flags |= flagContext
	}
	if len(m.Entries) > 0 {
		flags |= flagEntries
	}
	e.uint(uint64(g))
	e.buf = append(e.buf, byte(m.GetType()), flags)
	for _, v := range [...]uint64{m.GetFrom(), m.GetTo(), m.GetTerm(), m.GetLogTerm(), m.GetIndex(), m.GetCommit(), m.GetVote(), m.GetRejectHint()} {
		e.uint(v)
	}
	if flags&flagContext != 0 {
		e.uint(uint64(len(m.Context)))
		e.buf = append(e.buf, m.Context...)
	}
	if flags&flagSnapshot != 0 {
		b, err := proto.Marshal(m.Snapshot)
		if err != nil {
			panic("BUG: a snapshot does not encode: " + err.Error())
		}
		e.uint(uint64(len(b)))
		e.payload(b)
	}
	if flags&flagEntries != 0 {
		e.uint(uint64(len(m.Entries)))
		for _, x := range m.Entries {
			e.buf = append(e.buf, byte(x.GetType()))
			e.uint(x.GetTerm())
			e.uint(x.GetIndex())
			e.uint(uint64(len(x.Data)))
			e.payload(x.Data)
		}
	}
}

// reader decodes a frame. After the first invalid field, bad is set and everything reads as zero.
type reader struct {
	b   []byte
	bad bool
}

func (r *reader) uint() uint64 {
	v, n := binary.Uvarint(r.b)
	if n <= 0 {
		r.b, r.bad = nil, true
		return 0
	}
	r.b = r.b[n:]
	return v
}

func (r *reader) byte() byte {
	if len(r.b) == 0 {
		r.bad = true
		return 0
	}
	v := r.b[0]
	r.b = r.b[1:]
	return v
}

// bytes returns a copy, since the frame's buffer goes back to its pool.
func (r *reader) bytes() []byte { return bytes.Clone(r.view()) }

// view is bytes without the copy.
func (r *reader) view() []byte {
	n := r.uint()
	if r.bad || n > uint64(len(r.b)) {
		r.b, r.bad = nil, true
		return nil
	}
	v := r.b[:n:n]
	r.b = r.b[n:]
	return v
}

// minEntry is the least size of an encoded entry, in bytes. It limits how many entries a frame may
// announce.
const minEntry = 4

// decoded is a message with the values that its fields point to, which would else be eleven allocations.
type decoded struct {
	message.RaftMessage
	msg     raftpb.Message
	kind    raftpb.MessageType
	numbers [8]uint64
	context [8]byte // enough for Raft's own and for fingerprints
}

// decodedAppend also has room for one entry. That is the usual number on a node with many busy partitions.
type decodedAppend struct {
	decoded
	only  [1]*raftpb.Entry
	entry [1]decodedEntry
}

// decodedEntry is the same for an entry.
type decodedEntry struct {
	entry       raftpb.Entry
	kind        raftpb.EntryType
	term, index uint64
}

func (r *reader) message() *message.RaftMessage {
	group, kind, flags := wal.GroupID(r.uint()), r.byte(), r.byte()
	var d *decoded
	var a *decodedAppend
	if flags&flagEntries != 0 {
		a = &decodedAppend{}
		d = &a.decoded
	} else {
		d = &decoded{}
	}
	out, m := &d.RaftMessage, &d.msg
	out.Group = group
	d.kind, m.Type = raftpb.MessageType(kind), &d.kind
	if _, known := raftpb.MessageType_name[int32(kind)]; !known || flags&^(flagReject|flagSnapshot|flagContext|flagEntries) != 0 {
		r.bad = true
		return out
	}
	for i, f := range [...]**uint64{&m.From, &m.To, &m.Term, &m.LogTerm, &m.Index, &m.Commit, &m.Vote, &m.RejectHint} {
		d.numbers[i], *f = r.uint(), &d.numbers[i]
	}
	if flags&flagReject != 0 {
		m.Reject = new(true)
	}
	if flags&flagContext != 0 {
		m.Context = append(d.context[:0], r.view()...)
	}
	if flags&flagSnapshot != 0 {
		m.Snapshot = &raftpb.Snapshot{}
		if b := r.bytes(); r.bad || proto.Unmarshal(b, m.Snapshot) != nil {
			r.bad = true
			return out
		}
	}
	if flags&flagEntries != 0 {
		n := r.uint()
		if n > uint64(len(r.b)/minEntry) {
			r.bad = true
			return out
		}
		made := a.entry[:]
		m.Entries = a.only[:0]
		if n > 1 {
			made, m.Entries = make([]decodedEntry, n), make([]*raftpb.Entry, 0, n)
		}
		for i := range n {
			x := &made[i]
			*x = decodedEntry{kind: raftpb.EntryType(r.byte()), term: r.uint(), index: r.uint()}
			e := &x.entry
			e.Type, e.Term, e.Index, e.Data = &x.kind, &x.term, &x.index, r.view()
			if len(e.Data) == 0 {
				e.Data = nil
			}
			m.Entries = append(m.Entries, e)
			if r.bad {
				return out
			}
		}
	}
	out.Msg = m
	return out
}

// decodeRaft appends a batch of Raft messages to out. If one is malformed, it returns none. Entries point into b.
func decodeRaft(out []*message.RaftMessage, b []byte) ([]*message.RaftMessage, error) {
	r := &reader{b: b}
	for len(r.b) > 0 {
		m := r.message()
		if r.bad {
			return nil, errMalformed
		}
		out = append(out, m)
	}
	return out, nil
}

// The sender's state in a gossip frame.
const (
	gossipUnfit    = 1
	gossipStopping = 2
)

func encodeGossip(m *message.Gossip) []byte {
	b := []byte{frameVersion, kindGossip, 0}
	if m.Stopping {
		b[2] = gossipStopping
	} else if m.Unfit {
		b[2] = gossipUnfit
	}
	for _, row := range m.Rows {
		l := &row.Leadership
		for _, v := range [...]uint64{uint64(row.Group), uint64(l.Term), l.Version, uint64(l.Leader), uint64(len(l.InSync))} {
			b = binary.AppendUvarint(b, v)
		}
		for _, n := range l.InSync {
			b = binary.AppendUvarint(b, uint64(n))
		}
	}
	return b
}

func decodeGossip(b []byte) (*message.Gossip, error) {
	r := &reader{b: b}
	state := r.uint()
	out := &message.Gossip{Unfit: state == gossipUnfit, Stopping: state == gossipStopping}
	if r.bad {
		return nil, errMalformed
	}
	for len(r.b) > 0 {
		row := message.GossipRow{Group: wal.GroupID(r.uint())}
		row.Leadership = cluster.Leadership{Term: wal.Term(r.uint()), Version: r.uint(), Leader: kafka.NodeID(r.uint())}
		n := r.uint()
		if r.bad || n > uint64(len(r.b)) {
			return nil, errMalformed
		}
		for range n {
			row.Leadership.InSync = append(row.Leadership.InSync, kafka.NodeID(r.uint()))
		}
		if r.bad {
			return nil, errMalformed
		}
		out.Rows = append(out.Rows, row)
	}
	return out, nil
}
