package mirror

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/config"
	"chronik/protocol/extension"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

const (
	maxBackoff     = time.Second
	stoppedBackoff = 3 * time.Second
	// stalledAfter is how long a partition may wait for its next batch, or for a commit, before a stall is reported.
	stalledAfter = time.Minute
	// starvedAfter is how long the source may throttle every fetch before that is reported. It spans two of Kafka's default
	// quota windows.
	starvedAfter = 25 * time.Second
)

// partition is the copy state of a mirror partition, for one term of its leadership on this node. While it has a source, it is
// assigned to a fetcher, waiting in source.unrouted, or stopped.
type partition struct {
	manager  *manager
	group    wal.GroupID
	epoch    kafka.LeaderEpoch
	topic    *cluster.Topic // nil until the image has its Mirror
	index    int32
	position message.MirrorPosition // as the replica last reported it

	source      *source
	fetcher     *fetcher
	sourceEpoch kafka.LeaderEpoch
	routed      uint64 // number of assignments to a fetcher
	polled      bool   // established in the fetch session: a response that omits it means no change
	suspect     bool   // see fetcher.suspects
	served      uint64 // fetcher.responses when it last got batches
	limit       int64  // bytes to ask for

	cursor      cursor
	logStart    kafka.Offset      // the log start offset last sent to the replica
	delayMs     int64             // the delivery delay last sent to the replica; -1 forces the next append
	firstCopy   message.FirstCopy // as last sent to the replica
	tokens      []uint64          // of appends under way
	uncommitted int64
	copied      int64
	advanced    time.Time // when it last committed a batch, or had none to copy
	progress    progress
	tombstones  tombstoneGuard
	keys        keyDoubt
	expiry      expiry
	tieredEnd   kafka.Offset // the source's first local offset, if it was asked for
	hasGaps     bool         // a gap was seen, so the source's log has been compacted
	acceptsGaps bool         // see cluster.ClusterLink.AcceptGaps
	forwards    *forwardQueue

	failure
}

// failure is why a partition is not being copied.
type failure struct {
	problem  string
	stopped  bool
	diverged string // a permanent stop that the log does not have yet
	backoff  time.Duration
	retryAt  time.Duration
	// reason is the current cause for a stop, and since is when it first occurred. Nothing has been copied after that.
	reason *stopReason
	since  time.Duration
	// refusedAt is cursor.start+1 as of the last OFFSET_OUT_OF_RANGE, or 0.
	refusedAt kafka.Offset
}

func newPartition(m *manager, x *message.MirrorLeads) *partition {
	return &partition{manager: m, group: x.Group, epoch: x.Epoch, position: x.Position,
		progress: progress{sourceEnd: kafka.NoOffset}}
}

func (p *partition) setTopic(ref cluster.PartitionRef) {
	if p.topic == ref.Topic {
		return
	}
	if p.topic != nil && p.topic.Mirror.Generation != ref.Topic.Mirror.Generation {
		p.progress = progress{sourceEnd: kafka.NoOffset}
		p.tombstones = tombstoneGuard{}
		p.failure = failure{}
		p.keys = keyDoubt{}
	}
	p.topic, p.index = ref.Topic, int32(ref.Partition.Index)
	cfg, _ := config.EffectiveTopic(p.topic.Configs, p.manager.node.Config()) // valid despite an error
	p.tombstones.compacted, p.tombstones.retentionMs = cfg.Compact, cfg.DeleteRetentionMs
	p.expiry = expiryOf(p.topic.Name, cfg)
}

func (p *partition) attach(s *source) {
	p.acceptsGaps = s.link.AcceptsGaps(p.topic.Name)
	p.source = s
	p.failure = failure{diverged: p.diverged}
	p.advanced = p.manager.now()
	if p.progress.sourceEnd != kafka.NoOffset { // a promotion must not rely on the old sourceEnd
		p.problem = "reconnecting to the source"
	}
	p.keys = keyDoubt{upTo: p.keys.upTo} // forget the last result, so that `link resume` compares the keys again
	s.partitions++
	if p.position.Stopped == "" {
		s.unrouted.add(p)
		s.scheduleLookup()
	}
}

func (p *partition) detach() {
	s := p.source
	if s == nil {
		return
	}
	p.unroute()
	p.manager.keyChecks.cancel(p)
	p.source = nil
	if !p.stopped {
		p.problem = ""
	}
	s.partitions--
	if s.partitions == 0 {
		s.close()
	}
}

func (p *partition) unroute() {
	delete(p.source.unrouted, p)
	if p.fetcher != nil {
		p.fetcher.remove(p)
	}
	p.forwards.refuseQueued(p.manager)
}

