package replica

import (
	"slices"
	"sync"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/raftnode"
	"chronik/wal"
)

// pendingAppend is a proposal: a batch with the request that waits for it, or a command, which has neither a
// request nor a buffer to free.
type pendingAppend struct {
	to         message.ReplyTo
	acks       int16
	deadline   time.Time
	base       kafka.Offset
	appendTime kafka.Timestamp
	free       func()
	at         wal.Position          // its position in the log, once it has one
	trace      *message.ProduceTrace // nil unless the batch is sampled
	duplicate  bool
	command    bool
}

// spareAppends has those that were acknowledged. By then, only Replica.waiters referred to them.
var spareAppends = sync.Pool{New: func() any { return new(pendingAppend) }}

// maxAhead limits what is appended and not committed yet, in bytes. It is below Raft's own limit, at which
// Raft silently drops a proposal with everything proposed together with it. The difference leaves room for
// commands: the others may be waiting for one that deletes records.
const maxAhead = raftnode.MaxUncommitted - 1<<20

// tooMuch is the error message for a batch that is refused until more is committed.
const tooMuch = "too much data is waiting for quorum acknowledgement"

const (
	diskFullText = "the broker's disk is full"
	adoptingText = "the partition is adopting records from the object store"
)

// heldBack has the batches with acks=0 that wait for room, in order; at least one.
type heldBack struct {
	batches []*message.AppendBatch
	bytes   int64
}

// append handles AppendBatch. A producer with acks=0 gets no errors: a refusal would lose the batch, and the
// connection with everything on its way there. So if there is no room for such a batch, it waits, and so do
// those after it; the connection is not read in the meantime.
func (r *Replica) append(ctx actor.Context, m *message.AppendBatch) {
	if m.Acks != 0 || !r.g.Leading() || r.held == nil && !r.tooFarAhead(m) {
		r.appendNow(ctx, m)
		return
	}
	held, size := r.held, int64(m.Header.Size)
	if held == nil {
		held = &heldBack{}
	}
	if held.bytes+size > maxAhead {
		r.refuseAppend(ctx, m, kerror.NotEnoughReplicas, tooMuch)
		return
	}
	held.batches, held.bytes = append(held.batches, m), held.bytes+size
	r.held = held
}

// letIn appends the batches that were held back, as far as there is room.
func (r *Replica) letIn(ctx actor.Context) {
	for r.held != nil && !r.tooFarAhead(r.held.batches[0]) {
		r.appendNow(ctx, r.nextHeld())
	}
}

func (r *Replica) nextHeld() *message.AppendBatch {
	h := r.held
	m := h.batches[0]
	h.batches[0] = nil
	h.batches, h.bytes = h.batches[1:], h.bytes-int64(m.Header.Size)
	if len(h.batches) == 0 {
		r.held = nil
	}
	return m
}

// appendNow checks a batch, and proposes it if it may be appended.
func (r *Replica) appendNow(ctx actor.Context, m *message.AppendBatch) {
	if m.Barrier {
		r.appendBarrier(ctx, m)
		return
	}
	if r.mirror.readOnly() && r.g.Leading() && r.mirror.writes.add(ctx, m) {
		return
	}
	refuse := func(c kerror.Code, text string) { r.refuseAppend(ctx, m, c, text) }
	if code, text := r.mayAppend(m); code != kerror.None {
		r.refuseForNow(ctx, m, code, text)
		return
	}
	if r.verified(ctx, m, refuse) {
		r.appendVerified(ctx, m)
	}
}

func (r *Replica) refuseAppend(ctx actor.Context, m *message.AppendBatch, c kerror.Code, text string) {
	r.refuseFrom(ctx, m, c, text, r.log.start)
}

// refuseUnseen refuses a batch that the transaction coordinator does not admit. The response has no log start
// offset, since Apache Kafka has not looked at its log at this point.
func (r *Replica) refuseUnseen(ctx actor.Context, m *message.AppendBatch, c kerror.Code, text string) {
	r.refuseFrom(ctx, m, c, text, kafka.NoOffset)
}

func (r *Replica) refuseFrom(ctx actor.Context, m *message.AppendBatch, c kerror.Code, text string, start kafka.Offset) {
	if m.Free != nil {
		m.Free()
	}
	m.Send(ctx, &message.AppendBatchReply{Answered: message.Answered{Token: m.Token}, Reason: c, Message: text, BaseOffset: kafka.NoOffset,
		LogAppendTime: kafka.NoTimestamp, LogStartOffset: start, LeaderEpoch: r.epoch()})
}

