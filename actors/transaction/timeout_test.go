package transaction

import (
	"testing"
	"time"

	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// TestCommitAfterTheTimeoutIsFenced: Kafka Streams recovers from that, but not from INVALID_TXN_STATE (KAFKA-20785).
func TestCommitAfterTheTimeoutIsFenced(t *testing.T) {
	for _, epoch := range []int16{0, maxEpoch - 1} {
		b := newBench(t)
		b.version = 2
		_, _, code := b.init()
		is(t, "init", code, kerror.None)
		b.m.cur.epoch = kafka.ProducerEpoch(epoch)
		is(t, "a batch", b.late(100, epoch), kerror.None)
		b.now = b.now.Add(2 * time.Minute)
		b.tick()
		b.run()
		b.marked()
		b.is(completeAbort)
		b.reload()
		code, _ = b.end(5, epoch, true)
		is(t, "the commit", code, kerror.ProducerFenced)
		code, _ = b.end(5, epoch, false)
		is(t, "an abort", code, kerror.None)
	}
}