// resume resets the cursor to the replica's position. No append may be in flight.
func (p *partition) resume(sourceEpoch kafka.LeaderEpoch) {
	at := &p.position
	p.routed++
	p.sourceEpoch = sourceEpoch
	p.logStart = at.Start
	p.firstCopy = at.FirstCopy
	p.served = 0
	p.limit = minFetch
	p.cursor = cursor{next: at.Next, lastEpoch: at.LastEpoch, lastEnd: at.LastEnd, lastCRC: at.LastCRC}
	p.delayMs = 0
	if at.DelayMs > 0 { // the source may have released records meanwhile, even if its delay is the same again
		p.delayMs = -1
	}
	p.tombstones.stored = timeOf(at.Synced)
	p.keys.upTo = p.keys.end(at)
}

// refresh updates progress from incremental fetch responses that omitted the partition, and so confirmed the source's end.
func (p *partition) refresh() {
	if p.polled && p.fetcher.contact.After(p.progress.contact) {
		p.progress.observe(p.progress.sourceEnd, p.fetcher.contact, p.position.End)
	}
}

func (p *partition) leaveSession() {
	p.refresh()
	p.polled = false
}

// full reports whether fetching must wait for commits.
func (p *partition) full() bool {
	return len(p.tokens) >= maxAppends || p.uncommitted > min(p.manager.memory.share(), 2*maxFetch)
}

// fetched handles the partition's part of the response to a fetch.
func (p *partition) fetched(x *kmsg.FetchResponseTopicPartition, sent time.Time, buffer *sharedBuffer) {
	if err := p.fetchError(x); err != nil {
		p.fail(err)
		return
	}
	p.refresh()
	c, end := &p.cursor, kafka.Offset(x.HighWatermark)
	from, asked := c.next, c.offset()
	f := p.fetcher
	hasRecords := from > p.logStart
	overdue := hasRecords && p.tombstones.overdue(p.manager.now(), p.progress.complete)
	fresh := p.polled && p.tombstones.fresh(p.manager.now(), p.progress.complete) // trust only the current source leader
	got, err := c.advance(x.RecordBatches, rules{end: end, compacted: p.tombstones.compacted, overdue: overdue,
		room: p.manager.memory.share() - f.taken.cost, probeGaps: !p.source.link.Chronik,
		dense: !p.tombstones.compacted && !p.hasGaps && !p.acceptsGaps})
	p.hasGaps = p.hasGaps || (got.gapped && !p.acceptsGaps)
	if got.gapped && p.acceptsGaps && !p.tombstones.compacted {
		p.manager.node.Env.Log.Warn("accepted a gap in the source's log", "link", p.source.link.Name, "topic", p.topic.Name,
			"partition", p.index, "offset", from, "next_offset", c.next)
	}
	if got.compacted && hasRecords && !fresh {
		p.keys.upTo, p.keys.raised = max(p.keys.upTo, c.next), sent
		p.manager.keyChecks.request(p)
	}
	if err != nil && got.bytes == 0 {
		p.progress.sourceEnd = end
		p.fail(err)
		return
	}
	if c.next < c.start && end <= c.start { // the source's log is empty; otherwise its start may lie inside the first batch
		c.next = c.start
	}
	if p.expiry.purged && from > 0 && from < c.start && c.next > from {
		p.manager.node.Env.Log.Info("skipping records that their application has purged at the source", "link", p.source.link.Name,
			"topic", p.topic.Name, "partition", p.index, "offset", from, "next_offset", c.start)
	}
	if len(p.progress.marks) == 0 {
		p.advanced = sent
	}
	// A new leader's watermark may be behind for a moment. An unchecked mirror must not look complete.
	p.polled = !c.recheck && (end >= c.next || got.bytes > 0)
	if p.polled {
		// Keep the failure during a recheck or gap probe: neither shows that the batch that failed is now readable.
		if checking := (c.offset() != asked || got.unconfirmed) && c.next == from && from < end; !checking || p.reason == nil {
			p.failure = failure{}
		}
		p.progress.observe(max(end, c.next), sent, p.position.End)
		p.tombstones.reachedEnd = p.tombstones.reachedEnd || c.next >= end
		p.append(from, got, x, buffer)
	}
	c.recheck = c.recheck || got.unconfirmed
	if c.offset() != asked {
		p.served, f.taken = f.responses, intake{true, f.taken.bytes + got.bytes, f.taken.cost + got.cost()}
	}
	p.limit = resize(p.limit, got.bytes, c.offset() < end)
	p.fetcher.update(p)
}

