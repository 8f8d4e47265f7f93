package segmentio

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/ask"
	"chronik/actors/message"
	"chronik/actors/node/background"
	"chronik/wal/segment"
)

const (
	// maxCopy is how many bytes are read for a peer at once.
	maxCopy = 8 << 20
	// A piece of scattered batches takes up to idleReads disk requests, or busyReads if small pieces keep commits fast.
	idleReads, busyReads = 128, 32
	// saturatedPiece is the size of a piece on a saturated disk. Each waits for a round of the segment writer, which may
	// then take seconds, so small pieces would stay far below their rate.
	saturatedPiece = 2 << 20
	// longestRest is how long a peer is told to pause at most, since it does not learn of a new throttle meanwhile.
	longestRest = time.Minute
	// maxPeerReads bounds the waiting requests. Only peers of earlier releases, which take no turns, reach it.
	maxPeerReads = 8192
	// unsentPoll is how often a read that lacks memory checks whether links have sent their pieces.
	unsentPoll = 5 * time.Millisecond
)

// CopyServer is the actor that answers peers' requests for segments. It has its own readers, so that consumers never
// wait behind peers, and starts a read only when there is memory for the piece.
type CopyServer struct {
	node     *actors.Node
	reader   *segment.SegmentReader
	box      *ask.Box
	poll     ask.Handle
	waiting  []*peerRead
	running  []*peerRead
	idle     []*actor.PID // readers; they are spawned when needed
	cursors  cursors
	throttle background.Throttle
	sent     *metrics.Counter
}

// peerRead is one request. It passes to a reader, which fills in the result and sends it back.
type peerRead struct {
	*message.ReadEntries
	room     int
	reserved int64
	reader   *actor.PID
	piece    segment.CopyRange

	copied *segment.Copied
	digest segment.Digest
	err    error
}

// sameCopy reports whether two requests belong to one copy, whose pieces are read in order.
func (r *peerRead) sameCopy(other *peerRead) bool {
	a, b := r.Request, other.Request
	return a.Group == b.Group && a.From == b.From && !a.Digest && !b.Digest && a.Repair == b.Repair
}

// NewCopyServer returns the producer of the copy server.
func NewCopyServer(node *actors.Node, r *segment.SegmentReader) func() actor.Actor {
	return func() actor.Actor {
		return &CopyServer{node: node, reader: r, box: node.NewBox(), cursors: cursors{},
			sent: node.Metrics.GetOrCreateCounter("chronik_copy_sent_bytes_total")}
	}
}

// Receive implements actor.Actor.
func (s *CopyServer) Receive(ctx actor.Context) {
	if !s.box.Receive(ctx) {
		switch m := ctx.Message().(type) {
		case *message.ReadEntries:
			s.enqueue(ctx, m)
		case *peerRead:
			s.finish(ctx, m)
		}
	}
	s.dispatch(ctx)
}

func (s *CopyServer) enqueue(ctx actor.Context, m *message.ReadEntries) {
	room := cmp.Or(m.Request.Room, 2*m.Request.MaxBytes) // the last batch of a piece may reach beyond MaxBytes
	r := &peerRead{ReadEntries: m, room: min(max(room, 1), maxCopy, int(s.node.Budget.Copies()))}
	if m.Request.After == 0 { // the peer has given up its earlier requests
		s.waiting = slices.DeleteFunc(s.waiting, r.sameCopy)
	}
	if len(s.waiting) >= maxPeerReads {
		r.reply(ctx, &message.SegmentChunk{Why: "too many segment requests are waiting"})
		return
	}
	s.waiting = append(s.waiting, r)
}

func (r *peerRead) reply(ctx actor.Context, out *message.SegmentChunk) {
	out.Group, out.Token = r.Request.Group, r.Request.Token
	ctx.Send(r.To, out)
}

// dispatch starts reads in the order of their requests. A piece that exceeds the budget waits until it is the only one.
func (s *CopyServer) dispatch(ctx actor.Context) {
	for len(s.running) < 2*Readers(s.node) {
		i := slices.IndexFunc(s.waiting, func(r *peerRead) bool { return !slices.ContainsFunc(s.running, r.sameCopy) })
		if i < 0 {
			return
		}
		r := s.waiting[i]
		if used := s.node.Usage.CopiesUnsent.Used(); used > 0 && used+int64(r.room) > s.node.Budget.Copies() {
			if !s.poll.Pending() {
				s.poll = s.box.After(unsentPoll, func() {})
			}
			return
		}
		s.waiting = slices.Delete(s.waiting, i, i+1)
		s.start(ctx, r)
	}
}

