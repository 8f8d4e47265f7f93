package replica

import (
	"encoding/json"
	"fmt"
	"math"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/wal"
	"chronik/wal/segment"
)

const (
	// copyBytes is how much a follower requests at a time, until the segment writer suggests a size that
	// suits its disk. Only one request is under way.
	copyBytes = 256 << 10
	// copyPatience is how long it waits for a response. After that the copy pauses, and Raft offers a
	// snapshot again.
	copyPatience = 10 * time.Second
	// pausePatience is how long a paused copy is kept for the next leader, or for the same one, which offers
	// its snapshot again when it has heard nothing for 15 seconds (raftgroup, snapshotTicks). Nothing is
	// flushed in this time.
	pausePatience = 20 * time.Second
)

// copying is a follower's progress towards a snapshot. A snapshot is only a position and a checkpoint; the
// entries up to that position are copied from the leader's segments. Our manifest does not cover them until
// all of them are there.
//
// If the leader is lost, the copy pauses and continues with the next leader. That is possible because
// segments contain only committed entries, which are the same everywhere except for what compaction has
// removed. If the next leader has removed something that matters, the copy starts again. The progress is
// stored about as often as a flush would happen, so that a copy also continues after a restart.
type copying struct {
	from   wal.ReplicaID
	pos    wal.Position
	last   *checkpoint
	raw    []byte
	next   wal.Index
	offset int64     // of the first batch to come
	gone   wal.Index // GoneTo of the leader when this copy began, see segment.CopyRange
	piece  int       // how many bytes are asked for at a time
	began  bool      // data was sent to the segment writer
	ended  bool      // the last entry was sent to it
	failed bool      // the copied data is being removed
	paused bool      // it waits for a leader to continue with
	renews bool      // it replaces damaged segments (renew.go)
	had    wal.Index // once a later entry is applied, a paused copy is not needed any more
	fresh  int64     // bytes copied since the progress was stored
	token  uint64
	since  time.Time
	done   func(bool)
	// open has the transactions that are open at offset. The rows of copied abort markers are derived from
	// it.
	open    segment.OpenTxns
	aborted []segment.AbortedTxn
	legacy  []abortedTxn // aborted transactions without rows in the segments that are kept
}

// Snapshot implements raftgroup.Machine. It returns the state at the end of this leader's segments.
func (r *Replica) Snapshot() ([]byte, wal.Position, *pb.ConfState, bool) {
	if r.log.flushedTo.Index == 0 || r.closing {
		return nil, wal.Position{}, nil, false
	}
	conf := r.confAt(r.log.flushedTo.Index)
	return newCheckpoint(r.log.flushed, r.log.flushedTo, conf).encode(), r.log.flushedTo, conf, true
}

// Prepare implements raftgroup.Machine.
func (r *Replica) Prepare(from wal.ReplicaID, data []byte, pos wal.Position, done func(bool)) {
	ctx := r.context()
	c, err := decodeCheckpoint(data)
	if k := r.copy; k != nil && k.paused && err == nil && c.Last == pos && !r.closing {
		r.resumeCopy(ctx, from, c, data, done)
		return
	}
	if k := r.copy; k != nil && k.failed && k.done == nil { // the copied data has to be removed first
		k.done = func(bool) { r.Prepare(from, data, pos, done) }
		return
	}
	if err != nil || c.Last != pos || r.copy != nil || r.closing {
		r.o.Node.Env.Log.Warn("rejected snapshot", "partition", r.o.Name, "index", uint64(pos.Index), "error", err)
		done(false)
		return
	}
	r.o.Node.Env.Log.Info("copying segments from the leader", "partition", r.o.Name, "index", uint64(r.log.flushedTo.Index), "target_index", uint64(pos.Index))
	r.copy = &copying{from: from, pos: pos, last: c, raw: data, piece: copyBytes, done: done}
	r.copy.behind(&r.log)
	if !r.flush.busy { // otherwise it begins when the flush under way has ended
		r.makeRoom(ctx)
	}
}