func (p *partition) fetchError(x *kmsg.FetchResponseTopicPartition) error {
	switch code := kerror.Code(x.ErrorCode); {
	case code == kerror.CorruptMessage:
		return corrupt(p.cursor.offset(), "the source cannot read it")
	case code == kerror.OffsetOutOfRange && p.refusedAt == p.cursor.start+1 && p.cursor.next > 0:
		// The start has not moved between two refusals, so the offset lies beyond the end.
		return fmt.Errorf("%w: it ends before offset %d", errTruncated, p.cursor.next)
	case code == kerror.OffsetOutOfRange:
		p.refusedAt = p.cursor.start + 1
	case code == kerror.None && x.HighWatermark < 0:
		return errOmitted
	case code == kerror.None && extension.DelayOf(&x.UnknownTags).Ms > 0: // below level 5, the mirror would serve waiting records at once
		return p.manager.image.Require(cluster.Level5, "mirroring a topic with "+config.DeliveryDelay)
	}
	return p.refusal(x.ErrorCode)
}

// append sends the replica any new batches, log start offset or delivery delay.
func (p *partition) append(from kafka.Offset, got run, x *kmsg.FetchResponseTopicPartition, buffer *sharedBuffer) {
	logStart := min(kafka.Offset(x.LogStartOffset), p.cursor.next)
	delay := extension.DelayOf(&x.UnknownTags)
	advanced := p.advanceFirstCopy(from)
	if !advanced && from == p.cursor.next && logStart <= p.logStart && delay.Ms == p.delayMs {
		return
	}
	p.logStart, p.delayMs = max(p.logStart, logStart), delay.Ms
	a := &message.AppendMirrored{From: from, Batches: got.batches, SkipTo: p.cursor.next, LogStart: p.logStart,
		Synced: p.tombstones.toStore(p.progress.complete), KeysDoubted: p.doubtToStore(), Delay: &delay, FirstCopy: p.firstCopy}
	if got.bytes > 0 {
		a.Free = buffer.retain()
		if p.uncommitted == 0 {
			p.progress.stamp = timeOf(got.first)
		}
	}
	p.send(a, got)
}

// storeIdle persists Synced and KeysDoubted for an idle compacted partition, which has no appends to carry them.
func (p *partition) storeIdle() {
	if !p.tombstones.compacted || !p.polled || len(p.tokens) > 0 || p.cursor.next == p.logStart {
		return
	}
	p.refresh()
	at, doubt := p.tombstones.toStore(p.progress.complete), p.doubtToStore()
	if at > 0 || doubt != 0 {
		p.send(&message.AppendMirrored{From: p.cursor.next, LogStart: p.logStart, Synced: at, KeysDoubted: doubt}, run{})
	}
}

func (p *partition) storeStop() {
	p.send(&message.AppendMirrored{From: p.position.Next, Stop: p.diverged}, run{})
}

func (p *partition) send(a *message.AppendMirrored, got run) {
	m := p.manager
	m.tokens++
	m.appends[m.tokens] = pendingAppend{partition: p, bytes: got.bytes, cost: got.cost(), newest: timeOf(got.last)}
	m.memory.used += got.cost()
	p.tokens, p.uncommitted = append(p.tokens, m.tokens), p.uncommitted+got.cost()
	a.ReplyTo = message.ReplyTo{PID: m.ctx.Self(), Token: m.tokens}
	a.Epoch = p.epoch
	a.Generation = p.topic.Mirror.Generation
	a.SourceEnd = p.progress.sourceEnd
	if pid := m.node.View.Replica(p.group); pid != nil {
		m.ctx.Send(pid, a)
		return
	}
	a.Send(m.ctx, &message.AppendMirroredReply{Answered: message.Answered{Token: a.Token},
		Reason: kerror.NotLeaderOrFollower, Position: p.position})
}

func (p *partition) appended(a pendingAppend, r *message.AppendMirroredReply) {
	p.setPosition(r.Position)
	if r.Reason != kerror.None {
		p.refused(r.Reason, cmp.Or(r.Message, r.Reason.Error()))
		return
	}
	if a.bytes > 0 {
		p.copied += a.bytes
		p.advanced = p.manager.now()
		p.progress.stamp = a.newest
	}
	if f := p.fetcher; f != nil && f.blocked.has(p) {
		f.update(p)
		f.advance()
	}
}

// refused handles the failure of an append. The fetch before it has reset p.failure.
func (p *partition) refused(code kerror.Code, why string) {
	now := p.manager.monotonic()
	switch {
	case p.fetcher == nil:
		p.retryAt = max(p.retryAt, now+maxBackoff/2)
	case code == kerror.CorruptMessage || code == kerror.MessageTooLarge:
		p.reason, p.since = errUnstorable, now-confirmAfter
		p.fail(fmt.Errorf("%w: %s", errUnstorable, why))
	case code == kerror.InvalidTxnState:
		p.reason, p.since = errPurgedTxn, now-confirmAfter
		p.fail(fmt.Errorf("%w: %s", errPurgedTxn, why))
	default:
		p.backoff = maxBackoff / 2
		p.fail(fmt.Errorf("cannot append to the mirror: %s", why))
	}
}

