package mirror

import (
	"time"

	"chronik/protocol/kafka"
)

// tombstoneGuard tells whether compaction at the source may have removed a tombstone or marker whose records the mirror
// has. That takes delete.retention.ms from a time at which the mirror was complete, or empty.
type tombstoneGuard struct {
	compacted   bool
	retentionMs int64
	stored      time.Time // MirrorPosition.Synced
	empty       time.Time
	// idleEnd is Kafka's end when the mirror was empty. Its cleaner removes a record in one pass and the tombstone in a
	// later one, which needs new records.
	idleEnd kafka.Offset
}

// begin notes that the mirror is empty.
func (g *tombstoneGuard) begin(now time.Time, sourceEnd kafka.Offset, fromKafka bool) {
	g.empty = now
	if fromKafka {
		g.idleEnd = sourceEnd
	}
}

func (g *tombstoneGuard) overdue(now, complete time.Time, sourceEnd kafka.Offset) bool {
	safe := later(later(complete, g.empty), g.stored)
	return g.compacted && sourceEnd != g.idleEnd && !safe.IsZero() && now.Sub(safe).Milliseconds() > g.retentionMs
}

// toStore returns a new MirrorPosition.Synced, or 0 if the stored one is recent enough. Storing wakes idle replicas.
func (g *tombstoneGuard) toStore(complete time.Time) kafka.Timestamp {
	safe := later(complete, g.empty)
	if safe.IsZero() || !g.stored.IsZero() && (!g.compacted || safe.Sub(g.stored).Milliseconds() < max(g.retentionMs/8, 1000)) {
		return 0
	}
	g.stored = safe
	return kafka.Timestamp(safe.UnixMilli())
}
