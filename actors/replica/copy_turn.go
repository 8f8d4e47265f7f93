package replica

import (
	"cmp"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/wal/segment"
)

// guessedEntryBytes stands in for the size of an entry if the leader does not tell the size of its log.
const guessedEntryBytes = 16 << 10

// turnState is a copy's standing with the node's copy queue (package copyqueue).
type turnState uint8

const (
	noTurn turnState = iota
	awaitsTurn
	hasTurn
	yieldsTurn // it requests no more pieces
)

type turn struct {
	state turnState
	token uint64
	room  int // the memory for one piece
}

// logSize tells a follower how much it has to copy.
type logSize struct {
	Bytes int64 `json:"Bytes"`
	Base  int64 `json:"Base"` // the first offset in segments
}

func sizeOfSegments(all []segment.SegmentInfo) *logSize {
	size := &logSize{}
	if len(all) > 0 {
		size.Base = all[0].Base
	}
	for i := range all {
		size.Bytes += all[i].Bytes
	}
	return size
}

// between estimates the bytes from an offset to the end of the segments.
func (s *logSize) between(from, end int64) int64 {
	share := float64(end-from) / float64(max(end-s.Base, 1))
	return int64(float64(s.Bytes) * min(max(share, 0), 1))
}

// bytesFrom estimates the bytes of segments from an offset on. A compacted segment counts in full, since most of its
// records may be at its end.
func bytesFrom(all []segment.SegmentInfo, offset int64) (bytes int64) {
	for i := range all {
		switch s := &all[i]; {
		case s.NextOffset <= offset:
		case s.Compacted:
			bytes += s.Bytes
		default:
			size := logSize{Bytes: s.Bytes, Base: s.Base}
			bytes += size.between(offset, s.NextOffset)
		}
	}
	return bytes
}

// holdsSegments reports whether there is a copy whose writes take the place of flushes. Until its first turn, which may
// be hours away, the replica flushes as usual.
func (c *copying) holdsSegments() bool { return c != nil && c.admitted }

func (c *copying) progress() message.CopyProgress {
	p := message.CopyProgress{Group: c.o.Group, Done: c.copied, Guessed: c.last.Size == nil}
	switch {
	case c.ended:
	case p.Guessed:
		p.Left = max(int64(c.pos.Index)-int64(c.next)+1, 1) * guessedEntryBytes
	default:
		p.Left = max(c.last.Size.between(c.offset, int64(c.last.State.NextOffset)), 1)
	}
	return p
}

// awaitTurn ends the copy's turn, if it has one, and asks for the next. No request may be under way.
func (r *Replica) awaitTurn(ctx actor.Context) {
	c, node := r.copy, r.o.Node
	c.excess = 0
	if !node.View.Image().AtLeast(cluster.Level7) {
		c.excess = cmp.Or(c.window.largest, int(min(int64(r.cfg.MaxMessageBytes), node.Budget.Copies()/4)))
	}
	c.aheadLimit = node.Budget.Copies() / 8 * 7
	if r.copyThrottled() { // it may keep its pieces for long
		c.aheadLimit = node.Budget.Copies() / 2
	}
	r.o.Tokens++
	c.turn = turn{state: awaitsTurn, token: r.o.Tokens}
	ctx.Send(node.CopyQueue, &message.CopyWaits{Owner: ctx.Self(), Token: c.turn.token, Source: c.from.Registration(),
		CopyProgress: c.progress(), MinRoom: max(c.minRoom, c.excess+copyBytes),
		TimedOut: c.timeouts > 0, Throttled: r.copyThrottled(), Compacted: r.cfg.Compact})
}

func (r *Replica) copyThrottled() bool {
	return r.throttled(r.cfg.FollowerThrottled) || r.cfg.LeaderThrottled != ""
}

// leaveQueue gives up the copy's turn, or its wait for one.
func (c *copying) leaveQueue(ctx actor.Context, paused bool, rest time.Duration) {
	c.stopAsking()
	c.turn = turn{}
	ctx.Send(c.o.Node.CopyQueue, &message.CopyStops{Group: c.o.Group, Paused: paused, Failed: c.retries, Rest: rest})
}

// fromCopyQueue handles a message of the copy queue.
func (r *Replica) fromCopyQueue(ctx actor.Context) {
	c := r.copy
	if c == nil || c.failed {
		return
	}
	switch m := ctx.Message().(type) {
	case *message.CopyTurn:
		if m.Token == c.turn.token {
			r.takeTurn(ctx, m.Room)
		}
	case *message.CopyYield:
		if m.Token == c.turn.token {
			c.turn.state = yieldsTurn
		}
	case *message.CopySilence:
		if m.Token == c.turn.token {
			r.stepCopy(ctx, c.checkTimeout(m.For))
		}
	}
}

func (r *Replica) takeTurn(ctx actor.Context, room int) {
	c := r.copy
	c.turn.state, c.turn.room = hasTurn, room
	switch {
	case c.admitted:
		r.stepCopy(ctx, copyStep{ask: true})
	case c.pos.Index <= max(r.log.pos.Index, r.log.flushedTo.Index):
		// The log has caught up meanwhile. Raft answers a snapshot of applied entries with its own position.
		r.endCopy(ctx, c.pos.Index <= r.log.pos.Index, 0)
	default:
		r.o.Node.Env.Log.Info("copying segments from the leader", "partition", r.o.Name,
			"index", uint64(r.log.flushedTo.Index), "target_index", uint64(c.pos.Index))
		c.admitted, c.noted = true, r.o.Node.Env.Clock.Monotonic()
		c.behind(&r.log)
		idle := !r.o.Node.Background.Contended(c.noted)
		if p := c.progress(); !p.Guessed && !r.copyThrottled() && (idle || p.Left <= shortCatchUp) {
			c.piece = room
		}
		if !r.flush.busy { // otherwise it begins when the flush under way has ended
			r.makeRoom(ctx)
		}
	}
}

// tickCopy lets a waiting copy go on to a newer snapshot, and checks the copy's deadlines.
func (r *Replica) tickCopy(ctx actor.Context) {
	if c := r.copy; c != nil && c.turn.state == awaitsTurn && !c.failed && r.g.SnapshotOffered() {
		c.suspend(r.now, r.log.pos.Index) // calls Prepare, unless the offer is stale
		if r.copy == c && c.paused {
			c.leaveQueue(ctx, true, 0)
		}
	}
	if r.copy != nil {
		r.stepCopy(ctx, r.copy.tick(r.now, r.log.pos.Index, r.g.Role().Leader, r.g.Leading()))
	}
}
