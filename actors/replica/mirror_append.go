package replica

import (
	"fmt"
	"math"
	"slices"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/extension"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

const (
	// maxMirroredAhead is maxAhead for mirrored batches. It leaves room for a skip before each of them.
	maxMirroredAhead = maxAhead / (batch.HeaderSize + commandSize) * batch.HeaderSize
	// maxMirroredHeld limits the requests that wait for room. Their sender accounts for their memory.
	maxMirroredHeld = 4096
	// maxSourceEpoch is the highest leader epoch accepted from a source. It leaves room for the mirror's terms, which must
	// be higher.
	maxSourceEpoch = math.MaxInt32 - 100*cluster.LossTerms
)

// mirrorAppends appends the source's batches, unchanged and at their own offsets.
type mirrorAppends struct {
	*mirror
	held     []*message.AppendMirrored // waiting for room, in order
	proposed []mirroredAppend          // waiting for their commit, in order
}

type mirroredAppend struct {
	to  message.ReplyTo
	end *pendingAppend // gets the position of its last entry
}

func (a *mirrorAppends) add(ctx actor.Context, v *view, m *message.AppendMirrored) {
	if len(a.held) >= maxMirroredHeld {
		a.refuse(ctx, v, m, kerror.NotEnoughReplicas, tooMuch)
		return
	}
	a.held = append(a.held, m)
}

// advance proposes held requests while there is room, and acknowledges the requests that are committed.
func (a *mirrorAppends) advance(ctx actor.Context, v *view) {
	for len(a.held) > 0 && (!a.leads(v) || a.hasRoom(v, a.held[0])) {
		m := a.held[0]
		a.held = slices.Delete(a.held, 0, 1)
		if code, text := a.append(ctx, v, m); code != kerror.None {
			a.refuse(ctx, v, m, code, text)
			continue
		}
		end := &pendingAppend{duplicate: true, command: true, free: m.Free}
		a.appender.afterProposals(ctx, v, end)
		a.proposed = append(a.proposed, mirroredAppend{m.ReplyTo, end})
	}
	for len(a.proposed) > 0 {
		p := a.proposed[0]
		if at := p.end.at.Index; at == 0 || at > v.log.pos.Index {
			return
		}
		a.proposed = slices.Delete(a.proposed, 0, 1)
		a.reported.offsets = a.offsets(v)
		a.reply(ctx, v, p.to, kerror.None, "")
	}
}

func (a *mirrorAppends) hasRoom(v *view, m *message.AppendMirrored) bool {
	if len(m.Batches) > 0 && v.o.Node.Backlog.Long() {
		return false
	}
	return a.appender.ahead <= 0 || a.appender.ahead+totalSize(m.Batches) <= maxMirroredAhead
}

func totalSize(batches [][]byte) (n int64) {
	for _, b := range batches {
		n += int64(len(b))
	}
	return n
}

// append proposes a request's entries. After an error, some of its batches may be in the log.
func (a *mirrorAppends) append(ctx actor.Context, v *view, m *message.AppendMirrored) (kerror.Code, string) {
	end := v.log.end
	log := end.Mirror.value()
	switch {
	case !a.leads(v) || m.Epoch != v.epoch():
		return kerror.NotLeaderOrFollower, ""
	case !a.acceptsMirrored(v) || m.Generation != a.want.Generation:
		return kerror.PolicyViolation, fmt.Sprintf("the partition is %s in generation %d", a.state(v), a.want.Generation)
	case m.Stop != "":
		a.propose(ctx, v, mirrorChange{Stop: m.Stop})
		return kerror.None, ""
	case log.Stopped != "":
		return kerror.PolicyViolation, log.Stopped
	case v.adopting:
		return kerror.KafkaStorageError, adoptingText
	case m.From != end.NextOffset:
		return kerror.OffsetOutOfRange, fmt.Sprintf("the log ends at offset %d, not %d", end.NextOffset, m.From)
	case totalSize(m.Batches) > maxAhead:
		return kerror.MessageTooLarge, fmt.Sprintf("the batches at offset %d exceed %d bytes", m.From, maxAhead)
	}
	a.followStart(ctx, v, m.LogStart) // first, since it makes room on a full disk
	if v.diskFull && len(m.Batches) > 0 {
		return kerror.KafkaStorageError, diskFullText
	}
	a.followDelay(ctx, v, m.Delay) // before the batches that it holds back
	if log.Term < v.term || log.Copied < m.Generation {
		a.propose(ctx, v, mirrorChange{Copy: m.Generation, Term: v.term})
	}
	if m.KeysDoubted != 0 && m.KeysDoubted != log.KeysDoubted {
		a.propose(ctx, v, mirrorChange{KeysDoubted: m.KeysDoubted})
	}
	if m.FirstCopy.Phase != "" && m.FirstCopy != log.FirstCopy {
		a.propose(ctx, v, mirrorChange{FirstCopy: m.FirstCopy})
	}
	if code, text := a.abortBeforePurged(ctx, v, m); code != kerror.None {
		return code, text
	}
	if log.Gaps && pastGaps(m, end.OpenBytes >= v.cfg.SegmentBytes/8) { // segments without gaps are cheaper to write and to repair
		a.appender.command(ctx, v, command{Kind: cmdRoll})
	}
	for _, raw := range m.Batches {
		if code, text := a.appendBatch(ctx, v, raw, m.LogStart); code != kerror.None {
			return code, text
		}
	}
	a.skip(ctx, v, m.SkipTo, m.LogStart)
	a.followDelay(ctx, v, m.Delay) // the source may have released some of these batches
	a.followStart(ctx, v, m.LogStart)
	if m.Synced > 0 {
		a.propose(ctx, v, mirrorChange{Synced: m.Synced})
	}
	return kerror.None, ""
}

// abortBeforePurged prepares to skip offsets that the source has already deleted. They may have contained the markers of
// transactions that are open here. Every reader of a log derives open transactions from its batches, so each transaction
// gets an abort marker at one of the skipped offsets. The markers are deleted at once, like the transactions' records.
func (a *mirrorAppends) abortBeforePurged(ctx actor.Context, v *view, m *message.AppendMirrored) (kerror.Code, string) {
	end, resumes := v.log.end, m.SkipTo
	if len(m.Batches) > 0 {
		h, _ := batch.ParseHeader(m.Batches[0])
		resumes = h.BaseOffset
	}
	purged := min(resumes, m.LogStart) - end.NextOffset
	if purged <= 0 || len(end.Producers) == 0 {
		return kerror.None, ""
	}
	open := end.inheritedTransactions()
	if kafka.Offset(len(open)) > purged {
		return kerror.InvalidTxnState, fmt.Sprintf("offsets %d to %d may have ended some of %d open transactions",
			end.NextOffset, end.NextOffset+purged-1, len(open))
	}
	for _, t := range open {
		raw := end.Producers.marker(t.Producer, false, end.Producers[t.Producer].LastTimestamp)
		batch.Stamp(raw, end.NextOffset, end.epochAt(end.NextOffset))
		h, _ := batch.ParseHeader(raw)
		a.appender.proposeBatch(ctx, v, &h, raw, &pendingAppend{})
	}
	a.propose(ctx, v, mirrorChange{Forced: true})
	return kerror.None, ""
}

// pastGaps reports whether a request's batches are contiguous and should begin a new segment, after one with offset gaps.
// Until the mirror reaches the source's end, more gaps may follow, so this also requires that the open segment is large.
func pastGaps(m *message.AppendMirrored, large bool) bool {
	next := m.From
	for _, raw := range m.Batches {
		h, _ := batch.ParseHeader(raw)
		if h.BaseOffset != next {
			return false
		}
		next = h.NextOffset()
	}
	return next > m.From && m.SkipTo <= next && (large || next >= m.SourceEnd)
}

// appendBatch validates one of the source's batches, and proposes it at its original offset. start is the source's log
// start.
func (a *mirrorAppends) appendBatch(ctx actor.Context, v *view, raw []byte, start kafka.Offset) (kerror.Code, string) {
	end := v.log.end
	h, ok := batch.ParseHeader(raw)
	badOffsets := h.BaseOffset < end.NextOffset || h.NextOffset() <= h.BaseOffset
	badFields := h.RecordCount < 0 || h.LeaderEpoch > maxSourceEpoch || (h.Transactional() && h.ProducerID < 0)
	if !ok || h.Size != len(raw) || badOffsets || badFields {
		return kerror.CorruptMessage, fmt.Sprintf("the source's batch for offset %d has an invalid header", end.NextOffset)
	}
	switch p := end.Producers[h.ProducerID]; {
	case h.LeaderEpoch >= v.epoch():
		a.raft.RaiseTerm(wal.Term(h.LeaderEpoch) + cluster.LossTerms)
		return kerror.NotLeaderOrFollower, "raising the leader epoch above the source's"
	case p != nil && p.Open && h.Control() && h.RecordCount == 0:
		a.propose(ctx, v, mirrorChange{Stop: fmt.Sprintf("the source compacted the transaction marker at offset %d "+
			"before it was copied", h.BaseOffset)})
		return kerror.PolicyViolation, end.Mirror.Stopped
	case p == nil && h.ProducerID != kafka.NoProducer && !a.admitProducer(ctx, v):
		return kerror.ThrottlingQuotaExceeded, tooManyProducers
	}
	a.skip(ctx, v, h.BaseOffset, start)
	// Rolling a compacted history by its age could give each batch a segment.
	if rollBefore(v, &h, len(a.appender.queue)) && (!end.Mirror.Gaps || end.OpenBytes+int64(h.Size) > v.cfg.SegmentBytes) {
		a.appender.command(ctx, v, command{Kind: cmdRoll})
	}
	a.appender.proposeBatch(ctx, v, &h, raw, &pendingAppend{})
	a.writes.noteMirrored(&h, raw)
	return kerror.None, ""
}

// admitProducer reports whether there is memory for another producer. A history may have far more of them than were
// ever active at once, so under pressure those that can no longer retry are forgotten.
func (a *mirrorAppends) admitProducer(ctx actor.Context, v *view) bool {
	node := v.o.Node
	a.appender.memory.count(node, v.o.Name, v.log.end.Producers)
	known := v.log.end.Producers
	limit := producerLimit(known, node)
	full := node.Usage.Producers.Used()+producerBytes > limit
	// Scanning only when the count is a power of two keeps the amortized cost per producer constant.
	n := len(known)
	powerOfTwo := n&(n-1) == 0
	if full || (powerOfTwo && hasExcessProducers(node, n)) {
		before, idle := kafka.Timestamp(node.Expiry().Now.Add(-longRetry).UnixMilli()), 0
		for _, p := range known {
			if !p.Open && p.LastTimestamp < before {
				idle++
			}
		}
		if idle > n/8 {
			a.propose(ctx, v, mirrorChange{ForgetBefore: before})
			a.appender.memory.count(node, v.o.Name, v.log.end.Producers)
		}
	}
	return roomForProducer(node, v.o.Name, known)
}

// hasExcessProducers reports whether a partition with n producers should forget its idle ones.
func hasExcessProducers(node *actors.Node, n int) bool {
	return n > manyProducers || (n >= fewProducers && producerPressure(node) > 0)
}

// skip advances the log end to the offset to without appending records. Offsets below start, the source's log start, get a
// segment that is deleted at once, so that the next segment has no gap.
func (a *mirrorAppends) skip(ctx actor.Context, v *view, to, start kafka.Offset) {
	for end := v.log.end; end.NextOffset < to; {
		if end.NextOffset >= start {
			a.appender.command(ctx, v, command{Kind: cmdSkip, Offset: to})
			return
		}
		a.appender.command(ctx, v, command{Kind: cmdSkip, Offset: min(to, start)})
		a.followStart(ctx, v, end.NextOffset)
	}
}

// followDelay applies the source's delivery delay, and releases the records that the source has released. source is nil if
// unknown.
func (a *mirrorAppends) followDelay(ctx actor.Context, v *view, source *extension.Delay) {
	if source == nil {
		return
	}
	end := v.log.end
	released := min(end.Delay.hold(), end.NextOffset)
	to := max(released, min(source.Released, end.NextOffset))
	if source.Ms != end.Delay.ms() || to > released {
		a.appender.command(ctx, v, delayCommand(source.Ms, to))
	}
}

// followStart advances the log start to the source's, once the log end has reached that offset.
func (a *mirrorAppends) followStart(ctx actor.Context, v *view, start kafka.Offset) {
	end := v.log.end
	if start <= end.LogStart || start > end.NextOffset {
		return
	}
	if start == end.NextOffset { // only sealed segments are deleted
		a.appender.command(ctx, v, command{Kind: cmdRoll})
	}
	a.appender.command(ctx, v, command{Kind: cmdAdvanceLogStart, Offset: start})
}

// failUnlogged fails the requests that did not get into the log.
func (a *mirrorAppends) failUnlogged(ctx actor.Context, v *view) {
	if i := slices.IndexFunc(a.proposed, func(p mirroredAppend) bool { return p.end.at.Index == 0 }); i >= 0 {
		a.fail(ctx, v, i)
	}
}

// fail answers the requests in proposed[from:] with NotLeaderOrFollower, and removes them.
func (a *mirrorAppends) fail(ctx actor.Context, v *view, from int) {
	for _, p := range a.proposed[from:] {
		a.reply(ctx, v, p.to, kerror.NotLeaderOrFollower, "")
	}
	a.proposed = slices.Delete(a.proposed, from, len(a.proposed))
}

func (a *mirrorAppends) refuse(ctx actor.Context, v *view, m *message.AppendMirrored, code kerror.Code, text string) {
	a.appender.afterProposals(ctx, v, &pendingAppend{duplicate: true, command: true, free: m.Free}) // some batches may be queued
	a.reply(ctx, v, m.ReplyTo, code, text)
}

func (a *mirrorAppends) reply(ctx actor.Context, v *view, to message.ReplyTo, code kerror.Code, text string) {
	to.Send(ctx, &message.AppendMirroredReply{Answered: message.Answered{Token: to.Token}, Reason: code, Message: text,
		Position: a.position(v)})
}
