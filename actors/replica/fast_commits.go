package replica

import (
	"time"

	"chronik/actors/message"
	"chronik/actors/raftgroup"
	"chronik/protocol/batch"
)

// With object.store.replication=all, a producer gets five batches to a partition in half a second. Java's default buffer of
// 32 MiB then takes longer than its timeouts, unless the batches are large.
const largeBatch, largeTransactionalBatch = 64 << 10, 512 << 10

var (
	// deliveryTrials end a backlog within max.block.ms, which is 60 s.
	deliveryTrials = raftgroup.TrialSchedule{After: 20 * time.Second, Every: 30 * time.Second}
	// transactionTrials end it within the transaction timeout of Kafka Streams, which is 10 s.
	transactionTrials = raftgroup.TrialSchedule{After: 2 * time.Second, Every: 3 * time.Second}
)

// trialsFor returns the schedule for a new batch that is small, and the last that its producer may have in flight. For other
// batches it returns nil.
func (l *partitionLog) trialsFor(h *batch.Header) *raftgroup.TrialSchedule {
	p := l.end.Producers[h.ProducerID]
	full := p != nil && len(p.Batches) >= window-1 && p.Batches[len(p.Batches)-(window-1)].Base >= l.high
	switch {
	case full && h.Transactional() && h.Size < largeTransactionalBatch:
		return &transactionTrials
	case full && h.Size < largeBatch:
		return &deliveryTrials
	}
	return nil
}

// keepProducerGoing speeds up commits for a producer that cannot wait for the object store.
func (r *Replica) keepProducerGoing(m *message.AppendBatch) {
	if m.NeedsFastCommits {
		r.g.KeepCommitsFast()
	} else if trials := r.log.trialsFor(&m.Header); trials != nil {
		r.g.PipelineFull(*trials)
	}
}
