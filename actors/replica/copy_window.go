package replica

import (
	"slices"
	"time"

	"chronik/actors"
	"chronik/actors/cluster"
	"chronik/actors/message"
)

const (
	// maxPiecesAhead is how many pieces a copy requests beyond the one that it needs next.
	maxPiecesAhead = 63
	// maxQueueing is how much longer than a round trip a piece may take from its request to its write. Beyond that
	// the network, the disk or a throttle is the limit, and reading further ahead would only fill queues.
	maxQueueing = 250 * time.Millisecond
)

// piece is one request of a segment copy and, once it has arrived, the response.
type piece struct {
	token         uint64
	ahead         bool // it begins wherever the one before it ends
	reserved      int64
	sent, arrived time.Duration
	chunk         *message.SegmentChunk
}

// copyWindow is the read-ahead window of a segment copy: the pieces that are requested but not yet written, in order. It
// doubles when the copy has had to wait for a piece, and halves when pieces queue up. The copy's turn has the memory
// for the piece that is written next; those that are read ahead reserve their own.
type copyWindow struct {
	pieces    []piece
	ahead     int
	largest   int           // the largest batch so far, in bytes
	roundTrip time.Duration // the shortest so far
}

// extend adds a piece if the node's copies stay within limit, and returns the token of the one before it, or 0.
func (w *copyWindow) extend(n *actors.Node, token uint64, size, limit int64) (after uint64, ok bool) {
	p := piece{token: token, sent: n.Env.Clock.Monotonic()}
	if have := len(w.pieces); have > 0 {
		if have > w.ahead || !n.View.Image().AtLeast(cluster.Level4) || n.Usage.Copies.Used()+size > limit {
			return 0, false
		}
		n.Usage.Copies.Update(&p.reserved, size)
		p.ahead, after = true, w.pieces[have-1].token
	}
	w.pieces = append(w.pieces, p)
	return after, true
}

// store buffers a response until it can be written in order. awaited is true if the copy has nothing else to write.
func (w *copyWindow) store(n *actors.Node, m *message.SegmentChunk, awaited bool) {
	i := slices.IndexFunc(w.pieces, func(p piece) bool { return p.token == m.Token && p.chunk == nil })
	if i < 0 {
		return
	}
	p := &w.pieces[i]
	p.chunk, p.arrived = m, n.Env.Clock.Monotonic()
	for k := range m.Copied.Entries {
		w.largest = max(w.largest, len(m.Copied.Entries[k].Data))
	}
	took := p.arrived - p.sent
	if w.roundTrip == 0 || took < w.roundTrip {
		w.roundTrip = took
	}
	if awaited && took+m.Rest <= w.roundTrip+maxQueueing {
		w.ahead = min(2*w.ahead+1, maxPiecesAhead)
	}
}

// ready returns the response for the first piece, or nil.
func (w *copyWindow) ready() *message.SegmentChunk {
	if len(w.pieces) == 0 {
		return nil
	}
	return w.pieces[0].chunk
}

// take removes the first piece, which is ready. rest is what remains of the pause that the leader has asked for.
func (w *copyWindow) take(n *actors.Node) (ahead bool, rest time.Duration) {
	p, now := w.pieces[0], n.Env.Clock.Monotonic()
	w.pieces = slices.Delete(w.pieces, 0, 1)
	n.Usage.Copies.Update(&p.reserved, 0)
	if now-p.sent > w.roundTrip+maxQueueing {
		w.ahead /= 2
	}
	if p.chunk.Rest == message.NoRest {
		return p.ahead, message.NoRest
	}
	return p.ahead, max(0, p.chunk.Rest-(now-p.arrived))
}

// discard forgets all pieces. Responses that still come are ignored.
func (w *copyWindow) discard(n *actors.Node) {
	for i := range w.pieces {
		n.Usage.Copies.Update(&w.pieces[i].reserved, 0)
	}
	*w = copyWindow{largest: w.largest}
}
