package tiering

import (
	"testing"

	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

func TestReplayKeepsTheNewestProducers(t *testing.T) {
	all := &message.TierProducers{Batches: map[kafka.ProducerID][]batch.Header{}}
	const n = 3 * maxReplayed
	for i := range n + 9 {
		remember(all, batch.Header{ProducerID: kafka.ProducerID(min(i, n)), BaseOffset: kafka.Offset(i)})
	}
	if got := len(all.Batches); got > maxReplayed || got != n+1-int(all.From) {
		t.Errorf("%d producers from offset %d", got, all.From)
	}
	if last := all.Batches[n]; len(last) != maxInFlight || last[0].BaseOffset != n+4 {
		t.Errorf("the last producer has %+v", last)
	}
}
