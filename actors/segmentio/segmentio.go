package segmentio

import (
	"math"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/env"
	"chronik/actors/message"
	"chronik/actors/node/background"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/segment"
)

const (
	// A piece of a copy takes about pieceRequests disk requests for its batches, its rows and their syncs, and a manifest
	// with its renaming manifestRequests.
	pieceRequests, manifestRequests = 4, 4
	// maxJournalRound is the limit for the journal, which writes no batches and has one sync for all.
	maxJournalRound = 4096
	// gatherFor is the pause after a round of the journal. Nobody waits for a flush, but the log waits for its sync.
	gatherFor = 25 * time.Millisecond
)

// roundLimits returns the number of appends and of bytes at which a round of the writer takes no more. Producers that
// wait for the backlog go on only when a round ends.
func roundLimits(node *actors.Node) (appends, bytes int) {
	const unit = 8 << 20
	units := min(background.Workers(max(node.Runtime.Threads, 2), 2, node.Budget.Memory()/32, unit), 16)
	return max(16*units, 64), units * unit
}

// Readers returns how many segment readers serve a node's consumers. Each keeps about a megabyte of buffers.
func Readers(node *actors.Node) int {
	return min(max(background.Workers(node.Runtime.Threads, 2, node.Budget.Memory()/128, 1<<20), 4), 64)
}

// queued is an append that waits.
type queued struct {
	*message.WriteSegment
	append   segment.SegmentAppend // with its checkpoint, once it was tried
	tried    bool                  // the journal has not taken it
	answered bool
}

// Writer is the actor of the segment writer. Everything that arrives while a round is synced shares the next
// one.
type Writer struct {
	node     *actors.Node
	segments *segment.Segments
	queue    []*queued
	queued   bool
	closed   bool
	// throttle and autopilot delay the acknowledgement of copies from peers until more may be copied.
	throttle    background.Throttle
	autopilot   background.Throttle     // in addition to the scheduler, for its moves
	restores    []*message.RestoreIndex // carried out one after the other
	restoring   func() (n int, done bool, why string, err error)
	freer       *actor.PID
	gatherUntil time.Duration // when the next round may begin
	collecting  bool          // a collectOn is due
	erased      int64         // bytes that the running erasure has searched
	unsaved     bool          // the last save of the scrub cursor has failed
	usage       usage
	conditions  conditions

	cacher        *cacher
	defragmenting defragmenting
}

type flush struct{}

var flushMessage = &flush{}

// NewWriter returns the producer of the segment writer, which owns the segments from then on.
func NewWriter(node *actors.Node, s *segment.Segments) func() actor.Actor {
	return func() actor.Actor {
		return &Writer{node: node, segments: s}
	}
}

// Receive dispatches messages to their methods.
func (w *Writer) Receive(ctx actor.Context) {
	if w.closed {
		return
	}
	switch m := ctx.Message().(type) {
	case *actor.Started:
		w.freer = ctx.Spawn(w.node.Runtime.Props(actors.KindFreer, newFreer(w.node, w.segments.Leaving())))
		w.usage.register(w.node.Metrics)
		w.cacher = newCacher(w.node, w.segments.Cache())
		w.awaitLevel(ctx)
	case *levelDue:
		w.awaitLevel(ctx)
	case *message.WriteSegment:
		w.queue = append(w.queue, &queued{WriteSegment: m, append: m.Append})
		w.node.Backlog.Writing.Store(true)
		w.cacher.offer(ctx, m)
		w.kick(ctx)
	case *flush:
		w.queued = false
		w.round(ctx)
		if len(w.queue) > 0 {
			w.kick(ctx)
		} else {
			w.node.Backlog.Writing.Store(false)
		}
	case *message.ReplaceSegments:
		w.replace(ctx, m)
	case *message.MendSegment:
		w.mend(ctx, m)
	case *message.RestoreIndex:
		w.restore(ctx, m)
	case *restoreOn:
		w.restoreOn(ctx)
	case *collectOn:
		w.collect(ctx)
	case *segment.ScrubCursor:
		w.saveCursor(*m)
	case *segmentsLeft:
		ctx.Send(w.freer, m)
	case *owing:
		w.settle(ctx, m)
	case *message.Shutdown:
		for len(w.queue) > 0 {
			w.round(ctx)
		}
		w.segments.Close()
		w.closed = true
		ctx.Send(w.freer, m) // the freer answers
	}
}

