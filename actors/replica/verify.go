package replica

import (
	"maps"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// maxUnverified limits how many appends of one producer wait for the transaction coordinator.
const maxUnverified = 16

// verification holds the first append of a transaction, and those that came after it, until the transaction
// coordinator has confirmed that the partition is part of the transaction (KIP-890). Otherwise a late batch
// could open a transaction that nobody ends.
type verification struct {
	token   uint64
	epoch   kafka.ProducerEpoch
	since   time.Time
	waiting []*message.AppendBatch
}

// unseen is the first batch of a producer that was refused for now: the coordinator could not confirm it,
// there was no room, or there were too few replicas. The producer will retry it. Batches sent after it must
// not be appended before it, or it would be out of order for ever.
type unseen struct {
	epoch    kafka.ProducerEpoch
	sequence kafka.Sequence
	since    time.Time
}

// unseenFor is how long that retry is awaited.
const unseenFor = 30 * time.Second

// ranAhead reports whether a batch was sent after one that was refused for now.
func (r *Replica) ranAhead(h *batch.Header) bool {
	if !r.followsRefused(h) {
		return false
	}
	p := r.log.end.Producers[h.ProducerID]
	if p == nil {
		return true
	}
	last, _ := p.lastSequence()
	return p.MaySkip && (h.ProducerEpoch > p.Epoch || after(h.BaseSequence, plus(last, 1)))
}

// followsRefused is ranAhead, even if the producer's state would keep the order.
func (r *Replica) followsRefused(h *batch.Header) bool {
	u, ok := r.unseen[h.ProducerID]
	return ok && h.ProducerEpoch == u.epoch && after(h.BaseSequence, u.sequence)
}

// notLetIn records the first of a producer's refused batches.
func (r *Replica) notLetIn(h *batch.Header, now time.Time) {
	if r.ranAhead(h) {
		return
	}
	if r.unseen == nil {
		r.unseen = map[kafka.ProducerID]unseen{}
	}
	r.unseen[h.ProducerID] = unseen{h.ProducerEpoch, h.BaseSequence, now}
}

// refuseForNow refuses a batch that mayAppend does not admit.
func (r *Replica) refuseForNow(ctx actor.Context, m *message.AppendBatch, c kerror.Code, text string) {
	h := &m.Header
	comesAgain := c == kerror.NotEnoughReplicas || c == kerror.KafkaStorageError || c == kerror.ThrottlingQuotaExceeded
	if comesAgain && h.ProducerID != kafka.NoProducer && h.BaseSequence >= 0 && r.log.end.Producers[h.ProducerID].maySkip() {
		r.notLetIn(h, r.o.Node.Env.Clock.Now())
	}
	r.refuseAppend(ctx, m, c, text)
}

// verified reports whether a batch may be appended now. If not, it waits for the coordinator, or was refused.
func (r *Replica) verified(ctx actor.Context, m *message.AppendBatch, refuse func(kerror.Code, string)) bool {
	t, id := m.Transaction, m.Header.ProducerID
	if t == nil || !m.Header.Transactional() || m.Header.Control() {
		return true
	}
	v := r.verifying[id]
	if p := r.log.end.Producers[id]; v == nil && p != nil && p.Open && p.Epoch == m.Header.ProducerEpoch {
		return true
	}
	if v != nil {
		if m.Header.ProducerEpoch != v.epoch || len(v.waiting) >= maxUnverified {
			refuse(kerror.NotEnoughReplicas, "the transaction is being verified")
			return false
		}
		v.waiting = append(v.waiting, m)
		return false
	}
	// This may be a retry of a batch that is in the log, of a transaction that has ended since. Other errors
	// of the producer are reported only after the coordinator's.
	h := m.Header
	if dup, _ := r.log.end.Producers.check(&h); dup != nil {
		return true
	}
	r.nextLookup++
	if r.verifying == nil {
		r.verifying = map[kafka.ProducerID]*verification{}
	}
	since := r.o.Node.Env.Clock.Now() // r.now is that of the last tick, and a partition that rests has had none for a while
	r.verifying[id] = &verification{token: r.nextLookup, epoch: m.Header.ProducerEpoch, since: since, waiting: []*message.AppendBatch{m}}
	ref, ok := r.o.Node.View.Image().ByGroup[r.o.Group]
	if !ok || r.o.Node.Transactions == nil {
		r.endVerification(ctx, id, kerror.NotLeaderOrFollower)
		return false
	}
	ctx.Send(r.o.Node.Transactions, &message.VerifyTransaction{ReplyTo: message.ReplyTo{PID: ctx.Self(), Token: r.nextLookup}, ID: t.ID, Producer: id,
		Epoch: m.Header.ProducerEpoch, Topic: ref.Topic.Name, Index: ref.Partition.Index, Add: t.Add})
	return false
}

// verificationDone handles the coordinator's response.
func (r *Replica) verificationDone(ctx actor.Context, m *message.VerifyTransactionReply) {
	for id, v := range r.verifying {
		if v.token == m.Token {
			r.endVerification(ctx, id, m.Reason)
			return
		}
	}
}

// endVerification appends or refuses the batches that waited.
func (r *Replica) endVerification(ctx actor.Context, id kafka.ProducerID, code kerror.Code) {
	v := r.verifying[id]
	delete(r.verifying, id)
	if code != kerror.None {
		r.notLetIn(&v.waiting[0].Header, r.o.Node.Env.Clock.Now())
	}
	again := false
	for _, m := range v.waiting {
		// A batch that adds its partition is not refused because an earlier one found it missing.
		again = again || code == kerror.TransactionAbortable && m.Transaction.Add && !v.waiting[0].Transaction.Add
		if again || code == kerror.None && r.mirror.readOnly() {
			r.appendNow(ctx, m)
			continue
		}
		if code == kerror.None {
			if c, text := r.mayAppend(m); c != kerror.None {
				r.refuseForNow(ctx, m, c, text)
			} else {
				r.appendVerified(ctx, m)
			}
			continue
		}
		reason, text := unverified(code, m.Transaction)
		r.refuseUnseen(ctx, m, reason, text)
	}
}

// unverified returns the error for the client. It is one that clients retry if the reason will pass, as in
// Apache Kafka. Clients that add partitions by writing to them know that their previous transaction may not
// have ended yet.
func unverified(code kerror.Code, t *message.Transaction) (kerror.Code, string) {
	switch code {
	case kerror.NotCoordinator, kerror.CoordinatorNotAvailable, kerror.CoordinatorLoadInProgress, kerror.RequestTimedOut:
		return kerror.NotEnoughReplicas, "the transaction cannot be verified yet: " + code.String()
	case kerror.ConcurrentTransactions:
		if !t.Add {
			return kerror.NotEnoughReplicas, "the transaction cannot be verified yet: " + code.String()
		}
	case kerror.TransactionAbortable:
		if !t.Abortable {
			return kerror.InvalidTxnState, "Partition was not added to the transaction"
		}
	case kerror.ProducerFenced:
		return kerror.InvalidProducerEpoch, ""
	}
	return code, ""
}

// failVerifications refuses everything that waits: this replica no longer leads.
func (r *Replica) failVerifications(ctx actor.Context) {
	for _, id := range r.verifyingIDs() {
		r.endVerification(ctx, id, kerror.NotLeaderOrFollower)
	}
}

// expireVerifications gives up on coordinators that do not respond.
func (r *Replica) expireVerifications(ctx actor.Context) {
	for _, id := range r.verifyingIDs() {
		if r.now.Sub(r.verifying[id].since) > 2*message.TransactionWait {
			r.endVerification(ctx, id, kerror.RequestTimedOut)
		}
	}
	maps.DeleteFunc(r.unseen, func(_ kafka.ProducerID, u unseen) bool { return r.now.Sub(u.since) > unseenFor })
}

func (r *Replica) verifyingIDs() []kafka.ProducerID {
	if len(r.verifying) == 0 {
		return nil
	}
	return slices.Sorted(maps.Keys(r.verifying))
}
