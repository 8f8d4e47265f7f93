package replica

import (
	"fmt"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/raftnode"
	"chronik/wal"
	"chronik/wal/segment"
)

// flushing is the move of committed entries from memory and WAL into segments. One is under way at a time.
type flushing struct {
	token   uint64
	to      wal.Position
	state   *state    // as of to
	upTo    wal.Index // the WAL asks to move everything up to here
	waiting amount    // applied and not in segments
	moving  amount    // the part of it that the flush under way moves
	counted backlog   // what it has added to the node's
	trim    bool      // the flush under way only moves the log start
	busy    bool      // one is under way
	noRoom  bool      // the last one failed, and the next waits for a tick
	// producers is how many it has added to the node's usage; here it takes no room.
	producers int32
}

// backlog is a replica's part of actors.Backlog.
type backlog struct{ bytes, gathering int64 }

// amount is how much there is to flush.
type amount struct {
	bytes  int64 // of batches
	urgent int   // number of entries that are moved without delay
}

// add counts an entry.
func (a *amount) add(e *wal.Entry) {
	if soon(e) {
		a.urgent++
	} else {
		a.bytes += int64(len(e.Data))
	}
}

// maxFlush is the size from which a flush takes no further entries, in bytes, so that the segment writer
// serves all groups.
const maxFlush = 32 << 20

// maybeFlush starts a flush if enough is committed, here or on the whole node, if a command waits, or if the
// WAL asks for it.
func (r *Replica) maybeFlush(ctx actor.Context) {
	if r.flush.busy || r.flush.noRoom || r.copy != nil || r.closing || r.pos.Index <= r.log.flushedTo.Index {
		return
	}
	if r.flush.waiting.bytes > r.enoughToFlush() || r.flush.waiting.urgent > 0 || r.flush.upTo > r.log.flushedTo.Index {
		r.startFlush(ctx)
	}
}

const (
	// flushBudget is how much committed data all replicas of a node keep in memory before they flush it,
	// keepBudget how much they keep after that. Each replica gets at least minFlush of the one, and minShare of the
	// other.
	flushBudget = 128 << 20
	minFlush    = 16 << 10
	keepBudget  = 256 << 20
	minShare    = 256 << 10
	// keepServed is how much recently written data a replica keeps at most while another one copies its
	// segments.
	keepServed = 16 << 20
)

// enoughToFlush returns from how many bytes on this replica flushes: a sixteenth of what is left of the node's
// budget. So an idle replica takes only what it holds. And each flush that begins makes the others wait
// longer, so that equally busy replicas take turns, and move up to twice as much at a time as with equal shares.
// Switches divide their buffers like this (Choudhury and Hahne, "Dynamic queue length thresholds", 1998).
//
// A flush of small batches costs some fifteen requests to the disk whatever its size, so the budget is for many busy
// replicas: one flushes 8 MiB at a time, and 100 flush 2 MiB each. Thousands flush to the journal. In a small
// container, the budget leaves a third of the backlog's limit to the flushes under way. A replica with very many
// producers waits for more, up to half of the budget.
func (r *Replica) enoughToFlush() int64 {
	node := &r.o.Node.Backlog
	if node.Neglected() {
		return 0
	}
	budget := int64(flushBudget)
	if node.Limit > 0 {
		budget = min(budget, node.Limit/3*2)
	}
	left := budget - node.Gathering.Load()
	return max(min(r.o.FlushBytes, max(minFlush, left/16)), min(r.worthACheckpoint(), left))
}

// countBacklog brings this replica's part of the node's backlog up to date.
func (r *Replica) countBacklog() {
	now := backlog{r.flush.waiting.bytes, r.flush.waiting.bytes}
	switch {
	case r.closing:
		now = backlog{}
	case r.flush.busy:
		now.gathering = max(0, now.bytes-r.flush.moving.bytes)
	}
	if was := r.flush.counted; now != was {
		r.o.Node.Backlog.Bytes.Add(now.bytes - was.bytes)
		r.o.Node.Backlog.Gathering.Add(now.gathering - was.gathering)
		r.flush.counted = now
	}
}

// soon reports whether an entry is moved without delay. Commands take effect in segments, and a new member
// needs a snapshot that knows it.
func soon(e *wal.Entry) bool { return isCommand(e) && skipsTo(e) == 0 || e.Type != wal.EntryNormal }