func (w *Writer) kick(ctx actor.Context) {
	if !w.queued {
		w.queued = true
		if w.node.Backlog.Long() { // producers wait for it
			w.gatherUntil = 0
		}
		answerLater(ctx, w.node, w.gatherUntil-w.node.Env.Clock.Monotonic(), ctx.Self(), flushMessage)
	}
}

// round writes what waits, but only one append per group, in order: first to the journal, and then what that does not
// take to the groups' own files.
func (w *Writer) round(ctx actor.Context) {
	w.checkLevel()
	if now := w.next(maxJournalRound, math.MaxInt, false); len(now) > 0 {
		res, done, err := w.segments.Journal(appendsOf(now))
		if err != nil {
			w.fail(err)
			return
		}
		if w.gatherUntil = 0; !slices.Contains(done, false) {
			w.gatherUntil = w.node.Env.Clock.Monotonic() + gatherFor
		}
		for i, q := range now {
			if q.tried = true; done[i] {
				w.answer(ctx, q, res[i], nil)
			}
		}
	}
	most, mostBytes := roundLimits(w.node)
	if !w.contended() && !w.node.Backlog.Long() { // the disk is half idle during a round's syncs, so copies need few rounds
		mostBytes = max(mostBytes, int(w.node.Budget.Copies()/2))
	}
	if now := w.next(min(most, w.segments.MaxRound()), mostBytes, true); len(now) > 0 {
		res, errs, err := w.segments.AppendAll(appendsOf(now), len(w.queue) > len(now) || slices.ContainsFunc(now, w.hurries))
		if err != nil {
			w.fail(err)
			return
		}
		for i, q := range now {
			w.answer(ctx, q, res[i], errs[i])
		}
	}
	w.queue = slices.DeleteFunc(w.queue, func(q *queued) bool { return q.answered })
	w.free(ctx)
	w.collectSoon(ctx)
}

// hurries reports whether an append is a piece of a copy that need not give way to commits.
func (w *Writer) hurries(q *queued) bool {
	return (q.Append.Hold || q.EndsCopy) && (q.Rest == message.NoRest || !w.contended())
}

func (w *Writer) contended() bool { return w.node.Background.Contended(w.node.Env.Clock.Monotonic()) }

// fail ends the process. In a simulation it returns, and nothing more may be written.
func (w *Writer) fail(err error) {
	w.queue = nil
	w.node.Env.Fatal("FATAL: cannot write segments: " + err.Error())
}

// next returns the oldest append of each group, as far as they were or were not tried with the journal.
func (w *Writer) next(most, mostBytes int, tried bool) (now []*queued) {
	w.queue = slices.DeleteFunc(w.queue, func(q *queued) bool { return q.answered })
	seen, bytes := map[wal.GroupID]bool{}, 0
	for _, q := range w.queue {
		if len(now) == most || bytes >= mostBytes {
			break
		}
		if g := q.append.Group; !seen[g] {
			if seen[g] = true; q.tried == tried {
				now, bytes = append(now, q), bytes+size(q.append.Entries)
			}
		}
	}
	return now
}

func appendsOf(now []*queued) []segment.SegmentAppend {
	as := make([]segment.SegmentAppend, len(now))
	for i, q := range now {
		if q.Checkpoint != nil && !q.tried {
			q.append.Checkpoint = q.Checkpoint()
		}
		as[i] = q.append
	}
	return as
}

