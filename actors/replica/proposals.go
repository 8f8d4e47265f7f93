package replica

import (
	"slices"
	"sort"
	"sync"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// proposer takes entries for the Raft log.
type proposer interface{ Propose(actor.Context, []byte) }

// proposals tracks a leader's proposals until they are in the log, and acknowledges each once it is as durable as its acks
// require.
type proposals struct {
	raft    proposer
	queue   []*pendingAppend // proposed, not yet seen in the log, in order
	waiters []*pendingAppend // in the log, by index, waiting for their acknowledgement
	ahead   int64            // on a leader: bytes of batches in both that are not applied
	durable wal.Index        // the log is on this disk up to here
}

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

// spareAppends recycles acknowledged pendingAppends. That is safe because only proposals.waiters still referred to them.
var spareAppends = sync.Pool{New: func() any { return new(pendingAppend) }}

// release frees the batch's buffer, once.
func (p *pendingAppend) release() {
	if p.free != nil {
		p.free()
		p.free = nil
	}
}

// command proposes command entries. Like a queued batch, each is applied to the end state at once.
func (q *proposals) command(ctx actor.Context, v *view, commands ...command) {
	for _, c := range commands {
		v.log.end.applyCommand(c)
		q.queue = append(q.queue, &pendingAppend{command: true})
		q.raft.Propose(ctx, c.encode())
	}
}

// proposeBatch proposes a batch that has its offset and epoch.
func (q *proposals) proposeBatch(ctx actor.Context, v *view, h *batch.Header, raw []byte, p *pendingAppend) {
	p.base = h.BaseOffset
	v.log.end.applyBatch(h, raw)
	q.ahead += int64(h.Size)
	q.queue = append(q.queue, p)
	q.raft.Propose(ctx, raw)
}

// appendOwn proposes a batch that no client waits for.
func (q *proposals) appendOwn(ctx actor.Context, v *view, raw []byte) {
	batch.Stamp(raw, v.log.end.NextOffset, v.epoch())
	h, _ := batch.ParseHeader(raw)
	q.proposeBatch(ctx, v, &h, raw, &pendingAppend{})
}

// tooFarAhead reports whether the partition has no room for a batch until more is committed.
func (q *proposals) tooFarAhead(m *message.AppendBatch) bool {
	return q.ahead > 0 && q.ahead+int64(m.Header.Size) > maxAhead
}

// answerDuplicate answers a retry together with its original, but by the retry's own acks: even if the
// original is committed, fewer than min.insync.replicas disks may have it.
func (q *proposals) answerDuplicate(ctx actor.Context, v *view, m *message.AppendBatch, b *producerBatch) {
	if m.Free != nil {
		m.Free()
	}
	if m.Acks == 0 {
		return
	}
	// Like Apache Kafka, the response has the original's timestamp.
	p := &pendingAppend{to: m.ReplyTo, acks: m.Acks, deadline: m.Deadline, base: b.Base, appendTime: b.Timestamp, duplicate: true}
	if at, ok := v.log.indexOf(b.Base); ok {
		q.wait(ctx, v, p, at)
		return
	}
	// The original still waits for the flush: the duplicate is queued directly behind it.
	for i, queued := range q.queue {
		if queued.base == b.Base && !queued.command {
			q.queue = slices.Insert(q.queue, i+1, p)
			return
		}
	}
	panic("BUG: " + v.o.Name + ": a remembered batch is neither in the log nor on its way")
}

// afterProposals makes p wait for all earlier proposals: p gets the log position of the last one, now or once it is
// appended. p must be marked as a duplicate, since it has no entry of its own.
func (q *proposals) afterProposals(ctx actor.Context, v *view, p *pendingAppend) {
	if len(q.queue) > 0 {
		q.queue = append(q.queue, p)
		return
	}
	p.release()
	q.wait(ctx, v, p, v.log.last())
}

// wait gives a duplicate the position of an entry, and answers it when that is durable enough.
func (q *proposals) wait(ctx actor.Context, v *view, p *pendingAppend, at wal.Index) {
	p.at = wal.Position{Index: at, Term: v.term}
	if p.to.PID != nil {
		i := sort.Search(len(q.waiters), func(i int) bool { return q.waiters[i].at.Index > at })
		q.waiters = slices.Insert(q.waiters, i, p)
		q.acknowledgeReady(ctx, v)
	}
}

// pair matches a new log entry with the oldest queued proposal. It gives that proposal and the duplicates behind it the
// entry's position, and moves those that need a reply to waiters.
func (q *proposals) pair(o *kept, e *wal.Entry) {
	if len(q.queue) == 0 {
		panic("BUG: " + o.Name + ": an entry of our own term that nobody proposed")
	}
	for {
		p := q.nextQueued()
		p.at = wal.Position{Index: e.Index, Term: e.Term}
		if p.trace != nil {
			p.trace.Appended = o.Node.Env.Clock.Monotonic()
		}
		p.release()
		if p.to.PID != nil {
			q.waiters = append(q.waiters, p)
		}
		if len(q.queue) == 0 || !q.queue[0].duplicate {
			return
		}
	}
}

// nextQueued pops the oldest proposal. When the queue becomes empty, its last slot is reused to avoid an allocation.
func (q *proposals) nextQueued() *pendingAppend {
	p := q.queue[0]
	q.queue[0] = nil
	if len(q.queue) == 1 {
		q.queue = q.queue[:0]
	} else {
		q.queue = q.queue[1:]
	}
	return p
}

// countAhead counts the bytes of batches that are in the log and not applied.
func (q *proposals) countAhead(v *view) {
	q.ahead = 0
	for i := max(v.log.pos.Index+1, v.log.first); i <= v.log.last(); i++ {
		q.ahead += int64(v.log.row(i).size)
	}
}

// acknowledgeReady answers every append that has become as durable as was asked for.
func (q *proposals) acknowledgeReady(ctx actor.Context, v *view) {
	copies := wal.Index(0)
	least := minInSync(v.cfg, v.log)
	if least > 1 && len(q.waiters) > 0 {
		copies = v.log.replicated(least)
	}
	keep := q.waiters[:0]
	for _, p := range q.waiters {
		ok := p.at.Index <= q.durable
		if ok && p.trace != nil && p.trace.Durable == 0 {
			p.trace.Durable = v.o.Node.Env.Clock.Monotonic()
			if m, done := ctx.Message().(*message.WriteDone); done {
				p.trace.Written = m.Written
			}
		}
		if p.acks == -1 {
			ok = p.at.Index <= v.log.pos.Index && (least <= 1 || p.at.Index <= copies)
		}
		// With one replica, the client's next request must find the record below the high watermark.
		if ok && (p.at.Index <= v.log.pos.Index || !v.log.soleVoter()) {
			p.acknowledge(ctx, v)
			*p = pendingAppend{}
			spareAppends.Put(p)
		} else {
			keep = append(keep, p)
		}
	}
	clear(q.waiters[len(keep):])
	q.waiters = keep
}

// replicated returns the highest index that at least n voters have on disk, including this one.
func (l *partitionLog) replicated(n int) wal.Index {
	var match []wal.Index
	for _, p := range l.raft.Peers() {
		if !p.Learner {
			match = append(match, p.Match)
		}
	}
	slices.Sort(match)
	if len(match) < n {
		return 0
	}
	return match[len(match)-n]
}

// soleVoter reports whether this replica commits by itself.
func (l *partitionLog) soleVoter() bool {
	return len(l.conf().GetVoters()) == 1 && len(l.conf().GetVotersOutgoing()) == 0
}

func (p *pendingAppend) acknowledge(ctx actor.Context, v *view) {
	if p.trace != nil {
		p.trace.Acknowledged = v.o.Node.Env.Clock.Monotonic()
	}
	p.to.Send(ctx, &message.AppendBatchReply{Answered: message.Answered{Token: p.to.Token}, BaseOffset: p.base, LogStartOffset: v.log.start,
		LogAppendTime: p.appendTime, LeaderEpoch: v.epoch(), Trace: p.trace})
}

func (p *pendingAppend) fail(ctx actor.Context, v *view, c kerror.Code) {
	p.to.Send(ctx, &message.AppendBatchReply{Answered: message.Answered{Token: p.to.Token}, Reason: c, BaseOffset: kafka.NoOffset,
		LogAppendTime: kafka.NoTimestamp, LogStartOffset: v.log.start, LeaderEpoch: v.epoch()})
}

// expireWaiters answers appends whose deadline has passed: the record is in the log, but not as durable as
// was asked for. An append is answered early when that durability cannot be reached: coordinators set no
// deadline, and clients, whose own timeout ends with the one that they set, would close the connection and
// send the whole request again.
func (q *proposals) expireWaiters(ctx actor.Context, v *view) {
	q.waiters = slices.DeleteFunc(q.waiters, func(p *pendingAppend) bool {
		applied, late := p.at.Index <= v.log.pos.Index, !p.deadline.IsZero() && !v.now.Before(p.deadline)
		switch {
		case applied && (late || (p.acks == -1 && v.tooFewInSync)):
			p.fail(ctx, v, kerror.NotEnoughReplicasAfterAppend)
		case late:
			p.fail(ctx, v, kerror.RequestTimedOut)
		default:
			return false
		}
		return true
	})
}

// failQueued answers the proposals that are not in the log. They stay in the queue.
func (q *proposals) failQueued(ctx actor.Context, v *view) {
	for _, p := range q.queue {
		p.fail(ctx, v, kerror.NotLeaderOrFollower)
		p.to = message.ReplyTo{}
	}
}

// dropQueued discards the queued proposals, which will never reach the log.
func (q *proposals) dropQueued() {
	for _, p := range q.queue {
		p.release()
	}
	q.queue = nil
}
