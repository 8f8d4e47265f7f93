package peerlink

import (
	"sync/atomic"

	"go.etcd.io/raft/v3/raftpb"
)

// socketWindow limits the unwritten bytes queued on a socket. Further frames wait in the outbox, where frames of higher
// priority can overtake them.
const socketWindow = 4 << 20

// priority orders the frames of a congested link.
type priority int

const (
	urgent priority = iota // never waits in the outbox
	ordinary
	bulk // segment chunks
)

// isUrgent reports whether a Raft message keeps or elects a leader. A heartbeat with an index quiesces its group, and
// must stay the last message.
func isUrgent(m *raftpb.Message) bool {
	switch m.GetType() {
	case raftpb.MsgHeartbeat, raftpb.MsgHeartbeatResp:
		return m.GetIndex() == 0
	case raftpb.MsgPreVote, raftpb.MsgPreVoteResp, raftpb.MsgVote, raftpb.MsgVoteResp:
		return true
	}
	return false
}

// outbox holds the frames of one connection that do not fit into its window.
type outbox struct {
	ordinary, bulk [][][]byte
	waiting        int64 // bytes in both queues
	sinceBulk      int64 // ordinary bytes taken since the last bulk frame
	bulkBytes      int64
	charged        int64 // to Usage.CopiesUnsent

	// The socket's writer uses these, too.
	flight  atomic.Int64 // bytes handed over, but not written yet
	carried atomic.Int64 // likewise, of relayed packets
	blocked atomic.Bool  // the link wants to know when flight decreases
}

// writable tells a link that its window has room again.
type writable struct{}

func sizeOf(parts [][]byte) (n int64) {
	for _, p := range parts {
		n += int64(len(p))
	}
	return n
}

// unsent returns the bytes that wait here or in the socket.
func (o *outbox) unsent() int64 { return o.waiting + o.flight.Load() }

// congested reports whether a new frame has to wait.
func (o *outbox) congested(window int64) bool { return o.waiting > 0 || o.flight.Load() >= window }

func (o *outbox) add(p priority, frame [][]byte) {
	o.waiting += sizeOf(frame)
	if p == bulk {
		o.bulk = append(o.bulk, frame)
		o.bulkBytes += sizeOf(frame)
	} else {
		o.ordinary = append(o.ordinary, frame)
	}
}

// take returns the next frame if the window has room, or else nil. Bulk frames get a turn after each maxBatch of others, so
// that a segment copy completes even on a busy link.
func (o *outbox) take(window int64) [][]byte {
	o.blocked.Store(o.waiting > 0) // before flight is read, or a wake-up could be lost
	if o.waiting == 0 || o.flight.Load() >= window {
		return nil
	}
	queue := &o.ordinary
	if len(o.ordinary) == 0 || (len(o.bulk) > 0 && o.sinceBulk >= maxBatch) {
		queue, o.sinceBulk = &o.bulk, 0
		o.bulkBytes -= sizeOf(o.bulk[0])
	} else {
		o.sinceBulk += sizeOf(o.ordinary[0])
	}
	frame := (*queue)[0]
	(*queue)[0] = nil
	*queue = (*queue)[1:]
	o.waiting -= sizeOf(frame)
	return frame
}

func (l *Link) window() int64 {
	switch {
	case l.relay.up:
		return relayWindow
	case len(l.late.out) > 0: // an injected delay simulates network latency, not a full socket
		return maxQueued
	}
	return socketWindow
}

func (l *Link) send(frame [][]byte) { l.sendAs(ordinary, frame) }

// sendAs sends a frame to the peer, directly or through the relay. Without either, it is dropped.
func (l *Link) sendAs(p priority, frame [][]byte) {
	switch {
	case !l.connected():
	case p == urgent || !l.outbox.congested(l.window()):
		l.transmit(frame)
	default:
		l.outbox.add(p, frame)
		l.o.Mesh.waiting.Add(sizeOf(frame))
		l.drain()
	}
}

// newEncoder returns an encoder preallocated for the queued messages. A congested link may drop entries and gets no
// preallocation, since the limits count a frame's length, not its capacity.
func (l *Link) newEncoder() *raftEncoder {
	if l.outbox.congested(l.window()) {
		return newRaftEncoder()
	}
	return newRaftEncoder(l.out...)
}

// full reports whether the link must drop entries, given the bytes of an unfinished frame. Beyond the node's
// total, each outbox still accepts socketWindow bytes, so that stuck links cannot stop the others.
func (l *Link) full(unfinished int) bool {
	o, total := l.outbox, l.o.Node.Budget.PeerQueues()
	return o.unsent()+int64(unfinished) > total/2 ||
		(len(o.ordinary) > 0 && o.waiting >= socketWindow && l.o.Mesh.waiting.Load() >= total)
}

func (l *Link) drain() { l.drainTo(l.window()) }

func (l *Link) drainTo(window int64) {
	for frame := l.outbox.take(window); frame != nil; frame = l.outbox.take(window) {
		l.o.Mesh.waiting.Add(-sizeOf(frame))
		l.transmit(frame)
	}
	l.o.Node.Usage.CopiesUnsent.Update(&l.outbox.charged, l.outbox.bulkBytes)
}

// discard drops what waits to be sent.
func (l *Link) discard() {
	l.o.Node.Usage.CopiesUnsent.Update(&l.outbox.charged, 0)
	l.o.Mesh.waiting.Add(-l.outbox.waiting)
	l.out, l.outbox = nil, &outbox{}
	l.store.reset()
}

func (l *Link) transmit(frame [][]byte) {
	o, n := l.outbox, sizeOf(frame)
	o.flight.Add(n)
	l.countControl(frame, n)
	l.sent = l.now()
	if l.relay.up {
		l.sendRelayed(opData, frame)
		return
	}
	l.write(frame, func() {
		o.flight.Add(-n)
		if o.blocked.CompareAndSwap(true, false) {
			l.post(l.self, &writable{})
		}
	})
}

// greet sends a frame of the handshake.
func (l *Link) greet(frame []byte) { l.write([][]byte{frame}, func() {}) }

func (l *Link) write(frame [][]byte, done func()) {
	if l.o.Shape == nil || !l.shapeOut(frame, done) {
		l.conn.Socket.Send(frame, done)
	}
}
