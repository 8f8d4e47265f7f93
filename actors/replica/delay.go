package replica

import (
	"cmp"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/ask"
	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

const (
	// releaseMargin is added to the delay, in milliseconds. It covers eraTolerance and rounding.
	releaseMargin = eraTolerance + 5
	// releaseEvery is the least time between two releases, each of which is an entry of the log.
	releaseEvery = 40 * time.Millisecond
	searchRetry  = time.Second
)

// delivery holds records back from consumers until delivery.delay.ms has passed.
//
// The leader stamps each batch with its append time, so the log itself is the queue. It searches that for the first
// batch that is not due, logs a release up to there, and sets one timer for that batch. All replicas serve what
// committed releases cover, and need no clock for it. A mirror's log takes the delay from its source, not from the
// configs, which arrive later than the records.
type delivery struct {
	proposals *proposals
	box       *ask.Box
	applied   *delayState
	appliedAt wal.Index
	eras      eras
	grace     grace
	dropped   bool // Raft has dropped proposals since the last tick

	// The rest is the leader's.
	pending ask.Handle // a search or the timer
	basis   basis      // of pending
	found   *search    // has just ended
	// All records below seen were committed at seenAt. So they are due one delay later, even if their timestamps are
	// from a clock that was far ahead.
	seen   kafka.Offset
	seenAt time.Duration
}

// basis is what a search or a timer is valid for. It is zero unless the replica may release.
type basis struct {
	term      wal.Term
	ms, clock int64
}

// search is for the first record below end that is not due.
type search struct {
	end   kafka.Offset
	reply *message.ListOffsetsReply
}

// committed returns the newest state that is known to be. After a start or a copy, that is the flushed one.
func (d *delivery) committed(l *partitionLog) *delayState {
	if d.appliedAt > l.flushedTo.Index {
		return d.applied
	}
	return l.flushed.Delay
}

func (d *delivery) restrict(v view) limits {
	v.delivery, v.delayer, v.busy = d.committed(v.log), d, v.busy || d.dropped
	return v.limits
}

func (d *delivery) handle(ctx actor.Context, v view, event any) outcome {
	switch event.(type) {
	case *message.Tick:
		d.dropped = false
		// A shorter delay cannot be undone, so like a deletion it waits until the configs are known to be current.
		log := v.log.end.Delay
		if log != nil && !v.mirrored && v.cfg.DelayMs < log.Ms && v.confirmed && v.o.Node.Expiry().Allows(v.now) {
			d.proposals.command(ctx, &v, delayCommand(v.cfg.DelayMs, log.Released))
		}
	case proposalsDropped:
		d.dropped = true
		d.pending.Cancel() // its timer is for the batch after the dropped release
	}
	return passed
}

// begin logs a new or longer delay, and reports whether the log has one. A leader calls it before it appends. What the
// log has by then stays readable. d may be nil.
func (d *delivery) begin(ctx actor.Context, v *view) bool {
	if d == nil {
		return false
	}
	if end := v.log.end; !v.mirrored && end.Delay.ms() < v.cfg.DelayMs {
		d.proposals.command(ctx, v, delayCommand(v.cfg.DelayMs, min(end.Delay.hold(), end.NextOffset)))
	}
	return v.log.end.Delay != nil
}

// deletable returns the offset below which retention may delete: records that were released at least one
// log.retention.check.interval.ms ago, however often it sweeps. d may be nil.
func (d *delivery) deletable(v *view) kafka.Offset {
	if d == nil {
		return v.log.end.Delay.hold()
	}
	return min(d.hold(v.log), d.grace.end(v.o.Node.Env.Clock.Monotonic(), v.o.Node.Config().RetentionCheck))
}

// hold returns the first offset that is withheld, either now or once the whole log is committed.
func (d *delivery) hold(l *partitionLog) kafka.Offset {
	return min(d.committed(l).hold(), l.end.Delay.hold())
}

// stamp returns the append time of the batch that is about to end the log at an offset.
func (d *delivery) stamp(v *view, end kafka.Offset) kafka.Timestamp {
	d.follow(v)
	clock := v.o.Node.Bounds().Late
	d.eras.cover(end, clock)
	return kafka.Timestamp(clock + v.o.Node.Env.Clock.Monotonic().Milliseconds())
}

// follow gives an era to the records that others have stamped. Followers do so too, since they may come to lead.
func (d *delivery) follow(v *view) {
	end := v.log.end
	if end.Delay == nil {
		d.eras = nil
		return
	}
	clock := int64(0)
	if e := v.o.Node.Expiry(); e.Steady && !e.Paused {
		clock = v.o.Node.Bounds().Early
	}
	d.eras.cover(end.NextOffset, clock)
	d.eras.keep(min(d.hold(v.log), v.log.high), end.NextOffset)
	for i := range d.eras {
		d.eras[i].clock = cmp.Or(d.eras[i].clock, clock)
	}
}

func (d *delivery) advance(ctx actor.Context, now view) bool {
	v := &now
	if v.leading && !v.closing && !d.dropped {
		d.begin(ctx, v)
	}
	d.follow(v)
	d.release(ctx, v)
	d.grace.note(d.hold(v.log), v.o.Node.Env.Clock.Monotonic(), v.o.Node.Config().RetentionCheck)
	// Ending the delay is a release too, so the feature stays for its grace period.
	return v.cfg.DelayMs > 0 || v.log.flushed.Delay != nil || d.grace.lasts()
}

// release takes the leader's next step: it ends a search, or begins one.
func (d *delivery) release(ctx actor.Context, v *view) {
	log := v.log.end.Delay
	if log == nil || !v.confirmed || v.closing || v.adopting || d.dropped {
		d.pending.Cancel()
		return
	}
	from := max(log.Released, v.log.start)
	if from >= v.log.high {
		d.box.Receive(ctx)
		d.found = nil
		return
	}
	first := d.eras.at(from)
	b := basis{v.term, log.Ms, cmp.Or(first.clock, v.o.Node.Bounds().Early)}
	if b.term != d.basis.term || b.ms != d.basis.ms || !sameClock(b.clock, d.basis.clock) {
		d.pending.Cancel()
		d.basis = b
	}
	d.box.Receive(ctx)
	if d.pending.Pending() {
		return
	}
	now := v.o.Node.Env.Clock.Monotonic()
	if d.seen <= from {
		d.seen, d.seenAt = v.log.high, now
	}
	dueUpTo := b.clock + now.Milliseconds() - log.Ms - releaseMargin // a timestamp
	to, wait := from, d.seenAt+time.Duration(log.Ms)*time.Millisecond-now
	switch s := d.found; {
	case wait <= 0:
		to = d.seen
	case b.clock == 0: // a tick follows when the time is known again
	case s == nil:
		d.search(ctx, from, min(first.end, v.log.high), max(dueUpTo+1, 0))
		return
	case s.reply.Reason != kerror.None: // the reader has reported it
		wait = min(wait, searchRetry)
	case s.reply.Offset < 0 || s.reply.Offset >= s.end:
		to, wait = s.end, 0
	default:
		to = s.reply.Offset
		wait = min(wait, time.Duration(min(int64(s.reply.Timestamp)-dueUpTo, log.Ms))*time.Millisecond)
	}
	d.found = nil
	if to > from {
		d.proposals.command(ctx, v, delayCommand(log.Ms, to))
		wait = max(wait, releaseEvery)
	}
	d.pending = d.box.After(wait, func() {})
}

// search asks the replica itself, which knows whether memory, a segment or an object has the answer.
func (d *delivery) search(ctx actor.Context, from, end kafka.Offset, timestamp int64) {
	d.pending = ask.For(d.box, ctx.Self(), ask.NoDeadline, func(to message.ReplyTo) *message.ListOffsets {
		return &message.ListOffsets{ReplyTo: to, Timestamp: timestamp, From: from, Undelayed: true, LeaderEpoch: kafka.NoLeaderEpoch}
	}, func(r *message.ListOffsetsReply, _ error) { d.found = &search{end, r} })
}
