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
	// maxForwarded and maxHeldWrites limit a partition's batches at the source, and those that wait. Their bytes count
	// in the node's request memory.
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
	delayedText   = "writes to the mirror are delayed by its source or its promotion"
	notCopiedText = "the forwarded batch was not copied back from the source"
)

// mirrorWrites handles this cluster's writes to a read-only partition: it refuses, holds or forwards them.
type mirrorWrites struct {
	*mirror
	held      []heldWrite // in order
	heldIn    cluster.MirrorState
	freed     bool              // a forwarded batch was answered since held was looked at
	forwarded []*forwardedWrite // in order
}

type heldWrite struct {
	*message.AppendBatch
	until time.Time
}

// forwardedWrite is acknowledged when the source has named its offset, and a copy of it is committed at that offset.
// The offset alone proves nothing: the source may have lost the batch, and stored another one there.
type forwardedWrite struct {
	*message.AppendBatch
	sent   comparedBatch
	token  uint64
	until  time.Time
	answer *message.AppendBatchReply // the source's
	copies []kafka.Offset            // of mirrored batches that match it
}

// add takes a write on the leader. It returns false for a marker that is to be appended as usual.
func (w *mirrorWrites) add(ctx actor.Context, m *message.AppendBatch) bool {
	if m.Header.Control() {
		return w.dropMarker(ctx, m)
	}
	until := w.r.o.Node.Env.Clock.Now().Add(holdTimeout)
	if !m.Deadline.IsZero() && (m.Deadline.Before(until) || m.Acks == 0) { // with acks=0, nobody retries
		until = m.Deadline
	}
	w.route(ctx, heldWrite{m, until})
	return true
}

// dropMarker acknowledges a marker without appending it, unless it ends a transaction from before the fence. An error
// would make the coordinator retry for ever.
func (w *mirrorWrites) dropMarker(ctx actor.Context, m *message.AppendBatch) bool {
	r, id := w.r, m.Header.ProducerID
	if p := r.log.end.Producers[id]; p != nil && p.Open && !w.want.Copying() && !r.log.end.Mirror.copying() {
		return false
	}
	if r.verifying[id] != nil {
		r.endVerification(ctx, id, kerror.ConcurrentTransactions)
	}
	// It may be the retry of a marker that is not committed yet.
	r.afterProposals(&pendingAppend{to: m.ReplyTo, acks: -1, deadline: m.Deadline, base: kafka.NoOffset,
		appendTime: kafka.NoTimestamp, free: m.Free, duplicate: true})
	return true
}

// route refuses, holds or forwards a batch. Whatever holds one also holds its producer's later ones.
func (w *mirrorWrites) route(ctx actor.Context, x heldWrite) {
	r, m, h, state := w.r, x.AppendBatch, &x.Header, w.state()
	ambiguous := h.ProducerID >= 0 && h.ProducerID < w.ambiguousProducers()
	original, _ := r.log.end.Producers.check(h)
	switch {
	case original != nil && !ambiguous:
		r.answerDuplicate(ctx, m, original)
	// A producer that kept retrying would hold its transaction open, and the switchover waits for that.
	case state == cluster.Fenced && w.want.State == cluster.Fenced && (w.want.Link == "" || h.Transactional()):
		r.refuseAppend(ctx, m, kerror.PolicyViolation, fencedText)
	case state == cluster.Fenced: // the switchover may still be called off
		r.refuseForNow(ctx, m, kerror.NotEnoughReplicas, fencedText)
	case state == cluster.Mirroring:
		r.refuseAppend(ctx, m, kerror.PolicyViolation, readOnlyText)
	case state != cluster.Promoting && h.Transactional():
		r.refuseAppend(ctx, m, kerror.PolicyViolation, transactionText)
	case state == cluster.Forwarding && ambiguous:
		r.refuseAppend(ctx, m, kerror.PolicyViolation, ambiguousText)
	case state == cluster.Forwarding && w.mayForward(h):
		w.forward(ctx, m)
	case len(w.held) < maxHeldWrites:
		w.held = append(w.held, x)
	default:
		w.retry(ctx, m, kerror.NotEnoughReplicas, delayedText)
	}
}

// mayForward reports whether a batch can go now. A producer's first batch goes alone: the source would accept the
// second one even if the first had failed.
func (w *mirrorWrites) mayForward(h *batch.Header) bool {
	first := func(f *forwardedWrite) bool { return f.Header.ProducerID == h.ProducerID }
	waits := func(x heldWrite) bool { return x.Header.ProducerID == h.ProducerID }
	switch {
	case !w.leads() || len(w.forwarded) >= maxForwarded || slices.ContainsFunc(w.held, waits):
		return false
	case h.ProducerID == kafka.NoProducer || w.r.log.end.Producers[h.ProducerID] != nil:
		return true
	}
	return !slices.ContainsFunc(w.forwarded, first)
}

