package transaction

import (
	"testing"
	"time"

	"chronik/protocol/kerror"
)

// TestLossRetiresProducerID also changes the coordinator after each write, which must not end the fencing.
func TestLossRetiresProducerID(t *testing.T) {
	t.Parallel()
	for version, endVersion := range map[int16]int16{0: 4, 2: 5} {
		for _, stored := range []state{empty, ongoing, prepareCommit, completeCommit} {
			b := newBench(t)
			b.version = version
			old, _, _ := b.init()
			if stored >= ongoing {
				_ = b.add(0, 0)
			}
			if stored >= prepareCommit {
				_, _ = b.end(endVersion, 0, true)
			}
			if stored == completeCommit {
				b.marked()
			}
			epoch := b.m.cur.epoch
			b.m.stale = true
			b.m.restore(b.now)
			if stored == prepareCommit {
				is(t, "epoch of the markers", b.m.cur.epoch, epoch)
				b.marked()
				b.reload()
				b.is(completeCommit)
			}
			for _, e := range []int16{int16(epoch), int16(epoch) + 1, maxEpoch - 1} {
				is(t, "AddPartitionsToTxn", b.add(e, 1), kerror.ProducerFenced)
				code, _ := b.end(endVersion, e, true)
				is(t, "EndTxn", code, kerror.ProducerFenced)
				_, _, code = b.initOf(old, e)
				is(t, "InitProducerId of the old producer", code, kerror.ProducerFenced)
			}
			if stored == ongoing {
				_, _, _ = b.init()
				b.reload()
				b.marked()
				b.reload()
				b.is(completeAbort)
			}
			id, _, code := b.init()
			is(t, "InitProducerId", code, kerror.None)
			is(t, "producer id", id, old+1)
		}
	}
}

func TestDecisionsAreOrderedWhateverTheClockDoes(t *testing.T) {
	t.Parallel()
	var c decisionClock
	first := c.stamp(time.UnixMilli(1000), prepareCommit)
	is(t, "in the same millisecond", c.stamp(time.UnixMilli(1000), prepareAbort), first+1)
	c.replayed(&facts{updated: first + 1}, 3, 3, time.UnixMilli(10))
	is(t, "after a jump back and a reload", c.stamp(time.UnixMilli(10), prepareCommit), first+2)
	c.replayed(&facts{updated: first + 2}, 3, 4, time.UnixMilli(10))
	is(t, "on the next coordinator", c.stamp(time.UnixMilli(20), prepareCommit), 20)
}