// makeRoom deletes what the leader has deleted before anything is copied, since a full disk has no other
// room.
func (r *Replica) makeRoom(ctx actor.Context) {
	r.log.start = max(r.log.start, min(r.copy.last.State.LogStart, r.log.flushed.NextOffset))
	if r.trimSegments(ctx); !r.flush.busy {
		r.askEntries(ctx)
	}
}

// resumeCopy continues a paused copy with the snapshot of a leader.
func (r *Replica) resumeCopy(ctx actor.Context, from wal.ReplicaID, to *checkpoint, raw []byte, done func(bool)) {
	c := r.copy
	// If the snapshot is older than the copy, this has to start again.
	if c.next > to.Last.Index || c.offset > int64(to.State.NextOffset) {
		r.giveUpCopy(ctx, "the new leader's segments end before the copied data")
		c.done = func(bool) { r.Prepare(from, raw, to.Last, done) }
		return
	}
	if from != c.from { // GoneTo differs between replicas
		c.gone = 0
	}
	r.o.Node.Env.Log.Info("segment copy resumed",
		"partition", r.o.Name, "index", uint64(c.next), "target_index", uint64(to.Last.Index))
	r.o.Node.Metrics.GetOrCreateCounter("chronik_copies_resumed_total").Inc()
	c.from, c.pos, c.last, c.raw, c.done, c.paused = from, to.Last, to, raw, done, false
	r.askEntries(ctx)
}

// copyNote is what a copy needs, beside its segments, to continue after a restart.
type copyNote struct {
	Open   map[int64]int64 `json:"Open,omitempty"`
	Legacy []abortedTxn    `json:"Legacy,omitempty"`
}

const copyNoteVersion = 1

func (c *copying) note() []byte {
	b, err := json.Marshal(copyNote{c.open.All(), c.legacy})
	if err != nil {
		panic("BUG: the note of a copy does not encode: " + err.Error())
	}
	return append([]byte{copyNoteVersion}, b...)
}

// takeUpCopy restores a copy that an earlier process has not finished. It is paused until a leader offers a
// snapshot.
func (r *Replica) takeUpCopy(s *segment.SegmentState) {
	c := &copying{began: true, paused: true, piece: copyBytes, next: s.Last.Index + 1, offset: s.NextOffset, had: r.log.last()}
	r.copy = c
	var n copyNote
	if len(s.Checkpoint) == 0 || s.Checkpoint[0] != copyNoteVersion || json.Unmarshal(s.Checkpoint[1:], &n) != nil {
		c.next = math.MaxUint64 // stored by a newer version; this makes the copy start again with the next snapshot
		return
	}
	c.legacy = n.Legacy
	for producer, first := range n.Open {
		c.open.Begin(producer, first)
	}
}

// behind makes the copy continue after what is in segments.
func (c *copying) behind(l *partitionLog) {
	c.next, c.offset, c.open, c.legacy = l.flushedTo.Index+1, int64(l.flushed.NextOffset), openOf(l.flushed), l.flushed.Aborted
}

// checkpoint is what is stored with the copied entries: the leader's checkpoint, except for the list of
// aborted transactions without rows in .txn files. That list describes the segments of one replica, so this
// replica keeps its own.
func (c *copying) checkpoint() []byte {
	s := c.last.State
	if len(s.Aborted)+len(c.legacy) == 0 {
		return c.raw
	}
	s.Aborted = dropAborted(c.legacy, s.LogStart)
	return c.last.encode()
}

func (r *Replica) askEntries(ctx actor.Context) {
	c := r.copy
	link := r.o.Node.Link(c.from)
	if link == nil {
		r.pauseCopy(ctx, "disconnected from the leader")
		return
	}
	r.nextLookup++
	c.token, c.since = r.nextLookup, r.o.Node.Env.Clock.Now()
	ctx.Send(link, &message.SegmentRequest{Group: r.o.Group, Index: c.next, UpTo: c.pos.Index, MaxBytes: c.piece, Token: c.token,
		Holes: true, GoneTo: c.gone, Offset: c.offset})
}

