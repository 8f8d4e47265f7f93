package replica

import (
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
	"chronik/wal/segment"
)

// flushing is the move of committed entries from memory and WAL into segments. One is under way at a time.
type flushing struct {
	token   uint64
	to      wal.Position
	state   *state    // as of to
	upTo    wal.Index // the WAL asks to move everything up to here
	moving  amount    // the part of partitionLog.waiting that the flush under way moves
	counted *holdings // what it has added to the node's counters; nil until it has had records
	trim    bool      // the flush under way only moves the log start
	busy    bool      // one is under way
	noRoom  bool      // the last one failed, and the next waits for a tick
	failing bool      // no entries were flushed since one failed
}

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
func (f *flushing) maybeFlush(ctx actor.Context, v *view) {
	if f.busy || f.noRoom || v.copying || v.closing || v.log.pos.Index <= v.log.flushedTo.Index {
		return
	}
	if v.log.waiting.bytes > enoughToFlush(v) || v.log.waiting.urgent > 0 || f.upTo > v.log.flushedTo.Index {
		f.startFlush(ctx, v)
	}
}

// request has everything up to an entry flushed, however little it is.
func (f *flushing) request(ctx actor.Context, v *view, i wal.Index) {
	f.upTo = max(f.upTo, i)
	f.maybeFlush(ctx, v)
}

