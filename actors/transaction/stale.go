package transaction

import (
	"chronik/actors/cluster"
	"chronik/protocol/kafka"
)

// precedesLoss reports whether the log may have lost records since one was written. The margin allows for a repair
// that has also lost the latest term.
func precedesLoss(written, current kafka.LeaderEpoch) bool {
	return int64(current)-int64(written) >= cluster.LossTerms/2
}

// exhaust uses up the epochs of the producer id, since lost records may have issued any of them. If one were issued
// again, partitions would acknowledge new batches as duplicates of old ones. The running producer is fenced, and the
// next one gets a new producer id.
func (f *facts) exhaust() { f.epoch, f.lastEpoch, f.version = maxEpoch, -1, 0 }

// fenceStale exhausts a producer id whose record precedes a loss. The markers of a decided transaction need its own
// epoch, so in that case complete does it.
func (m *machine) fenceStale() {
	if !m.stale || m.cur.state.prepared() {
		return
	}
	f := m.cur.clone()
	f.exhaust()
	m.apply(f)
}
