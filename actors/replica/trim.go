package replica

import (
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/wal/segment"
)

// trimAfter is how long the log start lies inside one segment before that is rewritten. Where records are deleted all
// the time, the whole segment goes earlier.
const trimAfter = time.Hour

// trimming times the erasure of the records that the first segment has below the log start.
type trimming struct {
	base int64
	due  time.Duration
}

// sweepTrimmed has such a segment sealed, and rewritten by the cleaner, which first checks that anything is left to do.
func (r *Replica) sweepTrimmed(ctx actor.Context) {
	if len(r.log.segments) == 0 || r.log.segments[0].Base >= int64(r.log.flushed.LogStart) {
		r.cleaning.trim = nil
		return
	}
	first, now := &r.log.segments[0], r.o.Node.Env.Clock.Monotonic()
	switch t := r.cleaning.trim; {
	case t == nil || t.base != first.Base:
		r.cleaning.trim = &trimming{first.Base, now + trimAfter}
	case now < t.due || r.cleaning.busy || r.copy != nil || r.closing || r.capture.pins():
	case first.Sealed:
		t.due, r.cleaning.busy = now+trimAfter, true
		ctx.Send(r.o.Node.Cleaner, &message.CleanSegments{Owner: ctx.Self(), Incarnation: r.o.Incarnation,
			Job: segment.CleanJob{Group: r.o.Group, UpTo: first.NextOffset, Below: int64(r.log.flushed.LogStart)}})
	case r.g.Leading() && r.confirmed && r.log.end.OpenBytes > 0:
		t.due = now + time.Minute
		r.command(ctx, command{Kind: cmdRoll})
	}
}
