package replica

import (
	"fmt"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/protocol/config"
	"chronik/wal/segment"
)

// trimAfter is how long the log start lies inside one segment before that is rewritten. Where records are deleted all
// the time, the whole segment goes earlier.
const trimAfter = time.Hour

// trimAfterStart replaces it for a trim from before the start, whose age is unknown.
const trimAfterStart = time.Minute

// trimming times the erasure of the records that the first segment has below the log start.
type trimming struct {
	base  int64
	due   time.Duration
	below int64 // the log start of the last attempt
}

// sweepTrimmed has such a segment sealed, and rewritten by the cleaner, which first checks that anything is left to do.
func (r *Replica) sweepTrimmed(ctx actor.Context) {
	delay := trimAfter
	if !r.cleaning.swept {
		r.cleaning.swept, delay = true, trimAfterStart
	}
	if len(r.log.segments) == 0 || r.log.segments[0].Base >= int64(r.log.flushed.LogStart) {
		r.cleaning.trim = nil
		return
	}
	first, now := &r.log.segments[0], r.o.Node.Env.Clock.Monotonic()
	start := int64(r.log.flushed.LogStart)
	switch t := r.cleaning.trim; {
	case t == nil || t.base != first.Base:
		r.cleaning.trim = &trimming{base: first.Base, due: now + delay}
	case now < t.due && (!r.diskFull || t.below == start): // on a full disk each trim is tried at once
	case r.cleaning.busy || r.copy != nil || r.closing || r.capture.pins():
	case first.Sealed:
		t.due, t.below, r.cleaning.busy = now+trimAfter, start, true
		ctx.Send(r.o.Node.Cleaner, &message.CleanSegments{Owner: ctx.Self(), Incarnation: r.o.Incarnation,
			Job: segment.CleanJob{Group: r.o.Group, UpTo: first.NextOffset, Below: start}})
	case r.g.Leading() && r.confirmed && r.log.end.OpenBytes > 0 && r.flush.waiting.urgent == 0:
		t.due, t.below = now+time.Second, start
		r.command(ctx, command{Kind: cmdRoll})
	}
}

// reportUnfreed raises a condition while the disk is full and a trim or retention.bytes ends inside the first segment.
// Rewriting that takes room, so the condition names the smallest trim that takes none.
func (r *Replica) reportUnfreed() {
	blocked := r.diskFull && !r.closing && r.cfg.Delete && !r.mirror.readOnly() && len(r.log.segments) > 0 && len(r.log.remote()) == 0
	if blocked {
		first := &r.log.segments[0]
		trimmed := first.Base < int64(r.log.start) && !first.Compacted
		excess := r.cfg.RetentionBytes >= 0 && r.log.size() > r.cfg.RetentionBytes
		blocked = first.NextOffset > int64(r.log.start) && (trimmed || excess)
	}
	all := &r.o.Node.Health.Conditions
	if r.cleaning.blocked && !blocked {
		all.Clear(health.ReclaimBlocked, r.o.Name)
	}
	r.cleaning.blocked = blocked
	if !blocked {
		return
	}
	first, advice := &r.log.segments[0], remedy.Advise("free other space")
	// After a rename, the replica's own name belongs to another topic.
	if t := r.o.Node.View.Image().ByGroup[r.o.Group].Topic; t != nil && config.CheckDeletable(t.Name, t.Configs) == nil {
		loss := fmt.Sprintf("offsets %d to %d, on all replicas", r.log.start, first.NextOffset-1)
		advice = remedy.Advise("%s, or run %s", advice,
			remedy.Trim.Losing(loss, t.Name, fmt.Sprint(r.o.Partition), fmt.Sprint(first.NextOffset)))
	}
	all.Raise(health.ReclaimBlocked, health.Condition{Subject: r.o.Name,
		Problem: fmt.Sprintf("partition %s: a trim or retention.bytes ends inside a segment of %d bytes, which the full "+
			"disk can only free as a whole", r.o.Name, first.Bytes),
	}.Advise("%s", advice))
}
