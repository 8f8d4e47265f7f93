package replica

import (
	"testing"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/tier"
)

// TestDisableForgetsAdoptedBatches: tiering is turned off before the log end has moved past the adopted records.
func TestDisableForgetsAdoptedBatches(t *testing.T) {
	s, h := newState(), batch.Header{ProducerID: 1, BaseOffset: 5}
	adopt := s.Producers.adopted(0, map[kafka.ProducerID][]batch.Header{1: {h}})[0]
	for i, c := range []command{adopt, {Kind: cmdTier, Tier: &tier.Change{Seq: 1, Disable: true}}} {
		applyTo(s, &wal.Entry{Type: wal.EntryNormal, Data: c.encode()})
		if original, _ := s.Producers.check(&h); (original != nil) != (i == 0) {
			t.Errorf("after command %d, a retry repeats %+v", c.Kind, original)
		}
	}
}

func TestAdoptedBatchIsFoundInItsPlaceholder(t *testing.T) {
	l := partitionLog{first: 7, flushed: blank}
	l.push(&wal.Entry{Type: wal.EntryNormal, Data: batch.BuildPlaceholder(10)})
	if index, ok := l.indexOf(5); index != 7 || !ok {
		t.Errorf("entry %d, found %v", index, ok)
	}
}