func (w *mirrorWrites) forward(ctx actor.Context, m *message.AppendBatch) {
	r := w.r
	code, text := r.mayAppend(m)
	switch stopped := r.log.end.Mirror.value().Stopped; {
	case code != kerror.None:
	case m.Refusal != kerror.None:
		code = m.Refusal
	case stopped != "":
		code, text = kerror.PolicyViolation, "the mirror has stopped: "+stopped
	case r.ranAhead(&m.Header) || r.o.Node.Mirrors == nil:
		code, text = kerror.NotEnoughReplicas, delayedText
	}
	if code != kerror.None {
		r.refuseForNow(ctx, m, code, text)
		return
	}
	r.nextLookup++
	f := &forwardedWrite{AppendBatch: m, token: r.nextLookup, until: m.Deadline,
		sent: comparedBatch{Header: &m.Header, raw: m.Raw}}
	if now := r.o.Node.Env.Clock.Now(); !f.until.After(now) {
		f.until = now.Add(forwardTimeout)
	}
	w.forwarded = append(w.forwarded, f)
	// The manager gets a copy and accounts for it, since the request may end before it answers.
	ctx.Send(r.o.Node.Mirrors, &message.ForwardBatch{ReplyTo: message.ReplyTo{PID: ctx.Self(), Token: f.token},
		Group: r.o.Group, Raw: bytes.Clone(m.Raw), Header: m.Header, Deadline: f.until})
}

func (w *mirrorWrites) sourceAnswered(m *message.AppendBatchReply) {
	if i := slices.IndexFunc(w.forwarded, func(f *forwardedWrite) bool { return f.token == m.Token }); i >= 0 {
		w.forwarded[i].answer = m
	}
}

// copied notes a mirrored batch. It may arrive before the source's answer.
func (w *mirrorWrites) copied(h *batch.Header, raw []byte) {
	stored := comparedBatch{Header: h, raw: raw}
	for _, f := range w.forwarded {
		expected := f.answer == nil && len(f.copies) < 4*maxForwarded || f.answer != nil && f.answer.BaseOffset == h.BaseOffset
		if expected && storedAs(&f.sent, &stored) {
			f.copies = append(f.copies, h.BaseOffset)
		}
	}
}

// forgetUnlogged forgets the copies that did not get into the log.
func (w *mirrorWrites) forgetUnlogged() {
	for _, f := range w.forwarded {
		f.copies = slices.DeleteFunc(f.copies, func(o kafka.Offset) bool { return o >= w.r.log.end.NextOffset })
	}
}

// advance answers the forwarded batches whose outcome is known, and looks at the held ones again if that may help.
func (w *mirrorWrites) advance(ctx actor.Context) {
	r, copies := w.r, w.copies()
	w.finish(func(f *forwardedWrite) bool { return w.settle(ctx, f, copies) })
	state := w.state()
	if !w.leads() {
		state = ""
	}
	if state == w.heldIn && !w.freed && r.g.Leading() && !r.closing {
		return
	}
	held := w.held
	w.held, w.heldIn, w.freed = nil, state, false
	for i, x := range held {
		switch {
		case r.closing || !r.g.Leading():
			r.refuseAppend(ctx, x.AppendBatch, kerror.NotLeaderOrFollower, "")
		case !w.readOnly():
			r.append(ctx, x.AppendBatch)
		case state == cluster.Forwarding && len(w.forwarded) >= maxForwarded:
			w.held = slices.Insert(held[i:], 0, w.held...)
			return
		default:
			w.route(ctx, x)
		}
	}
}

// settle answers a forwarded batch, unless it has to wait. copies says whether more batches may be mirrored.
func (w *mirrorWrites) settle(ctx actor.Context, f *forwardedWrite, copies bool) (done bool) {
	r, a := w.r, f.answer
	switch {
	case a == nil && (copies || len(f.copies) > 0):
		return false
	case a != nil && a.Reason != kerror.None:
		w.retry(ctx, f.AppendBatch, a.Reason, a.Message)
	case a != nil && slices.Contains(f.copies, a.BaseOffset):
		if a.BaseOffset >= r.log.high {
			return false
		}
		r.answerDuplicate(ctx, f.AppendBatch, &producerBatch{Base: a.BaseOffset, Timestamp: a.LogAppendTime})
	case a != nil && copies && a.BaseOffset >= r.log.end.NextOffset:
		return false
	default:
		w.retry(ctx, f.AppendBatch, kerror.NotEnoughReplicas, notCopiedText)
	}
	return true
}

// finish removes the forwarded batches that answer has answered.
func (w *mirrorWrites) finish(answer func(*forwardedWrite) bool) {
	n := len(w.forwarded)
	w.forwarded = slices.DeleteFunc(w.forwarded, answer)
	w.freed = w.freed || len(w.forwarded) < n
}

// retry refuses a batch. If it will come again, its producer's later ones must not overtake it, even if the promotion
// forgets the producer.
func (w *mirrorWrites) retry(ctx actor.Context, m *message.AppendBatch, code kerror.Code, text string) {
	r, h := w.r, &m.Header
	if code.Retriable() && h.ProducerID != kafka.NoProducer && !r.followsRefused(h) {
		r.notLetIn(h, r.o.Node.Env.Clock.Now())
	}
	r.refuseAppend(ctx, m, code, text)
}

func (w *mirrorWrites) failForwarded(ctx actor.Context, code kerror.Code) {
	w.finish(func(f *forwardedWrite) bool {
		w.retry(ctx, f.AppendBatch, code, "")
		return true
	})
}

func (w *mirrorWrites) expire(ctx actor.Context) {
	due := func(m *message.AppendBatch, until time.Time, code kerror.Code, text string) bool {
		if w.r.now.Before(until) {
			return false
		}
		w.retry(ctx, m, code, text)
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
