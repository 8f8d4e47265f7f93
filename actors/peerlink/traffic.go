package peerlink

import (
	"go.etcd.io/raft/v3/raftpb"

	"chronik/actors/message"
	"chronik/actors/node/traffic"
	"chronik/wal"
)

// countCrossing counts bytes for the peer, if they leave this rack. In a relayed session that depends on the first hop;
// the relay counts the second. Bytes of the kind traffic.Store take no hop.
func (l *Link) countCrossing(kind traffic.Kind, group wal.GroupID, bytes int) {
	if l.o.Node.Traffic == nil || !l.connected() {
		return
	}
	to := l.o.Peer
	if l.relay.up && kind != traffic.Store {
		to = l.relay.via
	}
	l.o.Node.Traffic.Peer(kind, group, to, bytes)
}

// encodeCounted adds a message to a frame for the peer connection, and counts its bytes.
func (l *Link) encodeCounted(e *raftEncoder, m *message.RaftMessage) {
	before := e.len()
	e.message(m.Group, m.Msg)
	kind := traffic.Control
	switch t := m.Msg.GetType(); {
	case t == raftpb.MsgApp && len(m.Msg.Entries) > 0:
		kind = traffic.Replication
	case t == raftpb.MsgSnap:
		kind = traffic.Copy
	}
	l.countCrossing(kind, m.Group, e.len()-before)
}

// sendChunk sends a part of a segment copy, and counts its bytes.
func (l *Link) sendChunk(m *message.SegmentChunk) {
	frame := encodeChunk(m)
	l.countCrossing(traffic.Copy, m.Group, int(sizeOf(frame)))
	l.sendAs(bulk, frame)
}

// countControl counts a frame, unless its contents were counted by group when they were encoded.
func (l *Link) countControl(frame [][]byte, bytes int64) {
	if l.o.Node.Traffic == nil {
		return
	}
	if kind := frame[0][1]; kind != kindRaft && kind != kindSegmentChunk {
		l.countCrossing(traffic.Control, wal.MetaGroup, int(bytes))
	}
}