// mayAppend checks everything except the producer's state.
func (r *Replica) mayAppend(m *message.AppendBatch) (kerror.Code, string) {
	switch {
	case !r.g.Leading():
		return kerror.NotLeaderOrFollower, r.noLeaderText()
	case m.LeaderEpoch != kafka.NoLeaderEpoch && m.LeaderEpoch != r.epoch():
		return kerror.NotLeaderOrFollower, "the coordinator's leader epoch is stale"
	case r.diskFull:
		return kerror.KafkaStorageError, diskFullText
	case r.adopting():
		return kerror.KafkaStorageError, adoptingText
	case m.Header.Size > int(r.cfg.MaxMessageBytes) && !m.Coordinator:
		return kerror.MessageTooLarge, ""
	// What a coordinator stores depends on clients, and links between nodes limit the size of frames.
	case m.Header.Size > maxAhead && m.Coordinator:
		return kerror.MessageTooLarge, ""
	case m.Acks == -1 && r.tooFewInSync():
		return kerror.NotEnoughReplicas, ""
	case r.tooFarAhead(m):
		return kerror.NotEnoughReplicas, tooMuch
	case !r.admitsProducer(m):
		return kerror.ThrottlingQuotaExceeded, tooManyProducers
	}
	return kerror.None, ""
}

// tooFarAhead reports whether there is no room for a batch until more is committed.
func (r *Replica) tooFarAhead(m *message.AppendBatch) bool {
	return r.ahead > 0 && r.ahead+int64(m.Header.Size) > maxAhead
}

// appendVerified proposes a batch whose transaction, if any, is known to be open.
func (r *Replica) appendVerified(ctx actor.Context, m *message.AppendBatch) {
	h := m.Header
	dup, code := r.check(m)
	if code != kerror.None {
		r.refuseAppend(ctx, m, code, "")
		return
	}
	if dup != nil {
		r.answerDuplicate(ctx, m, dup)
		return
	}
	if m.Refusal != kerror.None {
		r.refuseForNow(ctx, m, m.Refusal, "")
		return
	}
	p := spareAppends.Get().(*pendingAppend)
	*p = pendingAppend{to: m.ReplyTo, acks: m.Acks, deadline: m.Deadline, base: r.log.end.NextOffset, appendTime: kafka.NoTimestamp, free: m.Free}
	p.trace = m.Trace
	if m.Acks == 0 {
		p.to = message.ReplyTo{}
	}
	if r.cfg.TimestampType == "LogAppendTime" {
		p.appendTime = kafka.Timestamp(r.o.Node.Stamp().UnixMilli())
		batch.StampAppendTime(m.Raw, p.appendTime)
		h, _ = batch.ParseHeader(m.Raw)
	}
	batch.Stamp(m.Raw, p.base, r.epoch())
	h.BaseOffset, h.LeaderEpoch = p.base, r.epoch()
	if r.rollBefore(&h) {
		r.command(ctx, command{Kind: cmdRoll})
	}
	r.chargeProducer(m)
	r.log.end.applyBatch(&h, m.Raw)
	r.ahead += int64(h.Size)
	r.queue = append(r.queue, p)
	r.g.Propose(ctx, m.Raw)
}

// check checks a batch against the producer's state, and returns the original if the batch is a duplicate. A
// marker also ends a verification under way if it may have ended that transaction.
func (r *Replica) check(m *message.AppendBatch) (*producerBatch, kerror.Code) {
	h := m.Header
	if !h.Control() {
		// With transaction version 2, each transaction has its own epoch, and begins with sequence 0. A batch
		// that begins later has overtaken one that was refused or is still under way, and that could not be
		// appended after it any more (KIP-890).
		if t := m.Transaction; t != nil && t.Add && h.BaseSequence > 0 && r.log.end.Producers[h.ProducerID] == nil {
			return nil, kerror.OutOfOrderSequenceNumber
		}
		if r.ranAhead(&h) {
			return nil, kerror.OutOfOrderSequenceNumber
		}
		return r.log.end.Producers.check(&h)
	}
	if r.log.end.Producers[h.ProducerID].supersedes(m.Repeats, h.ProducerEpoch) {
		return nil, kerror.InvalidProducerEpoch // as with version 2
	}
	marker, _ := batch.ParseMarker(m.Raw)
	code := r.log.end.Producers.checkMarker(&h, marker, m.MarkerVersion)
	if v := r.verifying[h.ProducerID]; code == kerror.None && v != nil && (m.MarkerVersion < 2 || h.ProducerEpoch > v.epoch) {
		// The marker may have ended the transaction that is being verified, or it may be a repeated one of
		// the transaction before. So the batches are refused, and their retries verified again. From version
		// 2 on the epochs tell: a marker has the epoch of the next transaction, whose first batch may be here
		// already.
		r.endVerification(r.context(), h.ProducerID, kerror.ConcurrentTransactions)
	}
	return nil, code
}

func (r *Replica) noLeaderText() string {
	if r.g.Role().Leader == 0 {
		return "No leader elected yet"
	}
	return ""
}

