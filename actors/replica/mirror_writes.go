package replica

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health/remedy"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

const (
	// maxForwarded limits a partition's batches in flight to the source, and maxHeldWrites those that wait here. Their bytes
	// count against the node's request memory.
	maxForwarded  = 256
	maxHeldWrites = 16384
	// holdTimeout is how long a batch waits before its producer is told to retry.
	holdTimeout = 5 * time.Second
	// forwardTimeout is for batches without a deadline.
	forwardTimeout = 30 * time.Second
)

var readOnlyText = fmt.Sprintf("the topic is a read-only mirror; write to its source, or run %s", remedy.Promote.With())

const (
	fencedText      = "the topic is fenced, since another cluster takes over its writes; see `chronik-server link status`"
	transactionText = "transactions cannot be forwarded to the source of a mirror; write to the source until the " +
		"topic is promoted"
	ambiguousText = "the producer's id is older than the cluster link, and may be in use at the source; restart the producer"
	orphanText    = "the topic is the read-only mirror of a deleted topic; see `chronik-server link status`"
	delayedText   = "writes to the mirror are delayed by its source or its promotion"
	notCopiedText = "the forwarded batch was not copied back from the source"
)

// mirrorWrites handles this cluster's writes to a read-only partition: it refuses, holds or forwards them.
type mirrorWrites struct {
	*mirror
	held      []heldWrite // in order
	heldIn    cluster.MirrorState
	freed     bool              // a batch was answered since held was last examined
	forwarded []*forwardedWrite // in order
}

type heldWrite struct {
	*message.AppendBatch
	until time.Time
}

// forwardedWrite is a local producer's batch that was forwarded to the source. It is acknowledged once the source has
// returned its offset and a matching mirrored batch is committed here at that offset. The offset alone proves nothing: the
// source may have lost the batch, and stored another one there.
type forwardedWrite struct {
	*message.AppendBatch
	sent   comparedBatch
	token  uint64
	until  time.Time
	answer *message.AppendBatchReply // the source's
	copies []kafka.Offset            // of mirrored batches that match it
}

// add handles a write on the leader. It returns false for a marker that is to be appended as usual.
func (w *mirrorWrites) add(ctx actor.Context, v *view, m *message.AppendBatch) bool {
	if m.Header.Control() {
		return w.dropMarker(ctx, v, m)
	}
	until := v.o.Node.Env.Clock.Now().Add(holdTimeout)
	if !m.Deadline.IsZero() && (m.Deadline.Before(until) || m.Acks == 0) { // with acks=0, nobody retries
		until = m.Deadline
	}
	w.route(ctx, v, heldWrite{m, until})
	return true
}

// dropMarker acknowledges a marker without appending it, since an error would make the coordinator retry for ever. It
// returns false instead if the marker ends a transaction from before the fence, and so must be appended.
func (w *mirrorWrites) dropMarker(ctx actor.Context, v *view, m *message.AppendBatch) bool {
	id := m.Header.ProducerID
	if p := v.log.end.Producers[id]; p != nil && p.Open && !w.want.Copying() && !v.log.end.Mirror.copying() {
		return false
	}
	if w.appender.verifying[id] != nil {
		w.appender.endVerification(ctx, v, id, kerror.ConcurrentTransactions)
	}
	// It may be the retry of a marker that is not committed yet.
	w.appender.afterProposals(ctx, v, &pendingAppend{to: m.ReplyTo, acks: -1, deadline: m.Deadline, base: kafka.NoOffset,
		appendTime: kafka.NoTimestamp, free: m.Free, duplicate: true})
	return true
}

