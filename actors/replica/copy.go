package replica

import (
	"encoding/json"
	"fmt"
	"math"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/background"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/must"
	"chronik/wal"
	"chronik/wal/segment"
)

const (
	// copyBytes is how much a follower requests at a time, until the segment writer suggests a size that
	// suits its disk.
	copyBytes = 256 << 10
	// shortCatchUp is the size up to which a voter catches up without pacing, as it would from the leader's memory.
	shortCatchUp = 1 << 20
	// A request is repeated when no copy from its leader has advanced for copyTimeout, which doubles each time. After
	// lostAfter it is repeated in any case.
	copyTimeout, lostAfter = 10 * time.Second, 2 * time.Minute
	// A paused copy is kept until a reachable leader has not resumed it for longPause, or for shortPause if the replica
	// can do without it. Leaders repeat their offer every 15 seconds (raftgroup, snapshotTicks). Nothing is flushed meanwhile.
	shortPause, longPause = 20 * time.Second, 10 * time.Minute
	// noteEvery is how often a slow copy stores its progress.
	noteEvery = 2 * time.Second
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
	term   wal.Term // in which from made its offer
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

	turn       turn
	admitted   bool          // it has had a turn
	retries    bool          // it ends with an error, so another attempt follows
	minRoom    int           // the memory that its largest batch has needed
	excess     int           // by how much a leader below feature level 7 may exceed the requested size
	aheadLimit int64         // it reads ahead while the node's copies have less memory
	timeouts   int           // since the last piece
	copied     int64         // bytes
	noted      time.Duration // when the progress was last stored
	history    *state        // has the epochs of the copied records; nil if an earlier release began the copy
	flushOf    wal.ReplicaID // the leader that was asked to flush as far as the copy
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
func (c *copying) resume(from wal.ReplicaID, term wal.Term, to *checkpoint, done, retry func(bool)) copyStep {
	if c.beyond(to) {
		c.done = retry
		return c.giveUp("the new leader's segments end before the copied data")
	}
	if c.history != nil && !to.State.continues(c.history, kafka.Offset(c.offset), false) { // after an unclean election
		c.done = retry
		return c.giveUp("the new leader has other records")
	}
	if from != c.from || term != c.term { // GoneTo differs between replicas, and a follower's may be reset by a copy
		c.gone = 0
	}
	if c.began && c.turn.state == noTurn {
		c.o.Node.Env.Log.Info("segment copy resumed",
			"partition", c.o.Name, "index", uint64(c.next), "target_index", uint64(to.Last.Index))
		c.o.Node.Metrics.GetOrCreateCounter("chronik_copies_resumed_total").Inc()
	}
	c.from, c.term = from, term
	c.pos, c.last = to.Last, to
	c.history, c.flushOf = to.State, 0
	c.done, c.paused = done, false
	return copyStep{ask: true}
}

// beyond reports whether the copy has passed a snapshot.
func (c *copying) beyond(to *checkpoint) bool {
	return c.next > to.Last.Index || c.offset > int64(to.State.NextOffset)
}

// awaitsFlush reports whether a large copy should wait for a leader's next snapshot instead of starting again.
func (c *copying) awaitsFlush(from wal.ReplicaID, to *checkpoint) bool {
	return c.beyond(to) && c.flushOf != from && c.copied > max(c.o.FlushBytes, shortCatchUp)
}

// requestFlush has a leader flush beyond the copy, which is its reaction to a repair of entries that it has only in memory.
func (c *copying) requestFlush(ctx actor.Context, leader wal.ReplicaID) {
	if link := c.o.Node.Link(leader); link != nil {
		c.flushOf = leader
		c.o.Tokens++
		ctx.Send(link, &message.SegmentRequest{Group: c.o.Group, Index: c.next, UpTo: c.next, MaxBytes: 1, Token: c.o.Tokens,
			Holes: true, Repair: true})
	}
}

// copyNote is what a copy needs, beside its segments, to continue after a restart.
type copyNote struct {
	Open   map[int64]int64 `json:"Open,omitempty"`
	Legacy []abortedTxn    `json:"Legacy,omitempty"`
	// Releases before feature level 7 ignore the rest.
	From     wal.ReplicaID `json:"From,omitempty"`
	Term     wal.Term      `json:"Term,omitempty"`
	Gone     wal.Index     `json:"Gone,omitempty"`
	Copied   int64         `json:"Copied,omitempty"`
	Epochs   []epochStart  `json:"Epochs,omitempty"`
	LogStart kafka.Offset  `json:"LogStart,omitempty"`
}

const copyNoteVersion = 1

func (c *copying) note() []byte {
	n := copyNote{Open: c.open.All(), Legacy: c.legacy, From: c.from, Term: c.term, Gone: c.gone, Copied: c.copied,
		Epochs: c.last.State.Epochs, LogStart: c.last.State.LogStart}
	return append([]byte{copyNoteVersion}, must.JSON(n)...)
}

// takeUpCopy restores a copy that an earlier process has not finished. It is paused until a leader offers a
// snapshot.
func takeUpCopy(o *kept, s *segment.SegmentState, had wal.Index) *copying {
	c := &copying{o: o, began: true, paused: true, piece: copyBytes, next: s.Last.Index + 1, offset: s.NextOffset, had: had,
		admitted: true, pos: s.Last}
	var n copyNote
	if len(s.Checkpoint) == 0 || s.Checkpoint[0] != copyNoteVersion || json.Unmarshal(s.Checkpoint[1:], &n) != nil {
		c.next = math.MaxUint64 // stored by a newer version; this makes the copy start again with the next snapshot
		return c
	}
	c.legacy, c.copied = n.Legacy, n.Copied
	c.from, c.term = n.From, n.Term
	c.gone = n.Gone
	if n.Epochs != nil {
		c.history = &state{Epochs: n.Epochs, LogStart: n.LogStart}
	}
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
	s.Aborted = dropAborted(c.legacy, s.LogStart)
	stored := *c.last
	stored.Size = nil
	return stored.encode()
}

// request asks the leader for the next entries.
func (c *copying) request(ctx actor.Context) copyStep {
	link := c.o.Node.Link(c.from)
	if link == nil {
		return c.pause("disconnected from the leader")
	}
	bytes := min(c.piece, c.turn.room)
	memory := min(max(bytes+bytes/8, c.minRoom), c.turn.room)
	room := memory
	if !c.o.Node.View.Image().AtLeast(cluster.Level7) { // the leader may neither keep to a room nor bound its reads
		bytes = min(bytes, c.turn.room-c.excess, background.MaxPiece)
		memory, room = bytes+c.excess, 0
	}
	for c.turn.state == hasTurn {
		after, ok := c.window.extend(c.o.Node, c.o.Tokens+1, int64(memory), c.aheadLimit)
		if !ok {
			break
		}
		c.o.Tokens++
		ctx.Send(link, &message.SegmentRequest{Group: c.o.Group, Index: c.next, UpTo: c.pos.Index, MaxBytes: bytes, Token: c.o.Tokens,
			Holes: true, GoneTo: c.gone, Offset: c.offset, After: after, Room: room})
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
	c.timeouts = 0
	if m.Needs > 0 {
		c.minRoom = m.Needs + m.Needs/16 // batches of about the same size may follow
		if c.minRoom > c.turn.room {
			c.turn.state = yieldsTurn
		}
		c.stopAsking()
		return copyStep{ask: true}
	}
	if c.excess > 0 && c.window.largest > 0 {
		c.excess = c.window.largest
	}
	if c.excess+copyBytes > c.turn.room {
		c.turn.state = yieldsTurn // for one with more memory
	}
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
		c.copied += int64(len(a.Entries[i].Data))
	}
	now := c.o.Node.Env.Clock.Monotonic()
	lastOfTurn := c.turn.state == yieldsTurn && len(c.window.pieces) == 0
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
	} else if len(a.Entries) > 0 && (c.fresh >= c.o.FlushBytes || now-c.noted >= noteEvery || lastOfTurn) {
		c.noted = now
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
	c.retries = true
	c.stopAsking()
	return c.giveUp(why)
}

// giveUp has the copied data removed.
func (c *copying) giveUp(why string) copyStep {
	if !c.began {
		return copyStep{fail: true}
	}
	if c.paused {
		c.o.Node.Env.Log.Info("discarding partial segment copy", "partition", c.o.Name, "error", why)
	}
	c.failed, c.paused = true, false
	return c.write(segment.SegmentAppend{Group: c.o.Group, Name: c.o.Name, Revert: true}, 0)
}

// pause keeps the copied data for the next leader. Raft continues as if no snapshot had been offered.
func (c *copying) pause(why string) copyStep {
	if !c.admitted { // thousands may be waiting, so nothing is logged
		return copyStep{pause: true}
	}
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
	if c.waits() {
		return c.pause("disconnected from the leader")
	}
	c.stopAsking()
	return copyStep{}
}

// waits reports whether the copy waits for a turn or a piece, and not for the segment writer.
func (c *copying) waits() bool { return !c.failed && (c.token != 0 || c.turn.state == awaitsTurn) }

// checkTimeout gives up the turn if a request is overdue. silence is how long no copy from the leader has advanced.
func (c *copying) checkTimeout(silence time.Duration) copyStep {
	waited, timeout := c.o.Node.Env.Clock.Now().Sub(c.since), copyTimeout<<min(c.timeouts, 5)
	leaderSilent := min(waited, silence) > timeout
	requestLost := waited > max(timeout, lostAfter)
	overdue := leaderSilent || requestLost
	if c.token == 0 || !overdue {
		return copyStep{}
	}
	c.o.Node.Env.Log.Warn("segment request timed out; will retry", "partition", c.o.Name, "index", uint64(c.next))
	c.timeouts++
	c.turn.state = yieldsTurn
	c.stopAsking()
	return copyStep{ask: true}
}

// tick pauses a copy whose leader has changed, and gives up a paused one that is not needed any more.
func (c *copying) tick(now time.Time, applied wal.Index, leader wal.ReplicaID, leading bool) copyStep {
	if !c.paused {
		if c.waits() && leader != 0 && leader != c.from {
			return c.pause("the partition leader changed")
		}
		return c.checkTimeout(0)
	}
	limit := longPause
	if applied >= c.pos.Index {
		limit = shortPause
	} else if leader == 0 || c.o.Node.Link(leader) == nil {
		c.since = now
	}
	switch {
	case applied > c.had || leading:
		return c.giveUp("the log has caught up without it")
	case now.Sub(c.since) > limit:
		return c.giveUp("no leader resumed the copy")
	}
	return copyStep{}
}