// setPosition applies a position that the replica has reported.
func (p *partition) setPosition(at message.MirrorPosition) {
	skipped := at.MissingBefore > p.position.MissingBefore
	p.position = at
	p.progress.commit(at.End)
	if skipped && p.fetcher != nil {
		p.fail(errors.New("tiered records were lost here; checking whether the source still has them"))
	}
	if at.Stopped != "" && p.source != nil {
		p.failure = failure{}
		p.unroute()
	}
}

// fail removes the partition from its fetcher and schedules a retry. A stopReason that has persisted for confirmAfter stops
// the partition instead; see stopKind.
func (p *partition) fail(err error) {
	p.unroute()
	now := p.manager.monotonic()
	p.retryAt, p.backoff = now+p.backoff, min(2*p.backoff+lookupEvery, maxBackoff)
	reason, _ := errors.AsType[*stopReason](err)
	if reason != nil && reason != p.reason {
		p.reason, p.since = reason, now
	}
	if reason != nil && now-p.since >= reason.grace(p.manager.image) {
		p.problem = err.Error() + reason.remedy()
		if !p.stopped {
			p.manager.node.Env.Log.Error("mirror stopped", "link", p.source.link.Name, "topic", p.topic.Name,
				"partition", p.index, "error", p.problem)
		}
		p.stopped = true
		switch reason.kind {
		case resumable:
			return
		case permanent:
			p.diverged, p.retryAt = p.problem, now
		case watched:
			p.retryAt = now + stoppedBackoff
		}
	} else if !p.stopped {
		p.problem = err.Error()
	}
	p.source.unrouted.add(p)
	p.source.scheduleLookup()
}

func (p *partition) report(now time.Time) message.MirrorReport {
	p.refresh()
	r := message.MirrorReport{Group: p.group, Epoch: p.epoch, Position: p.position, SourceEnd: p.progress.sourceEnd,
		Contact: kafka.NoTimestamp, LagMs: p.progress.lagMs(now), Bytes: p.copied}
	if !p.progress.contact.IsZero() {
		r.Contact = kafka.Timestamp(now.UnixMilli() - now.Sub(p.progress.contact).Milliseconds())
	}
	if len(p.tokens) > 0 {
		r.Position.Next = max(r.Position.Next, p.cursor.next)
	}
	r.Position.Forwarded = max(r.Position.Forwarded, p.forwards.len())
	if !p.topic.Mirror.Copying() {
		return r
	}
	r.Keys = p.keyReport()
	stop := cmp.Or(p.position.Stopped, p.diverged)
	if p.position.Promoted >= p.topic.Mirror.Generation || p.position.State == cluster.Promoting {
		stop = "its log has a promotion that the metadata lack"
	}
	r.Problem, r.Stopped = cmp.Or(stop, p.problem, p.stall(now)), stop != "" || p.stopped
	if r.Problem != "" && r.LagMs == 0 {
		r.LagMs = -1
	}
	if r.Problem == "" && p.topic.Mirror.State == cluster.Forwarding {
		r.Problem = p.forwards.recentProblem(now)
	}
	return r
}

// stall describes a lack of progress for which there is no error.
func (p *partition) stall(now time.Time) string {
	switch {
	case p.fetcher != nil && p.fetcher.starved(now):
		return "the source throttles every fetch; raise the link's quota there: " +
			"Kafka never returns a batch larger than about 10 s of consumer_byte_rate"
	case p.fetcher == nil || (p.polled && len(p.progress.marks) == 0) || now.Sub(p.advanced) < stalledAfter:
		return ""
	case len(p.tokens) > 0:
		return "the mirror's replicas do not commit; see `chronik-server cluster doctor`"
	case !p.passedOver():
		return ""
	case p.cursor.offset() < p.tieredEnd:
		return fmt.Sprintf("the source does not read offset %d from its tiered storage in time; "+
			"check that storage, or raise remote.fetch.max.wait.ms there", p.cursor.offset())
	}
	return fmt.Sprintf("the source returns no whole batch at offset %d; its log may be corrupt there", p.cursor.offset())
}

// passedOver reports whether so many responses have lacked batches for the partition that it cannot just be awaiting its turn.
func (p *partition) passedOver() bool {
	return p.fetcher.responses > p.served+2*uint64(len(p.fetcher.members))+10
}
