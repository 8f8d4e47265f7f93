package group

import (
	"bytes"
	"slices"
	"time"

	"chronik/protocol/kerror"
)

// expireOffsets deletes expired offsets, and the group itself if nothing else is left of it (KIP-211,
// KIP-496).
//
// An offset expires offsets.retention.minutes after its commit, or, in a classic group without members,
// after the group became empty. It does not expire while members are subscribed to its topic, or while a
// classic group's subscriptions are unknown. If the commit set its own expiry time, that applies instead of
// the retention.
//
// An offset stays if an open transaction has written another one for its partition, and so does a group
// with pending offsets: the transaction's marker must find them.
func (g *machine) expireOffsets() {
	g.enqueue(&op{decide: func() []record {
		if g.state == dead {
			return nil
		}
		var records []record
		l := g.limits()
		for topic, partitions := range g.offsets { // unsorted, since as a rule nothing has expired
			for partition, c := range partitions {
				if !l.expiry.Paused && g.expired(topic, c, l.expiry.Now, l.retention) && !g.undecided.unstable(topic, partition) {
					records = append(records, offsetTombstone(g.id, topic, partition))
				}
			}
		}
		slices.SortFunc(records, func(a, b record) int { return bytes.Compare(a.key, b.key) })
		if g.shared == nil && !g.peopled() && len(records) == g.offsets.count() && len(g.pending) == 0 && len(g.undecided) == 0 {
			if g.stored != nil || g.modern != nil || g.streams != nil {
				records = append(records, g.groupTombstones()...)
			}
			if len(records) > 0 {
				g.closing = true
			}
		}
		return records
	}, done: func(code kerror.Code) {
		if g.closing {
			g.closed(code)
		}
	}})
}

func (g *machine) expired(topic string, c committed, now time.Time, retention time.Duration) bool {
	base := time.UnixMilli(c.CommittedAt)
	switch {
	case g.modern != nil:
		if g.modern.Reads(topic) {
			return false
		}
	case g.streams != nil:
		if g.streams.Reads(topic) {
			return false
		}
	case g.protocolType == "":
	case g.state == empty:
		if c.ExpireAt == noExpiry && g.now.Sub(g.since) < retention { // by the monotonic clock
			return false
		}
		if !g.stamp.IsZero() && (!c.Copied || g.stamp.After(base)) {
			base = g.stamp
		}
	case g.state == stable && g.protocolType == consumerProtocolType && g.subscribed != nil:
		if g.subscribed[topic] {
			return false
		}
	default:
		return false
	}
	if c.ExpireAt != noExpiry {
		return now.UnixMilli() >= c.ExpireAt
	}
	return now.Sub(base) >= retention
}