// chunk takes entries from the leader and hands them to the segment writer.
func (r *Replica) chunk(ctx actor.Context, m *message.SegmentChunk) {
	if r.repairs != nil {
		taken, start := r.repairs.Chunk(ctx, r.repairView(), m)
		if start {
			r.startRepair(ctx)
		}
		if taken {
			return
		}
	}
	c := r.copy
	if c == nil || m.Token != c.token || c.failed {
		return
	}
	c.token = 0
	if m.Why != "" {
		r.pauseCopy(ctx, m.Why)
		return
	}
	a := segment.SegmentAppend{Group: r.o.Group, Name: r.o.Name, NextOffset: c.offset, Hold: true}
	h := m.Copied.Holes
	if len(m.Copied.Entries) == 0 && (h == nil || h.Last.Index == 0) {
		// Retention has deleted what this replica lacks, so that everything it has is below the log start. Or
		// compaction has removed tombstones or markers that it lacks.
		forgotten := h != nil && h.GoneTo > c.gone
		if m.Copied.First <= c.next && !forgotten || m.Copied.First > c.pos.Index {
			r.abortCopy(ctx, fmt.Sprintf("the leader's entries start at %d, expected %d", m.Copied.First, c.next))
			return
		}
		if r.leavesGap(c.last.State, m.Copied.FirstOffset) {
			r.abortCopy(ctx, "the leader has deleted segments since its snapshot")
			return
		}
		c.next, c.offset = m.Copied.First, m.Copied.FirstOffset
		if forgotten {
			c.gone = h.GoneTo
		}
		a.Restart, a.NextOffset, h = true, c.offset, nil
		c.open, c.legacy = segment.OpenTxns{}, nil
	}
	for i := range m.Copied.Entries {
		e := &m.Copied.Entries[i]
		if why := c.accept(e, h != nil); why != "" {
			r.abortCopy(ctx, why)
			return
		}
	}
	a.Entries, a.Aborted, c.aborted = m.Copied.Entries, c.aborted, nil
	for i := range a.Entries {
		c.fresh += int64(len(a.Entries[i].Data))
	}
	if h != nil {
		if a.Holes = c.pass(h); a.Holes == nil {
			r.abortCopy(ctx, fmt.Sprintf("a compacted part ends at entry %d and offset %d, before entry %d and offset %d", h.Last.Index, h.NextOffset, c.next, c.offset))
			return
		}
	}
	if c.next > c.pos.Index {
		if kafkaEnd := int64(c.last.State.NextOffset); c.offset != kafkaEnd {
			r.abortCopy(ctx, fmt.Sprintf("the copied records end at offset %d, the checkpoint at %d", c.offset, kafkaEnd))
			return
		}
		c.ended = true
		a.Hold, a.Checkpoint, a.LogStart = false, c.checkpoint(), r.keepFrom(c.last.State)
	} else if len(a.Entries) > 0 && c.fresh >= r.o.FlushBytes {
		a.Checkpoint, c.fresh = c.note(), 0
	}
	c.began = true
	r.writeCopy(ctx, a, m.Rest)
}

// throttled reports whether a list of throttled replicas (KIP-73) names this one.
func (r *Replica) throttled(list string) bool {
	return list != "" && config.Throttles(list, r.o.Partition, r.o.Node.View.NodeID)
}

// accept checks that an entry is the next one, and undamaged. It returns what is wrong, or "".
func (c *copying) accept(e *segment.SegmentEntry, holes bool) string {
	if holes && e.Index > c.next {
		c.next = e.Index
	}
	if e.Index != c.next || e.Index > c.pos.Index || e.Index == c.pos.Index && e.Term != c.pos.Term {
		return fmt.Sprintf("received entry %d of term %d, expected %d", e.Index, e.Term, c.next)
	}
	c.next++
	if e.BaseOffset < 0 {
		return ""
	}
	h, ok := batch.ParseHeader(e.Data)
	if !ok || int64(h.BaseOffset) != e.BaseOffset || int64(h.LastOffset()) != e.LastOffset || e.BaseOffset < c.offset || e.BaseOffset > c.offset && !holes || batch.Checksum(e.Data) != h.CRC {
		return fmt.Sprintf("checksum mismatch in the batch of entry %d", e.Index)
	}
	c.offset = e.LastOffset + 1
	if a, aborted := c.open.Take(&h, e.Data); aborted {
		c.aborted = append(c.aborted, a)
	}
	return ""
}

