package mirror

import (
	"cmp"
	"time"

	"chronik/actors/ask"
	"chronik/actors/message"
	"chronik/protocol/kafka"
)

// tombstoneGuard stops a mirror that had caught up, and has fallen so far behind that the source may have removed a
// tombstone or marker. No cleaner does that within delete.retention.ms of its writing.
type tombstoneGuard struct {
	compacted   bool
	retentionMs int64
	stored      time.Time // MirrorPosition.Synced
	reachedEnd  bool      // in this term
}

// firstCopy reports whether the mirror has yet to catch up. That may take any time, and keyDoubt covers it.
func (g *tombstoneGuard) firstCopy() bool { return !g.reachedEnd && g.stored.IsZero() }

func (g *tombstoneGuard) overdue(now, complete time.Time) bool {
	safe := later(complete, g.stored)
	return g.compacted && !g.firstCopy() && !safe.IsZero() && now.Sub(safe).Milliseconds() > g.retentionMs
}

// fresh reports whether all that the mirror lacks was written moments ago, too late for a tombstone to be gone.
func (g *tombstoneGuard) fresh(now, complete time.Time) bool {
	return !complete.IsZero() && now.Sub(complete).Milliseconds() < min(g.retentionMs, staleAfter.Milliseconds())
}

// toStore returns a new MirrorPosition.Synced, or 0 if the stored one is recent enough. Storing wakes idle replicas.
func (g *tombstoneGuard) toStore(complete time.Time) kafka.Timestamp {
	recent := !g.compacted || complete.Sub(g.stored).Milliseconds() < max(g.retentionMs/8, 1000)
	if complete.IsZero() || g.firstCopy() || (!g.stored.IsZero() && recent) {
		return 0
	}
	g.stored = complete
	return kafka.Timestamp(complete.UnixMilli())
}

// keyDoubt says whether a mirror may have a record whose tombstone it has missed. That is so after any offset that
// the source had compacted away, unless the mirror was empty, or complete moments ago. A lag below delete.retention.ms
// does not rule it out:
//
//   - Kafka before 3.1 dates a tombstone by its segment's file, so an old one goes right after the record.
//   - Later releases date it by the start of the cleaning that first sees it, which may take long to remove the record.
//   - Each replica cleans by itself, also while the partition is idle, and the source's leader may change.
//   - delete.retention.ms may have been lower for a while.
type keyDoubt struct {
	// upTo is as MirrorPosition.KeysDoubted, which follows it. While it is 0, only the position counts.
	upTo   kafka.Offset
	raised time.Time

	// These are of the latest comparison.
	difference string
	err        error
	unstable   bool // a transaction below upTo was open in the mirror; its end cuts the backoff short
	backoff    ask.Backoff
	retryAt    time.Duration
}

// end returns the offset up to which keys must be compared, or NoOffset.
func (d *keyDoubt) end(at *message.MirrorPosition) kafka.Offset {
	if known := cmp.Or(d.upTo, at.KeysDoubted); known != 0 {
		return known
	}
	ownRecords := at.Fenced > 0 && at.LastEnd == 0
	if ownRecords || at.Next <= at.Start {
		return kafka.NoOffset
	}
	return at.Next // it was copied below feature level 5
}
