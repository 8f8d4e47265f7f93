package replica

import (
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
	"chronik/wal/segment"
)

// capture is the feature that pins a log position while a restore point uploads it (package backup). Meanwhile no segment is
// deleted, and no compaction begins, since it could remove records that are superseded only after the position.
type capture struct {
	flush   *flushing
	pin     pin
	id      uint64
	index   wal.Index
	end     kafka.Offset
	waiting *message.ReplyTo // for segments to reach end
}

// pin prevents the deletion and compaction of segments. A nil pin is valid and not held.
type pin struct {
	held  bool
	ended kerror.Code // why it is not held any more
	kept  bool        // segments may have been kept that are due for deletion
}

func (p *pin) holds() bool { return p != nil && p.held }

// keep returns the offset below which a flush may delete segments: start, or 0 while the pin is held.
func (p *pin) keep(start int64, segments []segment.SegmentInfo) int64 {
	if !p.holds() {
		return start
	}
	p.kept = p.kept || (start > 0 && (len(segments) == 0 || start > segments[0].Base))
	return 0
}

func (p *pin) end(why kerror.Code) {
	if p.holds() {
		p.held, p.ended = false, why
	}
}

func answerCapture(ctx actor.Context, to message.ReplyTo, code kerror.Code) {
	to.Send(ctx, &message.CaptureReply{Answered: message.Answered{Token: to.Token}, Reason: code})
}

func (c *capture) restrict(v view) limits {
	v.pin, v.polls = &c.pin, true
	return v.limits
}

func (c *capture) handle(ctx actor.Context, v view, event any) outcome {
	switch m, ok := event.(*message.Capture); {
	case !ok:
	case m.Stage == message.CaptureTake && !v.copying:
		at := v.log.pos.Index
		*c = capture{flush: c.flush, pin: pin{held: true, kept: c.pin.kept}, id: m.ID, index: at, end: v.log.nextAfter(at)}
		m.Send(ctx, &message.CaptureReply{Answered: message.Answered{Token: m.Token}, Captured: captured(&v)})
	case !c.pin.held || c.id != m.ID:
		answerCapture(ctx, m.ReplyTo, kerror.ReplicaNotAvailable)
	case m.Stage == message.CaptureRelease:
		c.pin.end(kerror.ReplicaNotAvailable)
		answerCapture(ctx, m.ReplyTo, kerror.None)
	default:
		c.waiting = &m.ReplyTo
		if v.log.flushed.NextOffset < c.end {
			c.flush.request(ctx, &v, c.index)
		}
	}
	return passed
}

// captured returns the state as of the applied position.
func captured(v *view) *message.Captured {
	s := v.log.stateAt(v.log.pos.Index)
	upToDate := v.leading && v.confirmed && v.log.pos.Index >= v.log.raft.HardState().Commit
	return &message.Captured{Term: v.term, UpToDate: upToDate, Start: int64(s.LogStart), Stable: int64(v.log.lastStable()),
		End: int64(s.NextOffset), Tiered: s.Tier.Value().Objects, Checkpoint: newCheckpoint(s, v.log.pos, v.log.conf()).encode,
		Aborted: s.legacyAborted()}
}

func (c *capture) advance(ctx actor.Context, v view) bool {
	if v.copying || v.closing { // a copy may bring segments that were compacted beyond the position
		c.pin.end(kerror.ReplicaNotAvailable)
	}
	if c.waiting != nil && (!c.pin.held || v.log.flushed.NextOffset >= c.end) {
		answerCapture(ctx, *c.waiting, c.pin.ended)
		c.waiting = nil
	}
	if c.pin.held || c.flush.busy {
		return true
	}
	if c.pin.kept {
		c.flush.rewriteManifest(ctx, &v)
	}
	return false
}