// recount counts again after segments have changed other than by a flush.
func (r *Replica) recount() {
	r.flush.waiting = amount{}
	for i := r.log.flushedTo.Index + 1; i <= r.pos.Index; i++ {
		if e, ok := r.g.Node().Entry(i); ok {
			r.flush.waiting.add(&e)
		}
	}
}

func (r *Replica) startFlush(ctx actor.Context) {
	s := r.log.flushed.clone()
	a := segment.SegmentAppend{Group: r.o.Group, Name: r.o.Name, NextOffset: int64(s.NextOffset)}
	bytes := 0
	r.flush.moving = amount{}
	for i := r.log.flushedTo.Index + 1; i <= r.pos.Index && int64(bytes) < max(maxFlush, 2*r.worthACheckpoint()); i++ {
		e, ok := r.g.Node().Entry(i)
		if !ok {
			panic(fmt.Sprintf("BUG: %s: entry %d is neither in segments nor in memory", r.o.Name, i))
		}
		applyTo(s, &e)
		bytes += r.log.row(i).size
		r.flush.moving.add(&e)
		a.Entries = append(a.Entries, r.log.segmentEntry(&e))
	}
	if n := len(s.Producers); n >= cachedProducers && (len(a.Entries) > n/8 || r.flush.moving.urgent > 0) {
		s.Producers.shareWith(r.log.end.Producers) // many of them may have changed
	}
	last := a.Entries[len(a.Entries)-1]
	a.Aborted = r.stable.between(r.log.flushed.NextOffset, s.NextOffset)
	r.toSegments(ctx, a, wal.Position{Index: last.Index, Term: last.Term}, s)
}

// toSegments sends an append to the segment writer. to and s are the group's position and state after it. s
// must not change until the response.
func (r *Replica) toSegments(ctx actor.Context, a segment.SegmentAppend, to wal.Position, s *state) {
	r.flush.busy, r.flush.to, r.flush.state, r.flush.trim = true, to, s, len(a.Entries) == 0 || a.Skip
	r.flush.token++
	a.LogStart = r.capture.keep(r.keepFrom(s), r.log.segments)
	ctx.Send(r.o.Node.SegmentWriter, &message.WriteSegment{Owner: ctx.Self(), Incarnation: r.o.Incarnation, Token: r.flush.token, Append: a,
		Checkpoint: encoderOf(newCheckpoint(s, to, r.confAt(to.Index)))})
}

// trimSegments deletes segments below the log start offset when there was no room to flush anything. On a
// full disk, deleting makes room, so it must not wait for something that needs room. The new log start offset
// is committed, and it does no harm that its entry is applied again after a restart.
func (r *Replica) trimSegments(ctx actor.Context) {
	r.capture.unpin(kerror.KafkaStorageError)
	if r.skipDeleted(ctx) {
		return
	}
	s := r.log.flushed.clone()
	s.applyCommand(command{Kind: cmdAdvanceLogStart, Offset: r.log.start})
	if !r.trimTier(s) && s.LogStart == r.log.flushed.LogStart || len(r.log.segments) == 0 {
		return
	}
	r.writeManifest(ctx, s)
}

func isRoll(e *wal.Entry) bool { return isCommand(e) && decodeCommand(e).Kind == cmdRoll }

func (l *partitionLog) segmentEntry(e *wal.Entry) segment.SegmentEntry {
	row := l.row(e.Index)
	return segment.SegmentEntry{Entry: *e, BaseOffset: int64(row.base), LastOffset: int64(row.last),
		MaxTimestamp: int64(row.max), Roll: isRoll(e), SkipTo: int64(skipsTo(e))}
}