// command proposes a command entry. Like a queued batch, it is applied to the end state at once.
func (r *Replica) command(ctx actor.Context, c command) *pendingAppend {
	p := &pendingAppend{command: true}
	r.log.end.applyCommand(c)
	r.queue = append(r.queue, p)
	r.g.Propose(ctx, c.encode())
	return p
}

// answerDuplicate answers a retry together with its original, but by the retry's own acks: even if the
// original is committed, fewer than min.insync.replicas disks may have it.
func (r *Replica) answerDuplicate(ctx actor.Context, m *message.AppendBatch, b *producerBatch) {
	if m.Free != nil {
		m.Free()
	}
	if m.Acks == 0 {
		return
	}
	// Like Apache Kafka, the response has the original's timestamp.
	p := &pendingAppend{to: m.ReplyTo, acks: m.Acks, deadline: m.Deadline, base: b.Base, appendTime: b.Timestamp, duplicate: true}
	if at, ok := r.log.indexOf(b.Base); ok {
		p.at = wal.Position{Index: at, Term: r.g.Role().Term}
		r.wait(p)
		r.acknowledgeReady(ctx)
		return
	}
	// The original still waits for the flush: the duplicate is queued directly behind it.
	for i, q := range r.queue {
		if q.base == b.Base && !q.command {
			r.queue = slices.Insert(r.queue, i+1, p)
			return
		}
	}
	panic("BUG: " + r.o.Name + ": a remembered batch is neither in the log nor on its way")
}

// wait adds an append that is in the log to the waiters, which are sorted by index.
func (r *Replica) wait(p *pendingAppend) {
	i := len(r.waiters)
	for i > 0 && r.waiters[i-1].at.Index > p.at.Index {
		i--
	}
	r.waiters = append(r.waiters, nil)
	copy(r.waiters[i+1:], r.waiters[i:])
	r.waiters[i] = p
}

// Appended implements raftgroup.Machine: entries are at the end of the log now.
func (r *Replica) Appended(entries []wal.Entry, truncated wal.Index, leading bool) {
	if truncated > 0 {
		r.log.cut(truncated)
		r.rebuild(entries[0].Index)
	}
	for i := range entries {
		e := &entries[i]
		r.log.push(e)
		if deletes(e.Data) {
			r.g.Node().Together(e.Index)
		}
		own := leading && e.Term == r.g.Role().Term && (isBatch(e) || isCommand(e))
		if !own {
			applyTo(r.log.end, e)
			continue
		}
		r.pair(e)
	}
}

// pair takes the proposal that became an entry from the queue, where it is the oldest one, together with the
// duplicates behind it.
func (r *Replica) pair(e *wal.Entry) {
	if len(r.queue) == 0 {
		panic("BUG: " + r.o.Name + ": an entry of our own term that nobody proposed")
	}
	for {
		p := r.nextQueued()
		p.at = wal.Position{Index: e.Index, Term: e.Term}
		if p.trace != nil {
			p.trace.Appended = r.o.Node.Env.Clock.Monotonic()
		}
		if p.free != nil {
			p.free()
			p.free = nil
		}
		if p.to.PID != nil {
			r.waiters = append(r.waiters, p)
		}
		if len(r.queue) == 0 || !r.queue[0].duplicate {
			return
		}
	}
}

// nextQueued takes the oldest proposal from the queue. The place of the last one is used again.
func (r *Replica) nextQueued() *pendingAppend {
	p := r.queue[0]
	if r.queue[0] = nil; len(r.queue) == 1 {
		r.queue = r.queue[:0]
	} else {
		r.queue = r.queue[1:]
	}
	return p
}

// Dropped implements raftgroup.Machine: the newest n proposals never get into the log.
func (r *Replica) Dropped(n int) {
	ctx := r.context()
	for _, p := range r.queue {
		if p.free != nil {
			p.free()
		}
		r.fail(ctx, p, kerror.NotLeaderOrFollower)
	}
	r.queue = nil
	r.countAhead()
	r.rebuild(r.log.last() + 1)
	r.endDeletes(ctx, func(d *pendingDelete) bool { return d.before > r.log.end.LogStart }, kerror.NotLeaderOrFollower)
	if r.mirror != nil {
		r.mirror.proposalsDropped(ctx)
	}
}

// countAhead counts the bytes of batches that are in the log and not applied.
func (r *Replica) countAhead() {
	r.ahead = 0
	for i := max(r.g.Applied()+1, r.log.first); i <= r.log.last(); i++ {
		r.ahead += int64(r.log.row(i).size)
	}
}