// pass continues after a compacted part. It returns nil if that part ends in the wrong place.
func (c *copying) pass(h *segment.Holes) *segment.Holes {
	if h.Last.Index+1 < c.next || h.Last.Index > c.pos.Index {
		return nil
	}
	out := *h
	c.next, c.offset = h.Last.Index+1, max(c.offset, h.NextOffset)
	if c.next > c.pos.Index {
		end := int64(c.last.State.NextOffset)
		if c.offset > end {
			return nil
		}
		out.Last, c.offset = c.pos, end
	}
	out.NextOffset = c.offset
	return &out
}

// writeCopy has the segment writer store copied data. The next request follows when it has answered.
func (r *Replica) writeCopy(ctx actor.Context, a segment.SegmentAppend, rest time.Duration) {
	r.flush.busy = true
	r.flush.token++
	r.copy.since = r.o.Node.Env.Clock.Now()
	m := &message.WriteSegment{Owner: ctx.Self(), Incarnation: r.o.Incarnation, Token: r.flush.token, Append: a, Rest: rest}
	m.Throttled = r.throttled(r.cfg.FollowerThrottled)
	ctx.Send(r.o.Node.SegmentWriter, m)
}

// copied handles the segment writer's response.
func (r *Replica) copied(ctx actor.Context, m *message.SegmentWritten) {
	c := r.copy
	switch {
	case !c.began: // the response is to a flush from before the copy, or to makeRoom
		if m.Err == nil {
			r.flushed(m)
			c.behind(&r.log)
		}
		if r.flush.trim {
			r.askEntries(ctx)
		} else {
			r.makeRoom(ctx)
		}
	case c.failed:
		r.log.inSegments(&m.Result)
		r.endCopy(false)
		r.maybeFlush(ctx)
	case m.Err != nil:
		r.abortCopy(ctx, m.Err.Error())
	case !c.ended:
		if m.Piece > 0 {
			c.piece = m.Piece
		}
		r.askEntries(ctx)
	default:
		// The next leader may have replaced a part of the log that is below the end of the copy.
		r.g.Finish()
		r.log.flushed, r.log.flushedTo = c.last.State, c.pos
		r.log.inSegments(&m.Result)
		r.recount()
		r.o.Node.Env.Log.Info("segments copied", "partition", r.o.Name, "index", uint64(c.pos.Index), "offset", int64(c.last.State.NextOffset))
		r.endCopy(true)
	}
}

// abortCopy ends a copy that has failed, after the copied data was removed.
func (r *Replica) abortCopy(ctx actor.Context, why string) {
	c := r.copy
	r.o.Node.Env.Log.Warn("segment copy failed; will retry", "partition", r.o.Name, "error", why)
	c.token = 0
	if !c.began {
		r.endCopy(false)
		r.maybeFlush(ctx)
		return
	}
	r.giveUpCopy(ctx, why)
}

// giveUpCopy has the copied data removed.
func (r *Replica) giveUpCopy(ctx actor.Context, why string) {
	c := r.copy
	if c.paused {
		r.o.Node.Env.Log.Info("discarding partial segment copy", "partition", r.o.Name, "error", why)
	}
	c.failed, c.paused = true, false
	r.writeCopy(ctx, segment.SegmentAppend{Group: r.o.Group, Name: r.o.Name, Revert: true}, 0)
}

