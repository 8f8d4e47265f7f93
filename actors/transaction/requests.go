package transaction

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/coordinator"
	"chronik/actors/group"
	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// initProducer handles InitProducerId 0-5 for a transactional id. The producer gets the next epoch, and a
// transaction that an earlier producer left open is aborted. If a producer names its id and epoch, the
// epoch is raised once, however often the request is retried (KIP-360).
func (m *machine) initProducer(c *call, req *kmsg.InitProducerIDRequest) {
	m.footprint.user = c.User
	answer := func(code kerror.Code, id kafka.ProducerID, epoch kafka.ProducerEpoch) {
		r := kmsg.NewPtrInitProducerIDResponse()
		r.Version, r.ErrorCode, r.ProducerID, r.ProducerEpoch = req.Version, int16(code), int64(id), int16(epoch)
		m.send(c.ReplyTo, r)
	}
	fail := func(code kerror.Code) { m.send(c.ReplyTo, Refuse(req, code)) }
	if t := req.TransactionTimeoutMillis; t <= 0 || int64(t) > m.limits().maxTimeout.Milliseconds() {
		fail(kerror.InvalidTransactionTimeout)
		return
	}
	expected, named := kafka.ProducerEpoch(req.ProducerEpoch), req.ProducerID != -1
	f := m.cur
	var next *facts
	switch {
	case m.pending():
		fail(kerror.ConcurrentTransactions)
		return
	case f == nil && c.fresh < 0 && !m.limits().memory.admitID(c.User, m.id):
		fail(kerror.PolicyViolation)
		return
	case f == nil:
		if c.fresh < 0 {
			m.out.needID = c
			return
		}
		next = &facts{producer: c.fresh, next: -1, lastEpoch: -1, parts: map[part]bool{}}
	case named && m.restored():
		fail(kerror.ProducerFenced)
		return
	case named && kafka.ProducerID(req.ProducerID) != f.producer && !(kafka.ProducerID(req.ProducerID) == f.previous && exhausted(expected)):
		fail(kerror.ProducerFenced)
		return
	case f.state == ongoing && named && (kafka.ProducerID(req.ProducerID) != f.producer || expected != f.epoch):
		// Another producer has taken over. Apache Kafka would abort that one's transaction, and refuse
		// this request only when it is retried.
		fail(kerror.ProducerFenced)
		return
	case f.state == ongoing:
		m.fence(c, func(code kerror.Code) {
			if code == kerror.None {
				code = kerror.ConcurrentTransactions
			}
			fail(coordinator.WriteError(code))
		})
		return
	default:
		var code kerror.Code
		if next, code = m.nextEpoch(c, named, expected); code != kerror.None {
			fail(code)
			return
		}
		if next == nil {
			return // it will be handled again with an unused producer id
		}
		if next == f {
			// A retry. Another write would overwrite the previous producer id, by which further retries
			// are recognized.
			answer(kerror.None, f.producer, f.epoch)
			return
		}
	}
	next.state, next.parts, next.started, next.timeout = empty, map[part]bool{}, -1, req.TransactionTimeoutMillis
	m.write(next, func(code kerror.Code) {
		if code != kerror.None {
			fail(coordinator.WriteError(code))
			return
		}
		answer(kerror.None, next.producer, next.epoch)
	})
}

func exhausted(e kafka.ProducerEpoch) bool { return e >= maxEpoch-1 }

// nextEpoch returns the facts with the epoch for a producer that starts anew. It returns m.cur for a
// retry, and nil if an unused producer id is needed first.
func (m *machine) nextEpoch(c *call, named bool, expected kafka.ProducerEpoch) (*facts, kerror.Code) {
	f := m.cur.clone()
	switch {
	case m.restored(), exhausted(f.epoch) && (!named || expected == f.epoch):
		if c.fresh < 0 {
			m.out.needID = c
			return nil, kerror.None
		}
		f.producer, f.lastEpoch = c.fresh, -1
		if named {
			f.lastEpoch = f.epoch
		}
		f.epoch = 0
	case !named:
		f.lastEpoch = -1
		f.epoch++
	case expected == f.epoch:
		f.lastEpoch = f.epoch
		f.epoch++
	case expected == f.lastEpoch: // a retry gets the same answer
		return m.cur, kerror.None
	default:
		return nil, kerror.ProducerFenced
	}
	return f, kerror.None
}