func (s *CopyServer) start(ctx actor.Context, r *peerRead) {
	piece, ok := s.cursors.resolve(r.Request)
	if !ok {
		r.reply(ctx, &message.SegmentChunk{Why: "no piece follows the previous one"})
		return
	}
	piece.Room, piece.MaxReads = r.room, idleReads
	now := s.node.Env.Clock.Monotonic()
	piece.Prefetch = !s.node.Background.Contended(now)
	switch {
	case piece.Prefetch || r.Unpaced:
	case s.node.Background.Saturated(now):
		piece.MaxBytes = min(piece.MaxBytes, saturatedPiece)
	default: // commits wait behind the piece in the device's queue
		piece.MaxBytes, piece.MaxReads = min(piece.MaxBytes, background.MaxPiece), busyReads
	}
	if len(s.idle) == 0 {
		produce := func() actor.Actor { return &peerReader{s.reader} }
		s.idle = append(s.idle, ctx.Spawn(s.node.Runtime.Props(actors.KindCopyReader, produce)))
	}
	r.piece, r.reader = piece, s.idle[0]
	s.idle = s.idle[1:]
	s.running = append(s.running, r)
	s.node.Usage.CopiesUnsent.Update(&r.reserved, int64(r.room))
	ctx.Send(r.reader, r)
}

func (s *CopyServer) finish(ctx actor.Context, r *peerRead) {
	s.running = slices.DeleteFunc(s.running, func(other *peerRead) bool { return other == r })
	s.idle = append(s.idle, r.reader)
	defer s.node.Usage.CopiesUnsent.Update(&r.reserved, 0) // the link counts the piece from now on
	q := r.Request
	report(ctx, s.node, q.Group, r.err)
	var large *segment.RoomError
	switch {
	case q.Digest:
		r.reply(ctx, &message.SegmentChunk{Digest: &r.digest})
	case errors.As(r.err, &large) && q.Room > 0 && large.Needs > q.Room:
		r.reply(ctx, &message.SegmentChunk{Why: large.Error(), Needs: large.Needs})
	case large != nil:
		r.room = large.Needs
		s.waiting = slices.Insert(s.waiting, 0, r)
	case r.err != nil:
		s.node.Env.Log.Warn("cannot read segments requested by peer",
			"raft_group", uint64(q.Group), "index", uint64(q.Index), "error", r.err)
		r.reply(ctx, &message.SegmentChunk{Why: r.err.Error()})
	case r.copied.Holes != nil && !q.Holes:
		r.reply(ctx, &message.SegmentChunk{Why: "the segments are compacted, which the requesting node's version does not support"})
	default:
		s.cursors.advance(q, r.piece, r.copied)
		r.reply(ctx, &message.SegmentChunk{Copied: *r.copied, Rest: s.pace(r)})
	}
}

// pace charges a piece, and returns the pause that the peer has to keep.
func (s *CopyServer) pace(r *peerRead) time.Duration {
	bytes := size(r.copied.Entries)
	s.sent.Add(bytes)
	switch {
	case r.Throttled:
		return min(s.throttle.Charge(s.node.Env.Clock.Monotonic(), bytes, s.node.Config().LeaderThrottle), longestRest)
	case r.Unpaced:
		return message.NoRest
	}
	return s.node.PaceIO(background.CopyOut, bytes, r.copied.Reads)
}

// peerReader is a child of the copy server that waits for the disk.
type peerReader struct{ segments *segment.SegmentReader }

// Receive implements actor.Actor.
func (p *peerReader) Receive(ctx actor.Context) {
	r, ok := ctx.Message().(*peerRead)
	if !ok {
		return
	}
	if q := r.Request; q.Digest {
		r.digest, r.err = p.segments.Digest(q.Group, q.Base)
	} else {
		r.copied, r.err = p.segments.Entries(r.piece)
	}
	if r.err != nil {
		r.digest = segment.Digest{}
	}
	ctx.Send(ctx.Parent(), r)
}