func (w *Writer) answer(ctx actor.Context, q *queued, res segment.SegmentResult, err error) {
	m := q.WriteSegment
	if q.answered = true; m.Owner == nil {
		return
	}
	out := &message.SegmentWritten{Incarnation: m.Incarnation, Token: m.Token, Result: res, Err: err}
	if m.Append.Hold && m.Throttled { // the operator's throttle replaces the scheduler
		w.throttle.Charge(w.node.Env.Clock.Monotonic(), size(m.Append.Entries), w.node.Config().FollowerThrottle)
		out.Piece = background.MaxPiece
		w.settle(ctx, &owing{to: m.Owner, out: out, until: w.node.Env.Clock.Monotonic() + m.Rest})
		return
	}
	var rest time.Duration
	rest, out.Piece = w.rest(m)
	if m.EndsCopy { // the replica must follow the log while the leader still has the next entries
		out.Rest, rest = rest, 0
	}
	answerLater(ctx, w.node, rest, m.Owner, out)
}

// rest returns how long a replica waits before it asks its leader for more, and how many bytes it then asks
// for.
func (w *Writer) rest(m *message.WriteSegment) (rest time.Duration, piece int) {
	copies := m.Append.Hold || m.EndsCopy
	if !copies || m.Unpaced || m.Throttled {
		return 0, 0
	}
	if m.Rest == message.NoRest {
		return 0, background.MaxPiece
	}
	class := background.CopyIn
	if p := w.node.View.Image().ByGroup[m.Append.Group].Partition; p != nil && p.MoveReason != "" {
		rest = w.autopilot.Charge(w.node.Env.Clock.Monotonic(), size(m.Append.Entries), w.node.Config().Autopilot.MoveRate)
	} else if p != nil && p.Seed != nil {
		class = background.Restore
	}
	requests := pieceRequests
	if m.Append.Checkpoint != nil {
		requests += manifestRequests
	}
	rest = max(rest, m.Rest, w.node.PaceIO(class, size(m.Append.Entries), requests))
	if class == background.CopyIn && rest == 0 && !w.contended() {
		return 0, min(max(2*size(m.Append.Entries), background.MaxPiece), maxCopy)
	}
	if w.node.Background.Saturated(w.node.Env.Clock.Monotonic()) {
		return rest, saturatedPiece
	}
	return rest, max(w.node.Background.Piece(class), pieceRequests*background.RequestBytes)
}

// owing is a delayed reply to a replica whose copy an operator throttles. It waits for the throttle, and
// until the time that the leader has set.
type owing struct {
	to    *actor.PID
	out   *message.SegmentWritten
	until time.Duration
}

// settleEvery is how soon a new throttle applies to replies that already wait. With one that was far too
// low, they would otherwise wait for days.
const settleEvery = time.Second

// settle sends the reply when the throttle allows it.
func (w *Writer) settle(ctx actor.Context, o *owing) {
	rest := max(o.until-w.node.Env.Clock.Monotonic(), w.throttle.Charge(w.node.Env.Clock.Monotonic(), 0, w.node.Config().FollowerThrottle))
	if rest > settleEvery {
		answerLater(ctx, w.node, settleEvery, ctx.Self(), o)
		return
	}
	answerLater(ctx, w.node, rest, o.to, o.out)
}

func size(entries []segment.SegmentEntry) (n int) {
	for i := range entries {
		n += len(entries[i].Data)
	}
	return n
}

// answerLater sends a message after a delay.
func answerLater(ctx actor.Context, node *actors.Node, after time.Duration, to *actor.PID, m any) {
	if after <= 0 {
		ctx.Send(to, m)
		return
	}
	root := ctx.ActorSystem().Root
	node.Env.Clock.After(after, func() { root.Send(to, m) })
}

// Reader is the actor of a segment reader.
type Reader struct {
	node     *actors.Node
	reader   *segment.SegmentReader
	ahead    segment.Lookahead
	prefetch prefetcher
	workers  []*actor.PID
	next     int
}

// NewReader returns the producer of a reader that distributes its work to n children. With n = 0 it
// does the work itself.
func NewReader(node *actors.Node, r *segment.SegmentReader, n int) func() actor.Actor {
	return func() actor.Actor {
		x := &Reader{node: node, reader: r}
		x.workers = make([]*actor.PID, n)
		return x
	}
}

