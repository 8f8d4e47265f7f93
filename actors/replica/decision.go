package replica

import (
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

// Before transaction version 2, a producer's transactions share an epoch. A coordinator that has lost records may repeat
// a decision while a later transaction is open. The producer's last marker tells them apart: its coordinator epoch and
// its timestamp are the message.DecisionID of its decision, or a higher one that is below the next decision's.

// supersedes reports whether the open transaction may be a later one than a decision has ended. p and d may be nil.
func (p *producer) supersedes(d *message.DecisionID, epoch kafka.ProducerEpoch) bool {
	if d == nil || p == nil || !p.Open || p.Epoch != epoch {
		return false
	}
	switch coordinator := kafka.LeaderEpoch(p.Coordinator - 1); {
	case p.Ended == kafka.NoTimestamp:
		return true
	case p.Coordinator == 0: // no marker, unless it has expired
		return p.Ended >= d.Time
	case coordinator != d.Epoch:
		return coordinator > d.Epoch
	}
	return p.Ended == 0 || p.Ended >= d.Time
}

// endedAt returns producer.Ended for a marker. LogAppendTime leaves the base timestamp alone.
func endedAt(h *batch.Header, m batch.Marker) kafka.Timestamp {
	if m.CoordinatorEpoch <= 0 {
		return kafka.NoTimestamp
	}
	return h.BaseTimestamp
}

// recall gives an unknown producer that opens a transaction the newest marker that it may have had before it expired.
func (s *state) recall(h *batch.Header) {
	if s.Forgotten != 0 && h.Transactional() && s.Producers[h.ProducerID] == nil {
		put(&s.Producers, h.ProducerID, &producer{Ended: s.Forgotten})
	}
}
