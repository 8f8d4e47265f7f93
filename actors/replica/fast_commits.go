package replica

import "chronik/protocol/batch"

// With object.store.replication=all, a producer gets only five batches to a partition in each half second. If they are small,
// a transaction with a backlog times out, and so does each repetition.

// smallBatch is the size below which five batches in half a second are too few for a transaction.
const smallBatch = 64 << 10

// slowsTransaction reports whether a small transactional batch is the last that its producer may have in flight.
func (l *partitionLog) slowsTransaction(h *batch.Header) bool {
	if !h.Transactional() || h.Size >= smallBatch {
		return false
	}
	p := l.end.Producers[h.ProducerID]
	return p != nil && len(p.Batches) >= window-1 && p.Batches[len(p.Batches)-(window-1)].Base >= l.high
}
