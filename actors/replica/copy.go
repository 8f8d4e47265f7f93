package replica

import (
	"encoding/json"
	"fmt"
	"math"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/must"
	"chronik/wal"
	"chronik/wal/segment"
)

const (
	// copyBytes is how much a follower requests at a time, until the segment writer suggests a size that
	// suits its disk.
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
//
// Its methods change only the copy. They return the next step, which the replica takes (snapshot.go).
type copying struct {
	o      *kept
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
	token  uint64    // of the piece that it waits for; 0 while it writes
	window copyWindow
	since  time.Time
	done   func(bool)
	// open has the transactions that are open at offset. The rows of copied abort markers are derived from
	// it.
	open    segment.OpenTxns
	aborted []segment.AbortedTxn
	legacy  []abortedTxn // aborted transactions without rows in the segments that are kept
}

// copyStep is what a copy needs next. At most one field is set; none means that it waits.
type copyStep struct {
	ask   bool                  // send a request
	write *message.WriteSegment // without its owner and token
	pause bool                  // call suspend
	fail  bool                  // end the copy, of which nothing is stored
}

// resume continues a paused copy with the snapshot of a leader. If it cannot, retry is called when it has ended.
func (c *copying) resume(from wal.ReplicaID, to *checkpoint, raw []byte, done, retry func(bool)) copyStep {
	// If the snapshot is older than the copy, this has to start again.
	if c.next > to.Last.Index || c.offset > int64(to.State.NextOffset) {
		c.done = retry
		return c.giveUp("the new leader's segments end before the copied data")
	}
	if from != c.from { // GoneTo differs between replicas
		c.gone = 0
	}
	c.o.Node.Env.Log.Info("segment copy resumed",
		"partition", c.o.Name, "index", uint64(c.next), "target_index", uint64(to.Last.Index))
	c.o.Node.Metrics.GetOrCreateCounter("chronik_copies_resumed_total").Inc()
	c.from, c.pos, c.last, c.raw, c.done, c.paused = from, to.Last, to, raw, done, false
	return copyStep{ask: true}
}

// copyNote is what a copy needs, beside its segments, to continue after a restart.
type copyNote struct {
	Open   map[int64]int64 `json:"Open,omitempty"`
	Legacy []abortedTxn    `json:"Legacy,omitempty"`
}

const copyNoteVersion = 1

func (c *copying) note() []byte {
	return append([]byte{copyNoteVersion}, must.JSON(copyNote{c.open.All(), c.legacy})...)
}

// takeUpCopy restores a copy that an earlier process has not finished. It is paused until a leader offers a
// snapshot.
func takeUpCopy(o *kept, s *segment.SegmentState, had wal.Index) *copying {
	c := &copying{o: o, began: true, paused: true, piece: copyBytes, next: s.Last.Index + 1, offset: s.NextOffset, had: had}
	var n copyNote
	if len(s.Checkpoint) == 0 || s.Checkpoint[0] != copyNoteVersion || json.Unmarshal(s.Checkpoint[1:], &n) != nil {
		c.next = math.MaxUint64 // stored by a newer version; this makes the copy start again with the next snapshot
		return c
	}
	c.legacy = n.Legacy
	for producer, first := range n.Open {
		c.open.Begin(producer, first)
	}
	return c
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

// request asks the leader for the next entries.
func (c *copying) request(ctx actor.Context) copyStep {
	link := c.o.Node.Link(c.from)
	if link == nil {
		return c.pause("disconnected from the leader")
	}
	for {
		after, ok := c.window.extend(c.o.Node, c.o.Tokens+1, c.piece)
		if !ok {
			break
		}
		c.o.Tokens++
		ctx.Send(link, &message.SegmentRequest{Group: c.o.Group, Index: c.next, UpTo: c.pos.Index, MaxBytes: c.piece, Token: c.o.Tokens,
			Holes: true, GoneTo: c.gone, Offset: c.offset, After: after})
	}
	c.token, c.since = c.window.pieces[0].token, c.o.Node.Env.Clock.Now()
	return copyStep{}
}

// stopAsking gives up the requests under way.
func (c *copying) stopAsking() {
	c.token = 0
	c.window.discard(c.o.Node)
}

// chunk takes entries from the leader and hands them to the segment writer. tiered says that the topic is tiered.
func (c *copying) chunk(m *message.SegmentChunk, tiered bool) copyStep {
	c.window.store(c.o.Node, m, m.Token == c.token)
	if c.token == 0 || m.Token != c.token || c.failed {
		return copyStep{}
	}
	c.token = 0
	ahead, rest := c.window.take(c.o.Node)
	if ahead && (m.Why != "" || m.Copied.First != c.next) { // the leader could not continue: name the position
		c.stopAsking()
		return copyStep{ask: true}
	}
	if m.Why != "" {
		return c.pause(m.Why)
	}
	a := segment.SegmentAppend{Group: c.o.Group, Name: c.o.Name, NextOffset: c.offset, Hold: true}
	h := m.Copied.Holes
	if len(m.Copied.Entries) == 0 && (h == nil || h.Last.Index == 0) {
		// Retention has deleted what this replica lacks, so that everything it has is below the log start. Or
		// compaction has removed tombstones or markers that it lacks.
		forgotten := h != nil && h.GoneTo > c.gone
		if m.Copied.First <= c.next && !forgotten || m.Copied.First > c.pos.Index {
			return c.abort(fmt.Sprintf("the leader's entries start at %d, expected %d", m.Copied.First, c.next))
		}
		if leavesGap(c.last.State, m.Copied.FirstOffset, tiered) {
			return c.abort("the leader has deleted segments since its snapshot")
		}
		c.next, c.offset = m.Copied.First, m.Copied.FirstOffset
		if forgotten {
			c.gone = h.GoneTo
		}
		c.stopAsking()
		a.Restart, a.NextOffset, h = true, c.offset, nil
		c.open, c.legacy = segment.OpenTxns{}, nil
	}
	for i := range m.Copied.Entries {
		e := &m.Copied.Entries[i]
		if why := c.accept(e, h != nil); why != "" {
			return c.abort(why)
		}
	}
	a.Entries, a.Aborted, c.aborted = m.Copied.Entries, c.aborted, nil
	for i := range a.Entries {
		c.fresh += int64(len(a.Entries[i].Data))
	}
	if h != nil {
		if a.Holes = c.pass(h); a.Holes == nil {
			return c.abort(fmt.Sprintf("a compacted part ends at entry %d and offset %d, before entry %d and offset %d", h.Last.Index, h.NextOffset, c.next, c.offset))
		}
	}
	if c.next > c.pos.Index {
		if kafkaEnd := int64(c.last.State.NextOffset); c.offset != kafkaEnd {
			return c.abort(fmt.Sprintf("the copied records end at offset %d, the checkpoint at %d", c.offset, kafkaEnd))
		}
		c.ended = true
		c.stopAsking()
		a.Hold, a.Checkpoint = false, c.checkpoint()
	} else if len(a.Entries) > 0 && c.fresh >= c.o.FlushBytes {
		a.Checkpoint, c.fresh = c.note(), 0
	}
	c.began = true
	return c.write(a, rest)
}

// accept checks that an entry is the next one, and undamaged. It returns what is wrong, or "".
func (c *copying) accept(e *segment.SegmentEntry, holes bool) string {
	if holes && e.Index > c.next {
		c.next = e.Index
	}
	if e.Index == c.pos.Index && c.last.State.Mirror != nil { // a rebuilt index of mirrored batches may have lower terms
		e.Term = max(e.Term, c.pos.Term)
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

// write has the segment writer store copied data. The next request follows when it has answered.
func (c *copying) write(a segment.SegmentAppend, rest time.Duration) copyStep {
	c.since = c.o.Node.Env.Clock.Now()
	return copyStep{write: &message.WriteSegment{Append: a, Rest: rest}}
}

// written handles the response to a write that does not complete the copy.
func (c *copying) written(m *message.SegmentWritten) copyStep {
	if m.Err != nil {
		return c.abort(m.Err.Error())
	}
	if m.Piece > 0 {
		c.piece = m.Piece
	}
	return copyStep{ask: true}
}

// abort ends a copy that has failed, after the copied data was removed.
func (c *copying) abort(why string) copyStep {
	c.o.Node.Env.Log.Warn("segment copy failed; will retry", "partition", c.o.Name, "error", why)
	c.stopAsking()
	if !c.began {
		return copyStep{fail: true}
	}
	return c.giveUp(why)
}

// giveUp has the copied data removed.
func (c *copying) giveUp(why string) copyStep {
	if c.paused {
		c.o.Node.Env.Log.Info("discarding partial segment copy", "partition", c.o.Name, "error", why)
	}
	c.failed, c.paused = true, false
	return c.write(segment.SegmentAppend{Group: c.o.Group, Name: c.o.Name, Revert: true}, 0)
}

// pause keeps the copied data for the next leader. Raft continues as if no snapshot had been offered.
func (c *copying) pause(why string) copyStep {
	if !c.began {
		return c.abort(why)
	}
	c.o.Node.Env.Log.Warn("segment copy paused", "partition", c.o.Name, "index", uint64(c.next), "error", why)
	return copyStep{pause: true}
}

// suspend begins a pause, at the replica's time and applied index.
func (c *copying) suspend(now time.Time, applied wal.Index) {
	c.stopAsking()
	c.paused, c.since, c.had = true, now, applied
	done := c.done
	c.done = nil
	done(false)
}

// peerChanged pauses a copy as soon as the link to its leader is down.
func (c *copying) peerChanged(m *message.PeerChanged) copyStep {
	if m.Up || m.Replica != c.from.Registration() {
		return copyStep{}
	}
	if c.token != 0 {
		return c.pause("disconnected from the leader")
	}
	c.stopAsking()
	return copyStep{}
}

// tick pauses a copy whose leader is silent, and gives up one that no leader continues, since it may not
// be needed any more.
func (c *copying) tick(now time.Time, applied wal.Index, leader wal.ReplicaID, leading bool) copyStep {
	switch {
	case c.paused && (applied > c.had || leading):
		return c.giveUp("the log has caught up without it")
	case c.token != 0 && leader != 0 && leader != c.from:
		return c.pause("the partition leader changed")
	case c.paused && now.Sub(c.since) > pausePatience:
		return c.giveUp("no leader resumed the copy")
	case c.token != 0 && now.Sub(c.since) > copyPatience:
		return c.pause("the leader is not responding")
	}
	return copyStep{}
}
