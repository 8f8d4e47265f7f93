package replica

import (
	"cmp"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// mirror decides who may write to a partition that has a cluster.Mirror or a mirrorState. On the leader, it logs
// fences and promotions, and reports to the node's mirror manager.
type mirror struct {
	appender *appender
	raft     interface{ RaiseTerm(wal.Term) }
	want     cluster.Mirror // from the metadata, which may be older than the log
	// fenced and promoted are the mirror generations of the latest fence and promotion applied since the replica started.
	fenced, promoted uint32
	dropped          bool // Raft has dropped proposals since the last tick
	reported         mirrorStatus
	appends          mirrorAppends
	writes           mirrorWrites
	compaction       compactionDelay
	reinstateAt      time.Duration // by the monotonic clock; 0 if nothing is due
}

// mirrorStatus is the status last reported to the mirror manager; any change triggers a MirrorLeads. It is zero unless the
// replica leads.
type mirrorStatus struct {
	epoch            kafka.LeaderEpoch
	state            cluster.MirrorState
	fenced, promoted uint32
	forwarding       bool
	offsets          message.Watermarks
	missingBefore    kafka.Offset
}

// state returns the effective mirror state, from the metadata and the end of the log. It is Promoted only once the log
// contains the promotion.
func (m *mirror) state(v *view) cluster.MirrorState {
	log := v.log.end.Mirror.value()
	switch generation := max(log.generation(), m.want.Generation); {
	case log.Promoted == generation:
		return cluster.Promoted
	case log.Sealed == generation:
		return cluster.Promoting
	case m.want.Generation < generation:
		return cluster.Fenced
	case m.want.State == cluster.Promoted:
		return cluster.Promoting
	}
	return m.want.State
}

// acceptsMirrored reports whether the log currently accepts batches from the source.
func (m *mirror) acceptsMirrored(v *view) bool { return m.want.Copying() && m.state(v) == m.want.State }

// leads reports whether the replica is an established leader, in a term above the source's epochs.
func (m *mirror) leads(v *view) bool {
	return v.leading && v.confirmed && !v.closing && v.term >= m.want.Term
}

func (m *mirror) restrict(v view) limits {
	v.readOnly, v.mirrored = m.state(&v) != cluster.Promoted, m.acceptsMirrored(&v)
	v.busy = v.busy || m.dropped || m.aheadOfMetadata(&v) ||
		len(m.appends.held)+len(m.writes.held)+len(m.writes.forwarded) > 0
	v.minTerm = m.want.Term
	v.writes = m
	v.delay = &m.compaction
	return v.limits
}

func (m *mirror) handle(ctx actor.Context, v view, event any) outcome {
	switch x := event.(type) {
	case *message.AppendBatch:
		if m.writes.add(ctx, &v, x) {
			return taken
		}
	case *message.Tick:
		m.dropped = false
		m.writes.expire(ctx, &v)
		m.reinstate(ctx, &v)
	case *message.AppendBatchReply:
		m.writes.sourceAnswered(x)
	case *message.AppendMirrored:
		m.appends.add(ctx, &v, x)
	case *message.MirrorChanged:
		m.want = *x.Mirror
	case *mirrorChange:
		m.fenced, m.promoted = max(m.fenced, x.Fence), max(m.promoted, x.Promote)
	case proposalsDropped:
		m.dropped = true
		m.appends.failUnlogged(ctx, &v)
		m.writes.forgetUnlogged(&v)
	}
	return passed
}

func (m *mirror) advance(ctx actor.Context, now view) bool {
	v := &now
	if m.reported.epoch != 0 && (!m.leads(v) || m.reported.epoch != v.epoch()) {
		m.resign(ctx, v)
	}
	switch {
	case v.closing || !v.leading:
	case v.term < m.want.Term:
		m.raft.RaiseTerm(m.want.Term)
	case v.confirmed && !m.dropped && !v.adopting:
		m.logState(ctx, v)
		v.limits = m.restrict(*v) // held writes follow a promotion at once
	}
	m.appends.advance(ctx, v)
	m.writes.advance(ctx, v)
	if m.leads(v) {
		m.report(ctx, v)
	}
	return true
}

// resign fails the proposed mirror appends and the forwarded writes, and tells the manager that the replica no longer leads.
func (m *mirror) resign(ctx actor.Context, v *view) {
	m.appends.fail(ctx, v, 0)
	m.writes.failForwarded(ctx, v, kerror.NotLeaderOrFollower)
	m.notifyManager(ctx, v, false)
	m.reported = mirrorStatus{}
}

func (m *mirror) propose(ctx actor.Context, v *view, c mirrorChange) {
	m.appender.command(ctx, v, command{Kind: cmdMirror, Mirror: &c})
}

// logState proposes the fence or promotion that the metadata ask for, unless the log has it or a later one.
func (m *mirror) logState(ctx actor.Context, v *view) {
	log, generation := v.log.end.Mirror.value(), m.want.Generation
	switch state := m.state(v); {
	case generation < log.generation():
	case state == cluster.Fenced && log.Fenced < generation:
		m.propose(ctx, v, mirrorChange{Fence: generation})
	case state == cluster.Promoting && !m.want.ReadOnly():
		m.promote(ctx, v)
	}
}

// promote proposes the entries that make the mirror writable: a seal, an abort marker for each of the source's open
// transactions, and the promotion itself.
func (m *mirror) promote(ctx actor.Context, v *view) {
	end := v.log.end
	m.propose(ctx, v, mirrorChange{Seal: m.want.Generation, SealAt: end.NextOffset})
	if end.Mirror.Gaps {
		m.appender.command(ctx, v, command{Kind: cmdRoll})
	}
	now := kafka.Timestamp(v.o.Node.Env.Clock.Now().UnixMilli())
	for _, t := range end.inheritedTransactions() {
		m.appender.appendOwn(ctx, v, end.Producers.marker(t.Producer, false, now))
	}
	c := mirrorChange{Promote: m.want.Generation, Forced: m.want.Forced}
	if end.Mirror.copying() {
		c.ForgetBelow = m.ambiguousProducers(v)
	}
	m.propose(ctx, v, c)
}

// ambiguousProducers returns the id below which both clusters may have assigned the same producer ids. It is 0 for a topic
// that was writable here before, since its producers with such ids are this cluster's.
func (m *mirror) ambiguousProducers(v *view) kafka.ProducerID {
	if v.log.end.Mirror.value().Fenced > 0 {
		return 0
	}
	return v.o.Node.View.Image().ProducerSkip.From
}

func (m *mirror) position(v *view) message.MirrorPosition {
	end := v.log.end
	log, flushed := end.Mirror.value(), v.log.flushed.Mirror.value()
	p := message.MirrorPosition{
		Next: end.NextOffset, Start: v.log.start, Stable: v.log.lastStable(), End: v.log.high,
		LastEpoch: log.Last.Epoch, LastEnd: log.Last.End, LastCRC: log.Last.CRC,
		Synced: cmp.Or(log.Synced, kafka.NoTimestamp), Stopped: log.Stopped, State: m.state(v),
		Fenced: max(m.fenced, flushed.Fenced), Promoted: max(m.promoted, flushed.Promoted),
		Forwarded: len(m.writes.forwarded), MissingBefore: log.MissingBefore, KeysDoubted: log.KeysDoubted, DelayMs: end.Delay.ms(),
		FirstCopy: log.FirstCopy,
	}
	if p.LastEnd == 0 {
		p.LastEpoch = end.epochAt(end.NextOffset)
	}
	if p.Promoted == log.Sealed {
		p.PromotedAt, p.Aborted = log.PromotedAt, log.Aborted
	}
	return p
}

// report sends MirrorLeads if the manager does not know the present status.
func (m *mirror) report(ctx actor.Context, v *view) {
	state := m.state(v)
	now := mirrorStatus{v.epoch(), state, m.fenced, m.promoted, len(m.writes.forwarded) > 0, m.reported.offsets,
		v.log.end.Mirror.value().MissingBefore}
	if state != cluster.Promoted && len(m.appends.proposed) == 0 { // otherwise the next reply carries the offsets
		now.offsets = m.offsets(v)
	}
	if now != m.reported {
		m.reported = now
		m.notifyManager(ctx, v, true)
	}
}

func (m *mirror) offsets(v *view) message.Watermarks {
	return message.Watermarks{High: v.log.high, Stable: v.log.lastStable(), Start: v.log.start}
}

func (m *mirror) notifyManager(ctx actor.Context, v *view, leading bool) {
	if to := v.o.Node.Mirrors; to != nil {
		ctx.Send(to, &message.MirrorLeads{Group: v.o.Group, Epoch: m.reported.epoch, Leading: leading,
			Position: m.position(v)})
	}
}
