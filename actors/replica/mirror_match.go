package replica

import (
	"bytes"
	"fmt"
	"hash/fnv"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

// maxDigested limits the memory for a record of a recompressed batch. Larger ones are not compared.
const maxDigested = 4 << 20

// comparedBatch is a forwarded batch, or a mirrored one that may be its copy.
type comparedBatch struct {
	*batch.Header
	raw []byte
	sum uint64 // of the records; 0 until it is needed
}

// storedAs reports whether stored is the source broker's copy of the forwarded batch sent. CRCs cannot be compared, since a
// broker may rewrite the header and recompress the records.
func storedAs(sent, stored *comparedBatch) bool {
	switch {
	case sent.ProducerID != stored.ProducerID || sent.LastDelta != stored.LastDelta:
		return false
	case sent.ProducerID != kafka.NoProducer:
		return sent.ProducerEpoch == stored.ProducerEpoch && sent.BaseSequence == stored.BaseSequence
	case !stored.LogAppendTime() && sent.BaseTimestamp != stored.BaseTimestamp && sent.MaxTimestamp != stored.MaxTimestamp:
		return false
	case sent.Codec() == stored.Codec():
		return bytes.Equal(sent.raw[batch.HeaderSize:], stored.raw[batch.HeaderSize:])
	}
	return sent.digest() == stored.digest()
}

func (b *comparedBatch) digest() uint64 {
	if b.sum != 0 {
		return b.sum
	}
	sum := fnv.New64a()
	add := func(field []byte) { // a hash does not fail
		_, _ = fmt.Fprint(sum, len(field), field == nil)
		_, _ = sum.Write(field)
	}
	for r, err := range batch.SmallRecords(b.raw, maxDigested) {
		_, _ = fmt.Fprint(sum, len(r.Headers), err == nil)
		add(r.Key)
		add(r.Value)
		for _, h := range r.Headers {
			add([]byte(h.Key))
			add(h.Value)
		}
	}
	b.sum = sum.Sum64()
	return b.sum
}