// skipDeleted drops all segments if the log start has passed them, without writing the deleted batches that wait in
// memory. The new segment begins after a roll or with a batch, so that it ends where those of other replicas do.
func (r *Replica) skipDeleted(ctx actor.Context) bool {
	first, next, base, sealed := wal.Index(0), r.log.flushed.NextOffset, int64(0), false
	if n := len(r.log.segments); n > 0 {
		base, sealed = r.log.segments[n-1].Base, r.log.segments[n-1].Sealed
	}
	filled := r.log.flushed.OpenBytes > 0
	a := segment.SegmentAppend{Group: r.o.Group, Name: r.o.Name, Skip: true}
	for i := r.log.flushedTo.Index + 1; i <= r.pos.Index && next <= r.log.start; i++ {
		e, _ := r.g.Node().Entry(i)
		if int64(next) > base && (sealed || filled && isBatch(&e)) {
			first, a.NextOffset = i, int64(next)
		}
		sealed, filled = filled && isRoll(&e), isBatch(&e) || filled && !isRoll(&e)
		next = r.log.nextAfter(i)
	}
	if first == 0 {
		return false
	}
	s := r.log.flushed.clone()
	r.flush.moving = amount{}
	var e wal.Entry
	for i := r.log.flushedTo.Index + 1; i <= first; i++ {
		e, _ = r.g.Node().Entry(i)
		applyTo(s, &e)
		r.flush.moving.add(&e)
	}
	s.applyCommand(command{Kind: cmdAdvanceLogStart, Offset: r.log.start})
	a.Entries = []segment.SegmentEntry{r.log.segmentEntry(&e)}
	a.Aborted = r.stable.between(kafka.Offset(a.NextOffset), s.NextOffset)
	r.toSegments(ctx, a, wal.Position{Index: e.Index, Term: e.Term}, s)
	return true
}

// writeManifest writes the manifest with a state, without moving entries to segments.
func (r *Replica) writeManifest(ctx actor.Context, s *state) {
	r.flush.moving = amount{}
	r.toSegments(ctx, segment.SegmentAppend{Group: r.o.Group, Name: r.o.Name, NextOffset: int64(s.NextOffset)}, r.log.flushedTo, s)
}

// flushed records that the flush under way is in segments.
func (r *Replica) flushed(m *message.SegmentWritten) {
	r.log.flushed, r.log.flushedTo = r.flush.state, r.flush.to
	r.log.inSegments(&m.Result)
	r.flush.state = nil
	r.flush.waiting.bytes -= r.flush.moving.bytes
	r.flush.waiting.urgent -= r.flush.moving.urgent
}

// segmentWritten handles the response to a flush, and removes what was flushed from the WAL and from memory.
func (r *Replica) segmentWritten(ctx actor.Context, m *message.SegmentWritten) {
	if m.Incarnation != r.o.Incarnation || m.Token != r.flush.token || !r.flush.busy {
		return
	}
	r.flush.busy = false
	if r.copy != nil {
		r.copied(ctx, m)
		return
	}
	if r.flush.noRoom = m.Err != nil; r.flush.noRoom {
		if !r.flush.trim {
			r.trimSegments(ctx)
		}
		return
	}
	r.flushed(m)
	r.forgetConfs()
	release := r.log.flushedTo
	ctx.Send(r.o.Node.WAL, &message.WriteLog{Write: wal.Write{Group: r.o.Group, Release: &release}})
	r.compact()
	r.maybeFlush(ctx)
}

// compact removes from memory what segments have, except the newest part and the abort markers in it. Markers
// that no segment has yet belong to batches that stay in memory.
func (r *Replica) compact() {
	keep, upTo := int64(0), r.log.flushedTo.Index
	limit := int64(0)
	if r.othersMayLack() {
		all := min(keepBudget, r.o.Node.Budget.Kept())
		limit = min(r.o.KeepBytes, max(minShare, all/max(1, r.o.Node.Replicas.Load())))
	}
	lately := upTo
	// A replica that copies segments continues with what was written meanwhile.
	if !r.cleaning.served.IsZero() && r.now.Sub(r.cleaning.served) < time.Second {
		lately = r.g.Lately()
	}
	for upTo >= r.log.first && (keep < limit || upTo > lately && keep < keepServed) {
		keep += int64(r.log.row(upTo).size) + 64
		upTo--
	}
	if upTo >= r.log.first {
		r.g.Node().Compact(upTo)
		r.log.compact(upTo)
		r.stable.forget(r.log.memoryStart())
	}
}

// othersMayLack reports whether another replica may be behind. In a quiesced group, all that can be reached have
// the whole log.
func (r *Replica) othersMayLack() bool {
	return slices.ContainsFunc(r.g.Node().Peers(), func(p raftnode.Peer) bool {
		return p.ID != r.self() && (!r.g.Quiesced() || r.o.Node.Link(p.ID) == nil)
	})
}

func (r *Replica) release(ctx actor.Context, m *message.ReleaseLog) {
	r.flush.upTo = max(r.flush.upTo, m.UpTo)
	r.maybeFlush(ctx)
}