// mayAdd decides whether partitions may be added to the producer's transaction. write is false if there
// is nothing to write: they may not, or are part of it already.
func (m *machine) mayAdd(id kafka.ProducerID, epoch kafka.ProducerEpoch, parts []part) (code kerror.Code, write bool) {
	f := m.cur
	switch {
	case m.pending():
		return kerror.ConcurrentTransactions, false
	case f == nil, f.producer != id:
		return kerror.InvalidProducerIDMapping, false
	case f.epoch != epoch, m.restored():
		return kerror.ProducerFenced, false
	case f.state != ongoing:
		return kerror.None, true
	}
	for _, p := range parts {
		if !f.parts[p] {
			return kerror.None, true
		}
	}
	return kerror.None, false
}

// add adds partitions to the open transaction, or begins one with them.
func (m *machine) add(id kafka.ProducerID, epoch kafka.ProducerEpoch, parts []part, version int16, done func(kerror.Code)) {
	code, write := m.mayAdd(id, epoch, parts)
	if !write {
		done(code)
		return
	}
	f := m.cur.clone()
	if f.state != ongoing {
		f.state, f.started, f.parts = ongoing, m.stamp(), map[part]bool{}
		m.began = m.now
	}
	for _, p := range parts {
		f.parts[p] = true
	}
	if !m.limits().memory.admitParts(m.footprint.user, len(m.cur.parts), len(f.parts)) {
		done(kerror.ConcurrentTransactions) // clients retry, and other transactions end meanwhile
		return
	}
	f.version = version
	m.write(f, func(code kerror.Code) { done(coordinator.WriteError(code)) })
}

// verify returns None if a partition is part of the open transaction.
func (m *machine) verify(id kafka.ProducerID, epoch kafka.ProducerEpoch, p part) kerror.Code {
	f := m.cur
	switch {
	case f == nil, f.producer != id:
		return kerror.InvalidProducerIDMapping
	case f.epoch != epoch, m.restored():
		return kerror.ProducerFenced
	case f.state.prepared():
		return kerror.ConcurrentTransactions
	case f.state != ongoing || !f.parts[p]:
		return kerror.TransactionAbortable
	}
	return kerror.None
}

func (m *machine) verified(v *message.VerifyTransaction, code kerror.Code) {
	answer := func(code kerror.Code) any {
		return &message.VerifyTransactionReply{Answered: message.Answered{Token: v.Token}, Reason: code}
	}
	m.out.replies = append(m.out.replies, reply{v.ReplyTo, answer(code), answer})
}

// addLate adds a partition because the transaction's first batch has arrived there (KIP-890). It waits
// while markers of the previous transaction are being written.
func (m *machine) addLate(v *message.VerifyTransaction) {
	f := m.cur
	mine := f != nil && (f.producer == v.Producer && f.epoch == v.Epoch || f.next == v.Producer && v.Epoch == 0)
	if mine && m.pending() && len(m.late) < maxLateAdds {
		m.late = append(m.late, &lateAdd{v, m.now.Add(lateAddPatience)})
		return
	}
	m.addWritten(v)
}

// addWritten adds the partitions of several batches of a transaction with one write. With a write for
// each, the last ones would have to wait for long.
func (m *machine) addWritten(vs ...*message.VerifyTransaction) {
	parts := make([]part, len(vs))
	for i, v := range vs {
		parts[i] = part{v.Topic, int32(v.Index)}
	}
	m.add(vs[0].Producer, vs[0].Epoch, parts, 2, func(code kerror.Code) {
		for _, v := range vs {
			m.verified(v, code)
		}
	})
}

// addPartitions handles AddPartitionsToTxn 0-5. From version 4 on, the request must have exactly one
// transaction.
func (m *machine) addPartitions(c *call, req *kmsg.AddPartitionsToTxnRequest) {
	id, epoch, version := req.ProducerID, req.ProducerEpoch, int16(0)
	var parts []part
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			parts = append(parts, part{t.Topic, p})
		}
	}
	if req.Version >= 4 {
		t := &req.Transactions[0]
		id, epoch, version = t.ProducerID, t.ProducerEpoch, 2
		for _, x := range t.Topics {
			for _, p := range x.Partitions {
				parts = append(parts, part{x.Topic, p})
			}
		}
		if t.VerifyOnly {
			m.send(c.ReplyTo, addedResponse(req, func(p part) kerror.Code { return m.verify(kafka.ProducerID(id), kafka.ProducerEpoch(epoch), p) }))
			return
		}
	}
	m.add(kafka.ProducerID(id), kafka.ProducerEpoch(epoch), parts, version, func(code kerror.Code) { m.send(c.ReplyTo, Refuse(req, code)) })
}

