package replica

import (
	"testing"

	"chronik/actors/raftgroup"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

func TestTrialsForSmallBatchesInAFullPipeline(t *testing.T) {
	const transactional = 0x10
	small := batch.Header{Attributes: transactional, ProducerID: 7, Size: 16 << 10}
	for name, c := range map[string]struct {
		header batch.Header
		high   kafka.Offset
		want   *raftgroup.TrialSchedule
	}{
		"the fifth in flight":   {small, 1, &transactionTrials},
		"the fourth in flight":  {small, 2, nil},
		"a large batch":         {batch.Header{Attributes: transactional, ProducerID: 7, Size: largeTransactionalBatch}, 1, nil},
		"no transaction":        {batch.Header{ProducerID: 7, Size: 16 << 10}, 1, &deliveryTrials},
		"large, no transaction": {batch.Header{ProducerID: 7, Size: largeBatch}, 1, nil},
		"a new producer":        {batch.Header{Attributes: transactional, ProducerID: 8, Size: 16 << 10}, 1, nil},
	} {
		sent := &producer{Batches: []producerBatch{{Base: 0}, {Base: 1}, {Base: 2}, {Base: 3}, {Base: 4}}}
		l := &partitionLog{end: &state{Producers: producers{7: sent}}, high: c.high}
		if got := l.trialsFor(&c.header); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}
