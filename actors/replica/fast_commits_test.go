package replica

import (
	"testing"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

func TestSlowsTransaction(t *testing.T) {
	const transactional = 0x10
	small := batch.Header{Attributes: transactional, ProducerID: 7, Size: 16 << 10}
	for name, c := range map[string]struct {
		header batch.Header
		high   kafka.Offset
		want   bool
	}{
		"the fifth in flight":  {small, 1, true},
		"the fourth in flight": {small, 2, false},
		"a large batch":        {batch.Header{Attributes: transactional, ProducerID: 7, Size: smallBatch}, 1, false},
		"no transaction":       {batch.Header{ProducerID: 7, Size: 16 << 10}, 1, false},
		"a new producer":       {batch.Header{Attributes: transactional, ProducerID: 8, Size: 16 << 10}, 1, false},
	} {
		sent := &producer{Batches: []producerBatch{{Base: 0}, {Base: 1}, {Base: 2}, {Base: 3}, {Base: 4}}}
		l := &partitionLog{end: &state{Producers: producers{7: sent}}, high: c.high}
		if got := l.slowsTransaction(&c.header); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}