// Receive dispatches messages to their methods.
func (r *Reader) Receive(ctx actor.Context) {
	switch m := ctx.Message().(type) {
	case *actor.Started:
		for i := range r.workers {
			r.workers[i] = ctx.Spawn(r.node.Runtime.Props(actors.KindSegmentReader, NewReader(r.node, r.reader, 0)))
		}
	case *message.ReadCold:
		if !r.passOn(ctx, m) {
			r.read(ctx, m)
		}
	case *message.FindTimestamp:
		if !r.passOn(ctx, m) {
			r.find(ctx, m)
		}
	}
}

func (r *Reader) passOn(ctx actor.Context, m any) bool {
	if len(r.workers) == 0 {
		return false
	}
	r.next = (r.next + 1) % len(r.workers)
	ctx.Send(r.workers[r.next], m)
	return true
}

func (r *Reader) read(ctx actor.Context, m *message.ReadCold) {
	var buffer env.Frame
	reader := r.reader.Into(func(n int) []byte {
		buffer = r.node.Env.Buffer(n)
		return buffer.Payload
	}, &r.ahead)
	r.ahead.Now, r.ahead.Window = r.node.Env.Clock.Monotonic(), min(r.node.Budget.Memory()/16, maxWindow)
	r.ahead.Saturated = r.node.Background.Saturated(r.ahead.Now)
	if m.Paced && r.node.Background.Contended(r.ahead.Now) {
		r.ahead.Window = 0
	}
	r.ahead.Mapped = 0
	if m.Mapped {
		r.ahead.Mapped = r.node.Budget.Mapped()
	}
	batches, rows, err := reader.ReadCommitted(m.Range)
	var summaries []segment.Summary
	if m.Mapped && err == nil {
		summaries, err = segment.Summarize(batches)
	}
	if release := r.ahead.Release(); release != nil {
		buffer.Free = release // a buffer of an earlier try is left to the collector
	}
	r.prefetch.start(ctx, r.node, r.ahead.Next)
	if err != nil {
		r.node.Env.Log.Error("cannot read segment", "raft_group", m.Range.Group, "segment", m.Range.Base, "error", err)
		report(ctx, r.node, m.Range.Group, err)
	}
	out := &message.ColdRead{Answered: message.Answered{Token: m.Token}, Batches: batches, Held: cap(buffer.Payload), Free: buffer.Free, Err: err}
	out.Summaries = summaries
	for _, a := range rows {
		out.Aborted = append(out.Aborted, message.AbortedTransaction{ProducerID: kafka.ProducerID(a.Producer), FirstOffset: kafka.Offset(a.First)})
	}
	if m.Paced && r.ahead.Missed {
		r.node.SendPaced(ctx, m.ReplyTo, out, m.Range.MaxBytes, r.ahead.Requests)
		return
	}
	if r.ahead.Missed {
		r.node.Background.Unpaced(r.ahead.Now)
	}
	m.Send(ctx, out)
}

func (r *Reader) find(ctx actor.Context, m *message.FindTimestamp) {
	out := &message.TimestampFound{Answered: message.Answered{Token: m.Token}, Offset: -1, Timestamp: -1, Epoch: -1}
	in, want := m.Range, m.Timestamp
	var err error
	if m.Largest { // of whole batches; the first may begin before the range, and is looked at below
		want, err = r.reader.LargestTimestamp(in)
	}
	for err == nil && in.From < in.To {
		var b []byte
		if b, err = r.reader.FindBatch(in, want); err != nil || b == nil {
			break
		}
		h, _ := batch.ParseHeader(b)
		o, at, ok, ferr := batch.FindTimestampFrom(b, kafka.Timestamp(want), kafka.Offset(in.From))
		if ok && m.Largest {
			o, at, ok, ferr = batch.NewestFrom(b, kafka.Offset(in.From))
		}
		if err = ferr; ok && err == nil {
			out.Offset, out.Timestamp, out.Epoch = int64(o), int64(at), int32(h.LeaderEpoch)
		}
		if ok || err != nil {
			break
		}
		in.From = int64(h.NextOffset()) // its matching records are below the log start offset
	}
	report(ctx, r.node, m.Range.Group, err)
	out.Err = err
	m.Send(ctx, out)
}
