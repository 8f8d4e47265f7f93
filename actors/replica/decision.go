package replica

import (
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

// Before transaction version 2, a producer's transactions share an epoch. A coordinator that has lost records may repeat a
// commit or abort decision while a later transaction is open, and must not end that transaction. The producer's last marker
// reveals the repetition: its coordinator epoch and timestamp form a message.DecisionID that is at least that of the
// marker's own decision, and below that of the next decision.

// supersedes reports whether the producer's open transaction may be later than the one that decision d is for. p and d may
// be nil.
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

// recall creates the state of an unknown producer that opens a transaction. The producer may have expired earlier, so its
// last marker is assumed to be as recent as that of any expired producer.
func (s *state) recall(h *batch.Header) {
	if s.Forgotten != 0 && h.Transactional() && s.Producers[h.ProducerID] == nil {
		s.Producers.store(h.ProducerID, &producer{Ended: s.Forgotten})
	}
}