// route refuses, holds or forwards a batch. While a batch is held, its producer's later batches are held too, to keep their
// order.
func (w *mirrorWrites) route(ctx actor.Context, v *view, x heldWrite) {
	m, h := x.AppendBatch, &x.Header
	state := w.state(v)
	ambiguous := h.ProducerID >= 0 && h.ProducerID < w.ambiguousProducers(v)
	original, _ := v.log.end.Producers.check(h)
	switch {
	case original != nil && !ambiguous:
		w.appender.answerDuplicate(ctx, v, m, original)
	// A producer that kept retrying would hold its transaction open, and the switchover waits for that.
	case state == cluster.Fenced && w.want.State == cluster.Fenced && (w.want.Link == "" || h.Transactional()):
		refuseAppend(ctx, v, m, kerror.PolicyViolation, fencedText)
	case state == cluster.Fenced: // the switchover may still be called off
		w.appender.refuseForNow(ctx, v, m, kerror.NotEnoughReplicas, fencedText)
	case state == cluster.Orphaned:
		refuseAppend(ctx, v, m, kerror.PolicyViolation, orphanText)
	case state == cluster.Mirroring:
		refuseAppend(ctx, v, m, kerror.PolicyViolation, readOnlyText)
	case state != cluster.Promoting && h.Transactional():
		refuseAppend(ctx, v, m, kerror.PolicyViolation, transactionText)
	case state == cluster.Forwarding && ambiguous:
		refuseAppend(ctx, v, m, kerror.PolicyViolation, ambiguousText)
	case state == cluster.Forwarding && w.mayForward(v, h):
		w.forward(ctx, v, m)
	case len(w.held) < maxHeldWrites:
		w.held = append(w.held, x)
	default:
		w.reject(ctx, v, m, kerror.NotEnoughReplicas, delayedText)
	}
}

// mayForward reports whether a batch can be forwarded now. A new producer may have only one batch in flight, since the
// source would accept its second batch even if the first had failed.
func (w *mirrorWrites) mayForward(v *view, h *batch.Header) bool {
	sameProducer := func(f *forwardedWrite) bool { return f.Header.ProducerID == h.ProducerID }
	waits := func(x heldWrite) bool { return x.Header.ProducerID == h.ProducerID }
	switch {
	case !w.leads(v) || len(w.forwarded) >= maxForwarded || slices.ContainsFunc(w.held, waits):
		return false
	case h.ProducerID == kafka.NoProducer || v.log.end.Producers[h.ProducerID] != nil:
		return true
	}
	return !slices.ContainsFunc(w.forwarded, sameProducer)
}

func (w *mirrorWrites) forward(ctx actor.Context, v *view, m *message.AppendBatch) {
	code, text := w.appender.mayAppend(v, m)
	switch stopped := v.log.end.Mirror.value().Stopped; {
	case code != kerror.None:
	case m.Refusal != kerror.None:
		code = m.Refusal
	case stopped != "":
		code, text = kerror.PolicyViolation, "the mirror has stopped: "+stopped
	case w.appender.unseen.ranAhead(v.log.end.Producers, &m.Header) || v.o.Node.Mirrors == nil:
		code, text = kerror.NotEnoughReplicas, delayedText
	}
	if code != kerror.None {
		w.appender.refuseForNow(ctx, v, m, code, text)
		return
	}
	to := v.o.request(ctx)
	f := &forwardedWrite{AppendBatch: m, token: to.Token, until: m.Deadline,
		sent: comparedBatch{Header: &m.Header, raw: m.Raw}}
	if now := v.o.Node.Env.Clock.Now(); !f.until.After(now) {
		f.until = now.Add(forwardTimeout)
	}
	w.forwarded = append(w.forwarded, f)
	// The manager gets a copy and accounts for it, since the request may end before it answers.
	ctx.Send(v.o.Node.Mirrors, &message.ForwardBatch{ReplyTo: to,
		Group: v.o.Group, Raw: bytes.Clone(m.Raw), Header: m.Header, Deadline: f.until})
}

func (w *mirrorWrites) sourceAnswered(m *message.AppendBatchReply) {
	if i := slices.IndexFunc(w.forwarded, func(f *forwardedWrite) bool { return f.token == m.Token }); i >= 0 {
		w.forwarded[i].answer = m
	}
}

// noteMirrored records a mirrored batch's offset in the forwarded writes that it matches. The batch may arrive before the
// source's answer.
func (w *mirrorWrites) noteMirrored(h *batch.Header, raw []byte) {
	stored := comparedBatch{Header: h, raw: raw}
	for _, f := range w.forwarded {
		expected := (f.answer == nil && len(f.copies) < 4*maxForwarded) || (f.answer != nil && f.answer.BaseOffset == h.BaseOffset)
		if expected && storedAs(&f.sent, &stored) {
			f.copies = append(f.copies, h.BaseOffset)
		}
	}
}