const (
	// flushBudget is how much committed data all replicas of a node gather before they flush it, unless the backlog's
	// limit calls for less or allows more.
	flushBudget = 128 << 20
	// minFlush is how much a replica may gather when that is used up. These minimums share another quarter of it.
	minFlush = 16 << 10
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
func enoughToFlush(v *view) int64 {
	node := &v.o.Node.Backlog
	if node.Neglected() {
		return 0
	}
	budget := int64(flushBudget)
	if limit := node.CurrentLimit(); limit > 0 {
		budget = min(max(budget, limit/5*2), limit/3*2)
	}
	left := budget - node.Gathering.Load()
	least := min(minFlush, max(0, left+budget/4)/16)
	return max(min(v.o.FlushBytes, max(least, left/16)), min(v.log.end.Producers.worthACheckpoint(), left))
}

// soon reports whether an entry is moved without delay. Commands take effect in segments, and a new member
// needs a snapshot that knows it.
func soon(e *wal.Entry) bool {
	if !isCommand(e) {
		return e.Type != wal.EntryNormal
	}
	return skipsTo(e) == 0 && !isFixed(e, cmdDelay) && !isFixed(e, cmdTrackRecordsEnd)
}

func (f *flushing) startFlush(ctx actor.Context, v *view) {
	s := v.log.flushed.clone()
	a := segment.SegmentAppend{Group: v.o.Group, Name: v.o.Name, NextOffset: int64(s.NextOffset)}
	a.Entries = make([]segment.SegmentEntry, 0, v.log.pos.Index-v.log.flushedTo.Index)
	bytes := 0
	f.moving = amount{}
	for i := v.log.flushedTo.Index + 1; i <= v.log.pos.Index && int64(bytes) < max(maxFlush, 2*v.log.end.Producers.worthACheckpoint()); i++ {
		e := v.log.entry(i)
		applyTo(s, &e)
		bytes += v.log.row(i).size
		f.moving.add(&e)
		a.Entries = append(a.Entries, v.log.segmentEntry(&e))
	}
	if n := len(s.Producers); n >= cachedProducers && (len(a.Entries) > n/8 || f.moving.urgent > 0) {
		s.Producers.shareWith(v.log.end.Producers) // many of them may have changed
	}
	last := a.Entries[len(a.Entries)-1]
	a.Aborted = v.log.stable.between(v.log.flushed.NextOffset, s.NextOffset)
	f.toSegments(ctx, v, a, wal.Position{Index: last.Index, Term: last.Term}, s)
}

// toSegments sends an append to the segment writer. to and s are the group's position and state after it. s
// must not change until the response.
func (f *flushing) toSegments(ctx actor.Context, v *view, a segment.SegmentAppend, to wal.Position, s *state) {
	f.to, f.state, f.trim = to, s, len(a.Entries) == 0 || a.Skip
	a.LogStart = v.pin.keep(keepFrom(v, s), v.log.segments)
	f.write(ctx, v.o, &message.WriteSegment{Append: a, Interest: f.interest(v),
		Checkpoint: encoderOf(newCheckpoint(s, to, v.log.confAt(to.Index)))})
}

// readersFor is how long after its last fetch a consumer is expected back.
const readersFor = 15 * time.Minute

func (f *flushing) interest(v *view) segment.Interest {
	switch {
	case f.failing: // the batches were offered before
	case v.lastRead >= 0 && v.o.Node.Env.Clock.Monotonic()-v.lastRead < readersFor:
		return segment.RecentReaders
	case v.leading:
		return segment.PossibleReaders
	}
	return segment.NoInterest
}

// write sends the replica's only write to segments: a flush, or a part of a copy.
func (f *flushing) write(ctx actor.Context, o *kept, m *message.WriteSegment) {
	f.busy = true
	f.token++
	m.Owner, m.Incarnation, m.Token = ctx.Self(), o.Incarnation, f.token
	ctx.Send(o.Node.SegmentWriter, m)
}

// trimSegments deletes segments below the log start offset when there was no room to flush anything. On a
// full disk, deleting makes room, so it must not wait for something that needs room. The new log start offset
// is committed, and it does no harm that its entry is applied again after a restart.
func (f *flushing) trimSegments(ctx actor.Context, v *view) {
	v.pin.end(kerror.KafkaStorageError)
	if f.skipDeleted(ctx, v) {
		return
	}
	s := v.log.flushed.clone()
	s.applyCommand(command{Kind: cmdAdvanceLogStart, Offset: v.log.start})
	if !trimTier(v, s) && s.LogStart == v.log.flushed.LogStart || len(v.log.segments) == 0 {
		return
	}
	f.writeManifest(ctx, v, s)
}

func isRoll(e *wal.Entry) bool { return isCommand(e) && decodeCommand(e).Kind == cmdRoll }

func (l *partitionLog) segmentEntry(e *wal.Entry) segment.SegmentEntry {
	row := l.row(e.Index)
	return segment.SegmentEntry{Entry: *e, BaseOffset: int64(row.base), LastOffset: int64(row.last),
		MaxTimestamp: int64(row.max), Roll: isRoll(e), SkipTo: int64(skipsTo(e))}
}

// skipDeleted drops all segments if the log start has passed them, without writing the deleted batches that wait in
// memory. The new segment begins after a roll or with a batch, so that it ends where those of other replicas do.
func (f *flushing) skipDeleted(ctx actor.Context, v *view) bool {
	first, next, base, sealed := wal.Index(0), v.log.flushed.NextOffset, int64(0), false
	if n := len(v.log.segments); n > 0 {
		base, sealed = v.log.segments[n-1].Base, v.log.segments[n-1].Sealed
	}
	filled := v.log.flushed.OpenBytes > 0
	a := segment.SegmentAppend{Group: v.o.Group, Name: v.o.Name, Skip: true}
	for i := v.log.flushedTo.Index + 1; i <= v.log.pos.Index && next <= v.log.start; i++ {
		e := v.log.entry(i)
		if int64(next) > base && (sealed || filled && isBatch(&e)) {
			first, a.NextOffset = i, int64(next)
		}
		sealed, filled = filled && isRoll(&e), isBatch(&e) || filled && !isRoll(&e)
		next = v.log.nextAfter(i)
	}
	if first == 0 {
		return false
	}
	s, e := v.log.stateAt(first), v.log.entry(first)
	f.moving = v.log.amountTo(first)
	s.applyCommand(command{Kind: cmdAdvanceLogStart, Offset: v.log.start})
	a.Entries = []segment.SegmentEntry{v.log.segmentEntry(&e)}
	a.Aborted = v.log.stable.between(kafka.Offset(a.NextOffset), s.NextOffset)
	f.toSegments(ctx, v, a, wal.Position{Index: e.Index, Term: e.Term}, s)
	return true
}

// writeManifest writes the manifest with a state, without moving entries to segments.
func (f *flushing) writeManifest(ctx actor.Context, v *view, s *state) {
	f.moving = amount{}
	f.toSegments(ctx, v, segment.SegmentAppend{Group: v.o.Group, Name: v.o.Name, NextOffset: int64(s.NextOffset)}, v.log.flushedTo, s)
}

// rewriteManifest writes the manifest again, unless something else is about to. It reports whether it did.
func (f *flushing) rewriteManifest(ctx actor.Context, v *view) bool {
	if f.busy || v.copying || v.closing || len(v.log.segments) == 0 {
		return false
	}
	f.writeManifest(ctx, v, v.log.flushed.clone())
	return true
}

// flushed records that the flush under way is in segments.
func (f *flushing) flushed(v *view, m *message.SegmentWritten) {
	v.log.flushed, v.log.flushedTo = f.state, f.to
	v.log.inSegments(&m.Result)
	f.state = nil
	v.log.waiting.bytes -= f.moving.bytes
	v.log.waiting.urgent -= f.moving.urgent
}

// segmentWritten handles the response to a flush or to a copy's write.
func (r *Replica) segmentWritten(ctx actor.Context, m *message.SegmentWritten) {
	if m.Incarnation != r.o.Incarnation || m.Token != r.flush.token || !r.flush.busy {
		return
	}
	r.flush.busy = false
	if r.copy.holdsSegments() {
		r.copied(ctx, m)
	} else if r.flush.written(ctx, r.view(), m) {
		r.compact()
		r.renewSnapshots()
		r.flush.maybeFlush(ctx, r.view())
	}
}

// written ends a flush, and removes what was flushed from the WAL. It reports whether the flush has succeeded.
func (f *flushing) written(ctx actor.Context, v *view, m *message.SegmentWritten) bool {
	if !f.trim {
		f.failing = m.Err != nil
	}
	if f.noRoom = m.Err != nil; f.noRoom {
		if !f.trim {
			f.trimSegments(ctx, v)
		}
		return false
	}
	f.flushed(v, m)
	v.log.forgetConfs()
	release := v.log.flushedTo
	ctx.Send(v.o.Node.WAL, &message.WriteLog{Write: wal.Write{Group: v.o.Group, Release: &release}})
	return true
}
