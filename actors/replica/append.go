package replica

import (
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/raftnode"
)

// maxAhead limits what is appended and not committed yet, in bytes. It is below Raft's own limit, at which
// Raft silently drops a proposal with everything proposed together with it. The difference leaves room for
// commands: the others may be waiting for one that deletes records.
const maxAhead = raftnode.MaxUncommitted - 1<<20

const (
	tooMuch      = "too much data is waiting for quorum acknowledgement"
	diskFullText = "the broker's disk is full"
	adoptingText = "the partition is adopting records from the object store"
)

// appender decides which batches of clients and coordinators are proposed, and in which order.
type appender struct {
	proposals
	held      *heldBack // nil: nothing
	verifying map[kafka.ProducerID]*verification
	unseen    unseenBatches
	memory    producerMemory

	pause *writePause
}

// heldBack has the batches that wait for room, in order; at least one.
type heldBack struct {
	batches  []*message.AppendBatch
	bytes    int64
	withAcks int // how many of them expect a response
}

// precedes reports whether a new batch must stay behind the held ones.
func (h *heldBack) precedes(m *message.AppendBatch) bool {
	return h != nil && !m.Coordinator && (m.Acks == 0 || h.withAcks > 0)
}

// mustWait reports whether a batch waits for room. It keeps its request's memory meanwhile, which slows the producer.
//
// With acks=0, a refusal would lose the batch, and the connection with everything on its way there. Other batches wait
// only for the node's memory, and only with a quorum in sync: stuck partitions must not hold the memory for requests.
func (a *appender) mustWait(v *view, m *message.AppendBatch, uncounted int64) bool {
	if m.Acks == 0 {
		return a.tooFarAhead(m) || a.lacksMemory(v, m, uncounted)
	}
	return !v.noQuorum && !a.tooFarAhead(m) && a.lacksMemory(v, m, uncounted)
}

// append handles AppendBatch.
func (a *appender) append(ctx actor.Context, v *view, m *message.AppendBatch) {
	waits := v.leading && (a.held.precedes(m) || a.mustWait(v, m, 0))
	if !waits {
		a.appendNow(ctx, v, m)
		return
	}
	size := int64(m.Header.Size)
	if a.held == nil {
		a.held = &heldBack{}
	} else if a.held.bytes+size > maxAhead {
		a.refuseForNow(ctx, v, m, kerror.NotEnoughReplicas, tooMuch)
		return
	}
	a.held.batches = append(a.held.batches, m)
	a.held.bytes += size
	if m.Acks != 0 {
		a.held.withAcks++
	}
}

// letIn appends or refuses the held batches that need not wait any longer.
func (a *appender) letIn(ctx actor.Context, v *view) {
	counted := a.ahead
	for a.held != nil && !a.mustWait(v, a.held.batches[0], a.ahead-counted) {
		a.appendNow(ctx, v, a.nextHeld())
	}
}

func (a *appender) nextHeld() *message.AppendBatch {
	h := a.held
	m := h.batches[0]
	h.batches[0] = nil
	h.batches, h.bytes = h.batches[1:], h.bytes-int64(m.Header.Size)
	if m.Acks != 0 {
		h.withAcks--
	}
	if len(h.batches) == 0 {
		a.held = nil
	}
	return m
}

// appendNow checks a batch, and proposes it if it may be appended.
func (a *appender) appendNow(ctx actor.Context, v *view, m *message.AppendBatch) {
	if m.Barrier {
		a.appendBarrier(ctx, v, m)
		return
	}
	if v.readOnly && v.leading && v.writes.handle(ctx, *v, m) == taken {
		return
	}
	if code, text := a.mayAppend(v, m); code != kerror.None {
		a.refuseForNow(ctx, v, m, code, text)
		return
	}
	if a.verified(ctx, v, m) {
		a.appendVerified(ctx, v, m)
	}
}

func refuseAppend(ctx actor.Context, v *view, m *message.AppendBatch, c kerror.Code, text string) {
	refuseFrom(ctx, v, m, c, text, v.log.start)
}

func refuseFrom(ctx actor.Context, v *view, m *message.AppendBatch, c kerror.Code, text string, start kafka.Offset) {
	if m.Free != nil {
		m.Free()
	}
	m.Send(ctx, &message.AppendBatchReply{Answered: message.Answered{Token: m.Token}, Reason: c, Message: text, BaseOffset: kafka.NoOffset,
		LogAppendTime: kafka.NoTimestamp, LogStartOffset: start, LeaderEpoch: v.epoch(),
		Group: v.o.Group, Records: m.Header.RecordCount})
}

// mayAppend checks everything except the producer's state.
func (a *appender) mayAppend(v *view, m *message.AppendBatch) (kerror.Code, string) {
	switch {
	case !v.leading && v.leader == 0:
		return kerror.NotLeaderOrFollower, "No leader elected yet"
	case !v.leading:
		return kerror.NotLeaderOrFollower, ""
	case m.LeaderEpoch != kafka.NoLeaderEpoch && m.LeaderEpoch != v.epoch():
		return kerror.NotLeaderOrFollower, "the coordinator's leader epoch is stale"
	case v.diskFull:
		return kerror.KafkaStorageError, diskFullText
	case v.adopting:
		return kerror.KafkaStorageError, adoptingText
	case m.Header.Size > int(v.cfg.MaxMessageBytes) && !m.Coordinator:
		return kerror.MessageTooLarge, ""
	// What a coordinator stores depends on clients, and links between nodes limit the size of frames.
	case m.Header.Size > maxAhead && m.Coordinator:
		return kerror.MessageTooLarge, ""
	case m.Acks == -1 && v.tooFewInSync:
		return kerror.NotEnoughReplicas, ""
	case a.tooFarAhead(m), v.noQuorum && a.lacksMemory(v, m, 0):
		return kerror.NotEnoughReplicas, tooMuch
	case !admitsProducer(v.o.Node, v.o.Name, v.log.end.Producers, m):
		return kerror.ThrottlingQuotaExceeded, tooManyProducers
	}
	return kerror.None, ""
}