// forgetUnlogged forgets the copies that did not get into the log.
func (w *mirrorWrites) forgetUnlogged(v *view) {
	for _, f := range w.forwarded {
		f.copies = slices.DeleteFunc(f.copies, func(o kafka.Offset) bool { return o >= v.log.end.NextOffset })
	}
}

// advance answers the forwarded batches whose outcome is known, and routes the held ones again if the state has
// changed or there is new room.
func (w *mirrorWrites) advance(ctx actor.Context, v *view) {
	copies := w.acceptsMirrored(v)
	w.finish(func(f *forwardedWrite) bool { return w.settle(ctx, v, f, copies) })
	state := w.state(v)
	if !w.leads(v) {
		state = ""
	}
	if state == w.heldIn && !w.freed && v.leading && !v.closing {
		return
	}
	held := w.held
	w.held = nil
	w.heldIn = state
	w.freed = false
	for i, x := range held {
		switch {
		case v.closing || !v.leading:
			refuseAppend(ctx, v, x.AppendBatch, kerror.NotLeaderOrFollower, "")
		case !v.readOnly:
			w.appender.append(ctx, v, x.AppendBatch)
		case state == cluster.Forwarding && len(w.forwarded) >= maxForwarded:
			w.held = slices.Insert(held[i:], 0, w.held...)
			return
		default:
			w.route(ctx, v, x)
		}
	}
}

// settle answers a forwarded batch, unless it has to wait. copies is true if more batches may be mirrored.
func (w *mirrorWrites) settle(ctx actor.Context, v *view, f *forwardedWrite, copies bool) (done bool) {
	a := f.answer
	switch {
	case a == nil && (copies || len(f.copies) > 0):
		return false
	case a != nil && a.Reason != kerror.None:
		w.reject(ctx, v, f.AppendBatch, a.Reason, a.Message)
	case a != nil && slices.Contains(f.copies, a.BaseOffset):
		if a.BaseOffset >= v.log.high {
			return false
		}
		w.appender.answerDuplicate(ctx, v, f.AppendBatch, &producerBatch{Base: a.BaseOffset, Timestamp: a.LogAppendTime})
	case a != nil && copies && a.BaseOffset >= v.log.end.NextOffset:
		return false
	default:
		w.reject(ctx, v, f.AppendBatch, kerror.NotEnoughReplicas, notCopiedText)
	}
	return true
}

// finish calls answer for each forwarded batch, and removes those for which it returns true.
func (w *mirrorWrites) finish(answer func(*forwardedWrite) bool) {
	n := len(w.forwarded)
	w.forwarded = slices.DeleteFunc(w.forwarded, answer)
	w.freed = w.freed || len(w.forwarded) < n
}

// reject answers a batch with an error. If the error is retriable, it remembers the batch, so that the producer's later
// batches cannot overtake the retry, even if a promotion forgets the producer.
func (w *mirrorWrites) reject(ctx actor.Context, v *view, m *message.AppendBatch, code kerror.Code, text string) {
	h := &m.Header
	if code.Retriable() && h.ProducerID != kafka.NoProducer && !w.appender.unseen.followsRefused(h) {
		w.appender.unseen.notLetIn(v.log.end.Producers, h, v.o.Node.Env.Clock.Now())
	}
	refuseAppend(ctx, v, m, code, text)
}

func (w *mirrorWrites) failForwarded(ctx actor.Context, v *view, code kerror.Code) {
	w.finish(func(f *forwardedWrite) bool {
		w.reject(ctx, v, f.AppendBatch, code, "")
		return true
	})
}

func (w *mirrorWrites) expire(ctx actor.Context, v *view) {
	due := func(m *message.AppendBatch, until time.Time, code kerror.Code, text string) bool {
		if v.now.Before(until) {
			return false
		}
		w.reject(ctx, v, m, code, text)
		w.freed = true
		return true
	}
	w.finish(func(f *forwardedWrite) bool {
		return due(f.AppendBatch, f.until, kerror.RequestTimedOut, notCopiedText)
	})
	w.held = slices.DeleteFunc(w.held, func(x heldWrite) bool {
		return due(x.AppendBatch, x.until, kerror.NotEnoughReplicas, delayedText)
	})
}
