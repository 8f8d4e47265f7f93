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
	// releaseMargin is added to the delay, in milliseconds. It covers clockTolerance and rounding.
	releaseMargin = clockTolerance + 5
	// releaseEvery is the minimum interval between releases, since each is a Raft entry.
	releaseEvery = 40 * time.Millisecond
	searchRetry  = time.Second
)

// delivery is the feature that withholds records from consumers until delivery.delay.ms has passed.
//
// The leader stamps each batch with its append time, so the log itself is the queue. It searches the log for the first batch
// that is not due, proposes a release (a cmdDelay) up to that batch, and sets one timer for it. All replicas serve the
// records below the committed release offset, so followers need no clock. A mirror gets its delay from the source's log, not
// from the topic configs, which arrive later than the records.
type delivery struct {
	proposals *proposals
	box       *ask.Box
	applied   *delayState
	appliedAt wal.Index
	spans     clockSpans
	grace     grace
	dropped   bool // Raft has dropped proposals since the last tick

	// The remaining fields are used only by the leader.
	pending ask.Handle    // a search or the timer
	inputs  releaseInputs // the inputs with which pending was started
	found   *search       // a finished search that release has yet to handle
	// All records below seen were committed at seenAt. So they are due one delay later, even if their timestamps are
	// from a clock that was far ahead.
	seen   kafka.Offset
	seenAt time.Duration
}

// releaseInputs holds the term, delay and clock on which a search or timer depends. A change cancels it.
type releaseInputs struct {
	term      wal.Term
	ms, clock int64
}

// search is the result of a look-up of the first record below end that is not due.
type search struct {
	end   kafka.Offset
	reply *message.ListOffsetsReply
}

// committed returns the newest delay state that is known to be committed. After a restart or a segment copy, that is the
// flushed state.
func (d *delivery) committed(l *partitionLog) *delayState {
	if d.appliedAt > l.flushedTo.Index {
		return d.applied
	}
	return l.flushed.Delay
}

func (d *delivery) restrict(v view) limits {
	v.delivery, v.delayer = d.committed(v.log), d
	v.busy = v.busy || d.dropped
	return v.limits
}

func (d *delivery) handle(ctx actor.Context, v view, event any) outcome {
	switch event.(type) {
	case *message.Tick:
		d.dropped = false
		// A shorter delay cannot be undone, so like a deletion it waits until the configs are known to be current.
		log := v.log.end.Delay
		shortened := log != nil && !v.mirrored && v.cfg.DelayMs < log.Ms
		if shortened && v.confirmed && v.o.Node.Expiry().Allows(v.now) {
			d.proposals.command(ctx, &v, delayCommand(v.cfg.DelayMs, log.Released))
		}
	case proposalsDropped:
		d.dropped = true
		d.pending.Cancel() // its timer is for the batch after the dropped release
	}
	return passed
}

// begin proposes the configured delay if it is new or longer, and reports whether the log has a delay. A leader calls it
// before it appends. Records that were appended without a delay, or are already released, are not withheld. d may be nil.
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
// log.retention.check.interval.ms ago, however often retention runs. d may be nil.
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

// stamp returns the append time for a new batch that ends at the offset end, and records the clock that was used.
func (d *delivery) stamp(v *view, end kafka.Offset) kafka.Timestamp {
	d.updateSpans(v)
	clock := v.o.Node.Bounds().Late
	d.spans.cover(end, clock)
	return kafka.Timestamp(clock + v.o.Node.Env.Clock.Monotonic().Milliseconds())
}

// updateSpans assigns a clock span to records that another leader has timestamped, and drops the spans of released records.
// Followers do this too, since they may become the leader.
func (d *delivery) updateSpans(v *view) {
	end := v.log.end
	if end.Delay == nil {
		d.spans = nil
		return
	}
	clock := int64(0)
	if e := v.o.Node.Expiry(); e.Steady && !e.Paused {
		clock = v.o.Node.Bounds().Early
	}
	d.spans.cover(end.NextOffset, clock)
	d.spans.keep(min(d.hold(v.log), v.log.high), end.NextOffset)
	for i := range d.spans {
		d.spans[i].clock = cmp.Or(d.spans[i].clock, clock)
	}
}

func (d *delivery) advance(ctx actor.Context, now view) bool {
	v := &now
	if v.leading && !v.closing && !d.dropped {
		d.begin(ctx, v)
	}
	d.updateSpans(v)
	d.release(ctx, v)
	d.grace.note(d.hold(v.log), v.o.Node.Env.Clock.Monotonic(), v.o.Node.Config().RetentionCheck)
	// Ending the delay is a release too, so the feature stays for its grace period.
	return v.cfg.DelayMs > 0 || v.log.flushed.Delay != nil || d.grace.lasts()
}

// release drives the leader's cycle: search for the first record that is not due, propose a release up to that record, and
// wait until it is due.
func (d *delivery) release(ctx actor.Context, v *view) {
	log := v.log.end.Delay
	mayPropose := v.confirmed && !v.closing && !v.adopting && !d.dropped
	if log == nil || !mayPropose {
		d.pending.Cancel()
		return
	}
	from := max(log.Released, v.log.start)
	if from >= v.log.high {
		d.box.Receive(ctx)
		d.found = nil
		return
	}
	first := d.spans.at(from)
	b := releaseInputs{v.term, log.Ms, cmp.Or(first.clock, v.o.Node.Bounds().Early)}
	if b.term != d.inputs.term || b.ms != d.inputs.ms || !sameClock(b.clock, d.inputs.clock) {
		d.pending.Cancel()
		d.inputs = b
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

// search sends the replica itself a ListOffsets by timestamp, which covers memory, segments and tiered objects.
func (d *delivery) search(ctx actor.Context, from, end kafka.Offset, timestamp int64) {
	d.pending = ask.For(d.box, ctx.Self(), ask.NoDeadline, func(to message.ReplyTo) *message.ListOffsets {
		return &message.ListOffsets{ReplyTo: to, Timestamp: timestamp, From: from, Undelayed: true, LeaderEpoch: kafka.NoLeaderEpoch}
	}, func(r *message.ListOffsetsReply, _ error) { d.found = &search{end, r} })
}
