package transaction

import (
	"time"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kafka"
)

// precedesLoss reports whether the log may have lost records between the leader epochs written and current, which a gap
// of cluster.LossTerms signals. The margin allows for a repair that has also lost the latest term.
func precedesLoss(written, current kafka.LeaderEpoch) bool {
	return int64(current)-int64(written) >= cluster.LossTerms/2
}

// exhaust uses up the epochs of the producer id, since lost records may have issued any of them. If one were issued
// again, partitions would acknowledge new batches as duplicates of old ones. The running producer is fenced, and the
// next one gets a new producer id.
func (f *facts) exhaust() {
	f.epoch = maxEpoch
	f.lastEpoch = -1
	f.version = 0
}

// fenceStale exhausts a producer id whose record precedes a loss. The markers of a decided transaction need its own
// epoch, so in that case machine.complete exhausts the id later.
func (m *machine) fenceStale() {
	if !m.stale || m.cur.state.prepared() {
		return
	}
	f := m.cur.clone()
	f.exhaust()
	m.apply(f)
}

// decisionClock timestamps the records and markers of one transactional id. Within a leader epoch it never goes back, and
// it advances with each decision. It starts afresh in the next epoch, so no two nodes' clocks are compared.
type decisionClock struct {
	last    int64             // Unix time in milliseconds
	written kafka.LeaderEpoch // of the record that was loaded
}

// stamp returns the time of a new record.
func (c *decisionClock) stamp(now time.Time, s state) int64 {
	if s.prepared() {
		c.last++
	}
	c.last = max(c.last, now.UnixMilli())
	return c.last
}

func (c *decisionClock) replayed(f *facts, written, current kafka.LeaderEpoch, now time.Time) {
	*c = decisionClock{last: now.UnixMilli(), written: written}
	if written == current {
		c.last = f.updated
	}
}

// identify sets the fields that tie a marker to its commit or abort decision. From transaction version 2 on, the producer
// epoch does that.
func (m *machine) identify(w *message.WriteMarker) {
	if m.cur.version >= 2 {
		return
	}
	w.Time = kafka.Timestamp(m.clock.last)
	if m.stale {
		w.Repeats = &message.DecisionID{Epoch: m.clock.written, Time: kafka.Timestamp(m.cur.updated)}
	}
}
