package replica

import (
	"fmt"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
	"chronik/wal/segment"
)

// capture is a position of the log that a restore point uploads (package backup). While it lasts, no segment is
// deleted, and no compaction begins: that could remove records in favor of those after the position.
type capture struct {
	id      uint64
	index   wal.Index
	end     kafka.Offset
	waiting *message.ReplyTo // for segments to reach end
	// ended is why segments are not kept any more, or None.
	ended kerror.Code
	kept  bool // segments may have been kept that are due for deletion
}

// pins reports whether segments must stay as they are. c may be nil.
func (c *capture) pins() bool { return c != nil && c.ended == kerror.None }

// keep returns the offset below which a flush may delete segments, instead of start.
func (c *capture) keep(start int64, segments []segment.SegmentInfo) int64 {
	if !c.pins() {
		return start
	}
	c.kept = c.kept || start > 0 && (len(segments) == 0 || start > segments[0].Base)
	return 0
}

// unpin ends the capture, if there is one.
func (c *capture) unpin(why kerror.Code) {
	if c.pins() {
		c.ended = why
	}
}

func answerCapture(ctx actor.Context, to message.ReplyTo, code kerror.Code) {
	to.Send(ctx, &message.CaptureReply{Answered: message.Answered{Token: to.Token}, Reason: code})
}

func (r *Replica) captureRequested(ctx actor.Context, m *message.Capture) {
	c := r.capture
	switch {
	case m.Stage == message.CaptureTake && r.copy == nil:
		r.capture = &capture{id: m.ID, index: r.pos.Index, end: r.log.nextAfter(r.pos.Index), kept: c != nil && c.kept}
		if r.tiering != nil && len(m.Lost) > 0 {
			r.tiering.Recheck(m.Lost)
		}
		m.Send(ctx, &message.CaptureReply{Answered: message.Answered{Token: m.Token}, Captured: r.captured()})
	case !c.pins() || c.id != m.ID:
		answerCapture(ctx, m.ReplyTo, kerror.ReplicaNotAvailable)
	case m.Stage == message.CaptureRelease:
		c.unpin(kerror.ReplicaNotAvailable)
		answerCapture(ctx, m.ReplyTo, kerror.None)
	default:
		if c.waiting = &m.ReplyTo; r.log.flushed.NextOffset < c.end {
			r.flush.upTo = max(r.flush.upTo, c.index)
			r.maybeFlush(ctx)
		}
	}
}

// captured returns the state as of the applied position.
func (r *Replica) captured() *message.Captured {
	s := r.log.flushed.clone()
	for i := r.log.flushedTo.Index + 1; i <= r.pos.Index; i++ {
		e, ok := r.g.Node().Entry(i)
		if !ok {
			panic(fmt.Sprintf("BUG: %s: entry %d is neither in segments nor in memory", r.o.Name, i))
		}
		applyTo(s, &e)
	}
	out := &message.Captured{Term: r.g.Role().Term, Start: int64(s.LogStart), Stable: int64(r.lastStable()),
		End: int64(s.NextOffset), Tiered: s.Tier.Value().Objects, Checkpoint: newCheckpoint(s, r.pos, r.conf).encode}
	for _, a := range s.Aborted {
		out.Aborted = append(out.Aborted,
			segment.AbortedTxn{Producer: int64(a.Producer), First: int64(a.First), Last: int64(a.Last)})
	}
	return out
}

// advanceCapture runs after each message while there is a capture.
func (r *Replica) advanceCapture(ctx actor.Context) {
	c := r.capture
	if r.copy != nil || r.closing { // a copy may bring segments that were compacted beyond the position
		c.unpin(kerror.ReplicaNotAvailable)
	}
	if c.waiting != nil && (!c.pins() || r.log.flushed.NextOffset >= c.end) {
		answerCapture(ctx, *c.waiting, c.ended)
		c.waiting = nil
	}
	if c.pins() || r.flush.busy {
		return
	}
	if r.capture = nil; c.kept && r.copy == nil && !r.closing && len(r.log.segments) > 0 {
		r.writeManifest(ctx, r.log.flushed.clone())
	}
}