// rebuild computes the end state again, from flushed and all later entries below an index.
func (r *Replica) rebuild(until wal.Index) {
	s := r.log.flushed.clone()
	for i := r.log.flushedTo.Index + 1; i < until; i++ {
		e, ok := r.g.Node().Entry(i)
		if !ok {
			panic("BUG: " + r.o.Name + ": an entry that is not in segments left memory")
		}
		applyTo(s, &e)
	}
	r.log.end = s
}

// Durable implements raftgroup.Machine.
func (r *Replica) Durable(index wal.Index, term wal.Term) {
	r.durable = wal.Position{Index: index, Term: term}
	r.acknowledgeReady(r.context())
}

// acknowledgeReady answers every append that has become as durable as was asked for.
func (r *Replica) acknowledgeReady(ctx actor.Context) {
	copies := wal.Index(0)
	least := r.minInSync()
	if least > 1 && len(r.waiters) > 0 {
		copies = r.replicated(least)
	}
	keep := r.waiters[:0]
	for _, p := range r.waiters {
		ok := p.at.Index <= r.durable.Index
		if ok && p.trace != nil && p.trace.Durable == 0 {
			p.trace.Durable = r.o.Node.Env.Clock.Monotonic()
			if m, done := ctx.Message().(*message.WriteDone); done {
				p.trace.Written = m.Written
			}
		}
		if p.acks == -1 {
			ok = p.at.Index <= r.g.Applied() && (least <= 1 || p.at.Index <= copies)
		}
		// With one replica, the client's next request must find the record below the high watermark.
		if ok && (p.at.Index <= r.g.Applied() || !r.soleVoter()) {
			r.acknowledge(ctx, p)
			*p = pendingAppend{}
			spareAppends.Put(p)
		} else {
			keep = append(keep, p)
		}
	}
	clear(r.waiters[len(keep):])
	r.waiters = keep
}

func (r *Replica) acknowledge(ctx actor.Context, p *pendingAppend) {
	if p.trace != nil {
		p.trace.Acknowledged = r.o.Node.Env.Clock.Monotonic()
	}
	p.to.Send(ctx, &message.AppendBatchReply{Answered: message.Answered{Token: p.to.Token}, BaseOffset: p.base, LogStartOffset: r.log.start,
		LogAppendTime: p.appendTime, LeaderEpoch: r.epoch(), Trace: p.trace})
}

func (r *Replica) fail(ctx actor.Context, p *pendingAppend, c kerror.Code) {
	p.to.Send(ctx, &message.AppendBatchReply{Answered: message.Answered{Token: p.to.Token}, Reason: c, BaseOffset: kafka.NoOffset,
		LogAppendTime: kafka.NoTimestamp, LogStartOffset: r.log.start, LeaderEpoch: r.epoch()})
}

// tooFewInSync reports whether there are fewer in-sync replicas than min.insync.replicas. A new leader does
// not know yet, and returns false; the check after the append still applies.
func (r *Replica) tooFewInSync() bool {
	return r.now.Sub(r.isr.since) > silent && len(r.isr.members) < r.minInSync()
}

// minInSync returns min.insync.replicas or, as in Apache Kafka, the number of replicas if that is less.
// Otherwise nobody could write to topics with few replicas, and groups would not work on a single node.
func (r *Replica) minInSync() int { return min(r.cfg.MinInsyncReplicas, len(r.conf.GetVoters())) }

// expireWaiters answers appends whose deadline has passed: the record is in the log, but not as durable as
// was asked for. An append is answered early when that durability cannot be reached: coordinators set no
// deadline, and clients, whose own timeout ends with the one that they set, would close the connection and
// send the whole request again.
func (r *Replica) expireWaiters(ctx actor.Context) {
	keep := r.waiters[:0]
	for _, p := range r.waiters {
		switch {
		case p.acks == -1 && p.at.Index <= r.g.Applied() && r.tooFewInSync():
			r.fail(ctx, p, kerror.NotEnoughReplicasAfterAppend)
		case p.deadline.IsZero() || r.now.Before(p.deadline):
			keep = append(keep, p)
		case p.at.Index <= r.g.Applied():
			r.fail(ctx, p, kerror.NotEnoughReplicasAfterAppend)
		default:
			r.fail(ctx, p, kerror.RequestTimedOut)
		}
	}
	clear(r.waiters[len(keep):])
	r.waiters = keep
	for r.held != nil && !r.now.Before(r.held.batches[0].Deadline) {
		r.refuseAppend(ctx, r.nextHeld(), kerror.RequestTimedOut, "")
	}
}

// failAll refuses all appends that wait: this replica no longer leads, and their outcome is unknown.
func (r *Replica) failAll(ctx actor.Context) {
	for r.held != nil {
		r.refuseAppend(ctx, r.nextHeld(), kerror.NotLeaderOrFollower, "")
	}
	for _, p := range r.waiters {
		r.fail(ctx, p, kerror.NotLeaderOrFollower)
	}
	r.waiters = nil
}