// addOffsets handles AddOffsetsToTxn 0-4, which adds the partition that holds the group's offsets.
func (m *machine) addOffsets(c *call, req *kmsg.AddOffsetsToTxnRequest) {
	at := part{group.TopicName, int32(c.fresh)} // set by shard.given
	m.add(kafka.ProducerID(req.ProducerID), kafka.ProducerEpoch(req.ProducerEpoch), []part{at}, 0, func(code kerror.Code) { m.send(c.ReplyTo, Refuse(req, code)) })
}

// endTxn handles EndTxn 0-5. The response is sent once the outcome is written; the markers follow. From
// version 5 on, the response has the epoch for the next transaction. A retry gets the same one.
func (m *machine) endTxn(c *call, req *kmsg.EndTxnRequest) {
	v2 := req.Version >= 5
	answer := func(code kerror.Code, f *facts) {
		r := Refuse(req, code).(*kmsg.EndTxnResponse)
		if code == kerror.None && v2 {
			r.ProducerID, r.ProducerEpoch = int64(f.producer), int16(f.epoch)
			if f.next >= 0 {
				r.ProducerID, r.ProducerEpoch = int64(f.next), 0
			}
		}
		m.send(c.ReplyTo, r)
	}
	judge := m.mayEnd
	if v2 {
		judge = m.mayEndV2
	}
	if code, decide := judge(kafka.ProducerID(req.ProducerID), kafka.ProducerEpoch(req.ProducerEpoch), req.Commit); !decide {
		answer(code, m.cur)
		return
	}
	m.decideEnd(c, req.Commit, v2, answer)
}

// mayEnd checks EndTxn up to version 4, which leaves the epoch as it is.
func (m *machine) mayEnd(id kafka.ProducerID, epoch kafka.ProducerEpoch, commit bool) (code kerror.Code, decide bool) {
	f := m.cur
	switch {
	case f == nil, f.producer != id:
		return kerror.InvalidProducerIDMapping, false
	case f.epoch != epoch, m.restored():
		return kerror.ProducerFenced, false
	case m.pending():
		return kerror.ConcurrentTransactions, false
	case f.state == ongoing:
		return kerror.None, true
	}
	return f.ended(commit), false
}

// mayEndV2 checks EndTxn from version 5 on. A retry has the previous epoch, which distinguishes it from a
// request to end the next transaction. An abort is allowed even if no transaction is open, since the
// producer may not know whether any of its writes arrived.
func (m *machine) mayEndV2(id kafka.ProducerID, epoch kafka.ProducerEpoch, commit bool) (code kerror.Code, decide bool) {
	f := m.cur
	switch {
	case m.pending():
		return kerror.ConcurrentTransactions, false
	case f == nil:
		return kerror.InvalidProducerIDMapping, false
	}
	overflowed := f.previous == id && epoch == maxEpoch-1 && f.epoch == 0
	// Only an end with version 2 raises the epoch for its own producer. Otherwise the epoch was raised
	// for another producer, and must not be given to this one.
	retry := f.version >= 2 && (f.epoch == epoch+1 || overflowed) && (f.state == completeCommit || f.state == completeAbort)
	switch {
	case f.producer != id && !overflowed:
		return kerror.InvalidProducerIDMapping, false
	case f.epoch != epoch && !retry, m.restored():
		return kerror.ProducerFenced, false
	case retry && commit && f.timedOut():
		// Kafka 4.4 answers INVALID_TXN_STATE, from which Kafka Streams does not recover (KAFKA-20785).
		return kerror.ProducerFenced, false
	case retry:
		return f.ended(commit), false
	case f.state != ongoing && commit:
		return kerror.InvalidTxnState, false
	}
	return kerror.None, true
}

// timedOut reports whether the last transaction was aborted after its timeout.
func (f *facts) timedOut() bool {
	return f.state == completeAbort && f.updated-f.started >= int64(f.timeout)
}

// ended returns the code for a request to end a transaction that is over already.
func (f *facts) ended(commit bool) kerror.Code {
	if f.state == empty || (f.state == completeCommit) != commit {
		return kerror.InvalidTxnState
	}
	return kerror.None
}

// decideEnd writes the outcome of the transaction.
func (m *machine) decideEnd(c *call, commit, v2 bool, answer func(kerror.Code, *facts)) {
	if v2 && exhausted(m.cur.epoch) && c.fresh < 0 {
		m.out.needID = c
		return
	}
	f := m.cur.clone()
	if f.state != ongoing {
		f.started, f.parts = m.stamp(), map[part]bool{}
	}
	f.version = 0
	if v2 {
		f.version = 2
		if exhausted(f.epoch) {
			f.next = c.fresh
		}
	}
	m.prepare(f, commit, func(code kerror.Code) { answer(coordinator.WriteError(code), f) })
}
