package mirror

import (
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kafka"
)

// mayRestart reports whether the partition may skip to the source's log start. A first copy begins with the segment that the
// source deletes next, so it often loses that race once. The restart discards only records that the source has deleted, as
// following its log start would.
func (p *partition) mayRestart() bool { return p.firstCopy.Phase == message.CatchingUp }

// wasComplete reports whether the partition is known to have had all of the source's records at some time.
func (p *partition) wasComplete() bool {
	return p.firstCopy.Phase == message.CaughtUp || !p.progress.complete.IsZero()
}

// advanceFirstCopy updates firstCopy after a fetch has moved the cursor on from an offset, and reports whether it has changed.
// A log that has records but no phase, as on a former primary or from a lower feature level, is no first copy.
func (p *partition) advanceFirstCopy(from kafka.Offset) bool {
	if !p.manager.image.AtLeast(cluster.Level7) {
		return false
	}
	before := p.firstCopy
	f, c := &p.firstCopy, &p.cursor
	missedFrom := max(from, f.RestartedAt) // a restart may have been logged without its batches
	skipped := from > 0 && missedFrom < c.start && c.next > from
	if skipped && p.mayRestart() && !p.expiry.purged {
		f.Skipped += int64(c.start - missedFrom)
		f.RestartedAt = c.start
		p.manager.node.Env.Log.Warn("records expired at the source during the first copy; restarting at its log start",
			"link", p.source.link.Name, "topic", p.topic.Name, "partition", p.index, "offset", from, "next_offset", c.start)
	}
	switch {
	case p.tombstones.reachedEnd:
		f.Phase = message.CaughtUp
	case f.Phase == "" && from == 0 && p.position.Fenced == 0:
		f.Phase = message.CatchingUp
	}
	return *f != before
}