// appendVerified proposes a batch whose transaction, if any, is known to be open.
func (a *appender) appendVerified(ctx actor.Context, v *view, m *message.AppendBatch) {
	h := m.Header
	dup, code := a.check(ctx, v, m)
	if code != kerror.None {
		refuseAppend(ctx, v, m, code, "")
		return
	}
	if dup != nil {
		a.answerDuplicate(ctx, v, m, dup)
		return
	}
	if m.Refusal != kerror.None {
		a.refuseForNow(ctx, v, m, m.Refusal, "")
		return
	}
	if a.pause.active(v.o) && !h.Control() {
		a.refuseForNow(ctx, v, m, kerror.NotEnoughReplicas, "the topic is being deleted")
		return
	}
	p := spareAppends.Get().(*pendingAppend)
	*p = pendingAppend{to: m.ReplyTo, acks: m.Acks, deadline: m.Deadline, base: v.log.end.NextOffset, appendTime: kafka.NoTimestamp, free: m.Free}
	p.trace = m.Trace
	if m.Acks == 0 {
		p.to = message.ReplyTo{}
	}
	if v.delayer.begin(ctx, v) {
		p.appendTime = v.delayer.stamp(v, p.base+h.NextOffset()-h.BaseOffset)
	} else if v.cfg.TimestampType == "LogAppendTime" {
		p.appendTime = kafka.Timestamp(v.o.Node.Stamp().UnixMilli())
	}
	if p.appendTime != kafka.NoTimestamp {
		batch.StampAppendTime(m.Raw, p.appendTime)
		h, _ = batch.ParseHeader(m.Raw)
	}
	batch.Stamp(m.Raw, p.base, v.epoch())
	h.BaseOffset, h.LeaderEpoch = p.base, v.epoch()
	if rollBefore(v, &h, len(a.queue)) {
		a.command(ctx, v, command{Kind: cmdRoll})
	}
	if h.Control() {
		a.command(ctx, v, trackRecordsEnd(v)...)
	}
	a.memory.charge(v.o.Node, v.log.end.Producers, m)
	a.proposeBatch(ctx, v, &h, m.Raw, p)
}

// check checks a batch against the producer's state, and returns the original if the batch is a duplicate. A
// marker also ends a verification under way if it may have ended that transaction.
func (a *appender) check(ctx actor.Context, v *view, m *message.AppendBatch) (*producerBatch, kerror.Code) {
	h := m.Header
	if !h.Control() {
		// With transaction version 2, each transaction has its own epoch, and begins with sequence 0. A batch
		// that begins later has overtaken one that was refused or is still under way, and that could not be
		// appended after it any more (KIP-890).
		if t := m.Transaction; t != nil && t.Add && h.BaseSequence > 0 && v.log.end.Producers[h.ProducerID] == nil {
			return nil, kerror.OutOfOrderSequenceNumber
		}
		if a.unseen.ranAhead(v.log.end.Producers, &h) {
			return nil, kerror.OutOfOrderSequenceNumber
		}
		return v.log.end.Producers.check(&h)
	}
	if v.log.end.Producers[h.ProducerID].supersedes(m.Repeats, h.ProducerEpoch) {
		return nil, kerror.InvalidProducerEpoch // as with version 2
	}
	marker, _ := batch.ParseMarker(m.Raw)
	code := v.log.end.Producers.checkMarker(&h, marker, m.MarkerVersion)
	if x := a.verifying[h.ProducerID]; code == kerror.None && x != nil && (m.MarkerVersion < 2 || h.ProducerEpoch > x.epoch) {
		// The marker may have ended the transaction that is being verified, or it may be a repeated one of
		// the transaction before. So the batches are refused, and their retries verified again. From version
		// 2 on the epochs tell: a marker has the epoch of the next transaction, whose first batch may be here
		// already.
		a.endVerification(ctx, v, h.ProducerID, kerror.ConcurrentTransactions)
	}
	return nil, code
}

// failAll refuses all appends that wait: this replica no longer leads, and their outcome is unknown.
func (a *appender) failAll(ctx actor.Context, v *view) {
	for a.held != nil {
		refuseAppend(ctx, v, a.nextHeld(), kerror.NotLeaderOrFollower, "")
	}
	for _, p := range a.waiters {
		p.fail(ctx, v, kerror.NotLeaderOrFollower)
	}
	a.waiters = nil
}

// appendBarrier answers an AppendBatch without a batch when the last proposal would be acknowledged with acks=1.
// Like a duplicate, it waits at the position of that proposal, and adds no entry.
func (a *appender) appendBarrier(ctx actor.Context, v *view, m *message.AppendBatch) {
	p := &pendingAppend{to: m.ReplyTo, acks: 1, deadline: m.Deadline, base: kafka.NoOffset, appendTime: kafka.NoTimestamp, duplicate: true}
	if !v.leading {
		p.fail(ctx, v, kerror.NotLeaderOrFollower)
		return
	}
	a.afterProposals(ctx, v, p)
}

// expire answers the appends whose deadline has passed.
func (a *appender) expire(ctx actor.Context, v *view) {
	a.expireWaiters(ctx, v)
	for a.held != nil && !v.now.Before(a.held.batches[0].Deadline) {
		a.refuseForNow(ctx, v, a.nextHeld(), kerror.RequestTimedOut, "")
	}
}
