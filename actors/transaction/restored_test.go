package transaction

import (
	"testing"

	"chronik/protocol/kerror"
)

// restoreCluster continues with the same log in a cluster that was restored.
func (b *bench) restoreCluster() {
	b.first, b.fresh = 1000, 1000
	b.reload()
}

// TestRestoreFencesOldProducers: whatever state its id was in, a producer of the lost cluster can do nothing, and its
// successor gets a new producer id.
func TestRestoreFencesOldProducers(t *testing.T) {
	t.Parallel()
	for _, version := range []int16{0, 2} {
		for stored, want := range map[state]state{empty: empty, ongoing: completeAbort, prepareCommit: completeCommit} {
			b := newBench(t)
			b.version = version
			_, _, _ = b.init()
			if stored != empty {
				_ = b.add(0, 0)
			}
			if stored == prepareCommit {
				_, _ = b.end(4, 0, true)
			}
			b.restoreCluster()
			b.marked()
			b.is(want)
			epoch := int16(b.m.cur.epoch)
			is(t, "AddPartitionsToTxn", b.add(epoch, 1), kerror.ProducerFenced)
			is(t, "a first batch", b.late(100, epoch), kerror.ProducerFenced)
			for _, v := range []int16{4, 5} {
				code, _ := b.end(v, epoch, false)
				is(t, "EndTxn", code, kerror.ProducerFenced)
			}
			_, _, code := b.initOf(100, epoch)
			is(t, "InitProducerId of the old producer", code, kerror.ProducerFenced)
			id, _, code := b.init()
			is(t, "InitProducerId", code, kerror.None)
			is(t, "producer id", id, 1000)
			is(t, "a batch of the new producer", b.late(id, 0), kerror.None)
			b.reload()
			b.is(ongoing)
		}
	}
}