// pauseCopy keeps the copied data for the next leader. Raft continues as if no snapshot had been offered.
func (r *Replica) pauseCopy(ctx actor.Context, why string) {
	c := r.copy
	if !c.began {
		r.abortCopy(ctx, why)
		return
	}
	r.o.Node.Env.Log.Warn("segment copy paused", "partition", r.o.Name, "index", uint64(c.next), "error", why)
	c.token, c.paused, c.since, c.had = 0, true, r.now, r.pos.Index
	done := c.done
	c.done = nil
	done(false)
}

func (r *Replica) endCopy(ok bool) {
	done := r.copy.done
	r.copy = nil
	if done != nil { // it had not paused
		done(ok)
	}
}

// leaderLost pauses a copy as soon as the link to its leader is down.
func (r *Replica) leaderLost(ctx actor.Context) {
	m, ok := ctx.Message().(*message.PeerChanged)
	if c := r.copy; ok && c != nil && !m.Up && m.Replica == c.from.Registration() && c.token != 0 {
		r.pauseCopy(ctx, "disconnected from the leader")
	}
}

// tickCopy pauses a copy whose leader is silent, and gives up one that no leader continues, since it may not
// be needed any more.
func (r *Replica) tickCopy(ctx actor.Context) {
	switch c := r.copy; {
	case c == nil:
	case c.paused && (r.pos.Index > c.had || r.g.Leading()):
		r.giveUpCopy(ctx, "the log has caught up without it")
	case c.token != 0 && r.g.Role().Leader != 0 && r.g.Role().Leader != c.from:
		r.pauseCopy(ctx, "the partition leader changed")
	case c.paused && r.now.Sub(c.since) > pausePatience:
		r.giveUpCopy(ctx, "no leader resumed the copy")
	case c.token != 0 && r.now.Sub(c.since) > copyPatience:
		r.pauseCopy(ctx, "the leader is not responding")
	}
}

// segmentRequest has the segment reader answer a follower.
func (r *Replica) segmentRequest(ctx actor.Context, m *message.SegmentRequest) {
	link := r.o.Node.Link(m.From)
	if link == nil {
		return
	}
	if m.Digest {
		ctx.Send(r.o.Node.SegmentReader, &message.ReadEntries{Request: m, To: link})
		return
	}
	if m.Repair {
		r.giveForRepair(ctx, m, link)
		return
	}
	why := r.repairs.Withheld(r.log.segments)
	if !r.g.Leading() {
		why = "this node is not the partition leader"
	}
	if why != "" {
		ctx.Send(link, &message.SegmentChunk{Group: m.Group, Token: m.Token, Why: why})
		return
	}
	// The follower has more in segments than this leader. It can continue with a snapshot that reaches as
	// far.
	if m.UpTo > r.log.flushedTo.Index {
		r.flush.upTo = max(r.flush.upTo, min(m.UpTo, r.pos.Index))
		r.maybeFlush(ctx)
	}
	r.g.SnapshotMoves(m.From)
	r.cleaning.served = r.now
	ctx.Send(r.o.Node.SegmentReader, &message.ReadEntries{Request: m, To: link, Throttled: r.throttled(r.cfg.LeaderThrottled)})
}

// Restore implements raftgroup.Machine. The log begins after the copied segments.
func (r *Replica) Restore(data []byte, pos wal.Position, conf *pb.ConfState) {
	if _, err := decodeCheckpoint(data); err != nil || r.log.flushedTo != pos {
		panic(fmt.Sprintf("BUG: %s: a snapshot at %d was taken over without its segments (%v)", r.o.Name, pos.Index, err))
	}
	ctx := r.context()
	r.failAll(ctx)
	r.log.first, r.log.rows = pos.Index+1, nil
	s := r.log.flushed // the snapshot's state, except for State.Aborted
	r.log.end, r.stable = s.clone(), stableOf(s)
	r.log.high, r.log.start = max(r.log.high, s.NextOffset), s.LogStart
	r.pos, r.durable, r.conf = pos, pos, conf
	r.confs = []confAt{{pos.Index, conf}}
	r.recount()
	r.wakeFetches(ctx)
	r.announce(ctx)
}
