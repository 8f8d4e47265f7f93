package replica

import (
	"time"

	"chronik/actors/message"
	"chronik/protocol/batch"
)

// With object.store.replication=all, a producer gets five batches to a partition in half a second. Java's default buffer of
// 32 MiB then takes longer than its timeouts, unless the batches are large.
const (
	// For delivery.timeout.ms and max.block.ms, of 120 and 60 s.
	largeBatch, deliveryTolerance = 64 << 10, 30 * time.Second
	// For the transactions of Kafka Streams, of 10 s.
	largeTransactionalBatch, transactionTolerance = 512 << 10, 4 * time.Second
)

// pipelineTolerance returns how long the producer of a new batch may be held up, if the batch is small and the last that it
// may have in flight. Otherwise it returns 0.
func (l *partitionLog) pipelineTolerance(h *batch.Header) time.Duration {
	p := l.end.Producers[h.ProducerID]
	full := p != nil && len(p.Batches) >= window-1 && p.Batches[len(p.Batches)-(window-1)].Base >= l.high
	switch {
	case full && h.Transactional() && h.Size < largeTransactionalBatch:
		return transactionTolerance
	case full && h.Size < largeBatch:
		return deliveryTolerance
	}
	return 0
}

// keepProducerGoing speeds up commits for a producer that cannot wait for the object store.
func (r *Replica) keepProducerGoing(m *message.AppendBatch) {
	if m.NeedsFastCommits {
		r.g.KeepCommitsFast()
	} else if tolerance := r.log.pipelineTolerance(&m.Header); tolerance > 0 {
		r.g.PipelineFull(tolerance)
	}
}
