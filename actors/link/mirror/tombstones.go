package mirror

import (
	"cmp"
	"time"

	"chronik/actors/ask"
	"chronik/actors/message"
	"chronik/protocol/kafka"
)

// tombstoneGuard stops a mirror that once caught up, but has fallen so far behind that the source may have removed an uncopied
// tombstone or transaction marker. Log cleaners keep both for at least delete.retention.ms after they are written.
type tombstoneGuard struct {
	compacted   bool
	retentionMs int64
	stored      time.Time // MirrorPosition.Synced
	reachedEnd  bool      // the cursor has reached the source's end in this term
}

// firstCopy reports whether the mirror has never caught up. The first copy has no time limit; keyDoubt protects it instead.
func (g *tombstoneGuard) firstCopy() bool { return !g.reachedEnd && g.stored.IsZero() }

// overdue reports whether a compacted mirror was last complete more than delete.retention.ms ago.
func (g *tombstoneGuard) overdue(now, complete time.Time) bool {
	safe := later(complete, g.stored)
	return g.compacted && !g.firstCopy() && !safe.IsZero() && now.Sub(safe).Milliseconds() > g.retentionMs
}

// fresh reports whether the mirror was complete so recently that no uncopied tombstone can have been removed.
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

// keyDoubt tracks whether a mirror may still hold a record whose tombstone it has missed. This is possible whenever it skips
// an offset that the source has compacted away, unless the mirror was empty, or complete moments ago. A lag below
// delete.retention.ms does not rule it out:
//
//   - Kafka before 3.1 dates a tombstone by its segment's file, so an old one is removed right after the record.
//   - Later releases date it by the start of the cleaning that first sees it, which may take long to remove the record.
//   - Each replica cleans by itself, also while the partition is idle, and the source's leader may change.
//   - delete.retention.ms may have been lower for a while.
type keyDoubt struct {
	// upTo is the latest value for MirrorPosition.KeysDoubted, possibly not stored yet. If it is 0, the stored value applies.
	upTo   kafka.Offset
	raised time.Time

	// The outcome of the latest comparison.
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
