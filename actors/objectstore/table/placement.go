package table

import (
	"cmp"
	"errors"
	"maps"
	"slices"

	"chronik/actors/ask"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

var errMirrorBehind = errors.New("the mirror has not copied that far yet; see `link status`")

// placement finds where an attached table continues in a partition of its new topic. Without evidence that the table
// has a record, it reads the record: a repeated row is better than a missing one.
type placement struct {
	*cursor
	done func(error)
	log  *message.FetchReply
}

// start reads the bounds of the log.
func (p *placement) start() {
	build := func(to message.ReplyTo) *message.Fetch {
		return probe(to, cluster.TablePosition{Epoch: kafka.NoLeaderEpoch})
	}
	askReplica(p.cursor, build, p.done, func(m *message.FetchReply) {
		p.log = m
		needed := p.position.Next
		if p.position.OwnNext != kafka.NoOffset {
			needed = min(needed, p.position.OwnNext)
		}
		switch {
		case m.Reason != kerror.None && m.Reason != kerror.OffsetOutOfRange:
			p.done(m.Reason)
		case p.topic.Mirror.Copying() && m.HighWatermark < needed:
			p.awaitMirror()
		default:
			p.choose()
		}
	})
}

// awaitMirror handles a mirror that ends before the table's position. The placement continues if the mirror has caught up
// with its source, and otherwise fails with errMirrorBehind.
func (p *placement) awaitMirror() {
	build := func(to message.ReplyTo) *message.DescribeMirrors {
		return &message.DescribeMirrors{ReplyTo: to, Topics: []string{p.topic.Name}}
	}
	complete := func(r message.MirrorReport) bool {
		return r.Group == p.partition.Group && r.SourceEnd != kafka.NoOffset && r.SourceEnd <= p.log.HighWatermark
	}
	ask.For(p.box, p.node.Mirrors, replyTimeout, build, func(m *message.DescribeMirrorsReply, err error) {
		if err != nil || !slices.ContainsFunc(m.Partitions, complete) {
			p.done(errMirrorBehind)
			return
		}
		p.choose()
	})
}

// choose picks the offset up to which the former topic and the new one are known to be equal. If nothing is known, it keeps
// the position if the preceding batch matches, and otherwise starts from the beginning.
func (p *placement) choose() {
	switch at := p.position; {
	case at.OwnNext != kafka.NoOffset && at.OwnEpoch != kafka.NoLeaderEpoch:
		own := cmp.Or(at.OwnNext, p.log.LogStart) // a table without a position begins at the log start
		p.epochEnd(at.OwnEpoch, func(end kafka.Offset) { p.continueAt(min(end, own)) })
	case at.OwnNext != kafka.NoOffset:
		p.continueAt(min(at.OwnNext, p.mirroredEnd()))
	case at.OwnEpoch != kafka.NoLeaderEpoch:
		p.epochEnd(at.OwnEpoch, p.continueAt)
	default:
		p.tryOffset(at.Next, func(h *batch.Header) bool { return isLastRead(h, at, p.topic.Mirror != nil) }, p.fromStart)
	}
}

// isLastRead reports whether h is the last batch that the table read before a position. It compares CRCs unless compaction
// has changed one. A mirror keeps its source's offsets, so there it falls back to the end offset and timestamp.
func isLastRead(h *batch.Header, at cluster.TablePosition, mirror bool) bool {
	if crc := lastingCRC(h); crc != 0 && at.CRC != 0 {
		return crc == at.CRC
	}
	return mirror && at.Time > 0 && h.MaxTimestamp == at.Time && h.NextOffset() == at.Next
}

// mirroredEnd returns the end of the records that came from the source.
func (p *placement) mirroredEnd() kafka.Offset {
	m, index := p.topic.Mirror, int(p.partition.Index)
	if m == nil || m.Copying() || m.Cutover == nil || index >= len(m.Cutover.Partitions) {
		return p.log.HighWatermark
	}
	return max(m.Cutover.Partitions[index].End, 0)
}

// fromStart reads the whole log. As for a new table, offsets that compaction has already removed are not reported as a gap.
func (p *placement) fromStart() {
	p.history = p.log.HighWatermark
	p.continueAt(p.log.LogStart)
}

func (p *placement) epochEnd(epoch kafka.LeaderEpoch, next func(kafka.Offset)) {
	askReplica(p.cursor, func(to message.ReplyTo) *message.FindEpochEnd {
		return &message.FindEpochEnd{ReplyTo: to, Current: p.log.LeaderEpoch, Requested: epoch}
	}, p.done, func(m *message.FindEpochEndReply) {
		if m.Reason != kerror.None {
			p.done(m.Reason)
			return
		}
		next(max(m.EndOffset, p.log.LogStart))
	})
}

// tryOffset continues at an offset if the log has the batch before it, and that batch matches.
func (p *placement) tryOffset(offset kafka.Offset, matches func(*batch.Header) bool, otherwise func()) {
	if offset <= p.log.LogStart || offset > p.log.HighWatermark {
		otherwise()
		return
	}
	p.headerBefore(offset, p.done, func(h *batch.Header) {
		if h != nil && matches(h) {
			p.continueAt(offset)
		} else {
			otherwise()
		}
	})
}

// continueAt ends the placement at an offset, or at the table's position if that is lower.
func (p *placement) continueAt(offset kafka.Offset) {
	if offset < p.position.Next {
		p.moveBack(offset)
		p.result.Progress.Gap += "; from there on, records that its former topic had too may have two rows"
	} else {
		p.position = cluster.TablePosition{Next: p.position.Next, Epoch: kafka.NoLeaderEpoch, CRC: p.position.CRC, Time: p.position.Time}
	}
	p.locate(p.done)
}

// markUnverifiedAsAttached forces a new placement for positions that the source cluster adopted after a takeover and never
// verified. They may refer to the other cluster's log, and leader epochs cannot detect that.
func markUnverifiedAsAttached(p *cluster.TableProgress, seed *cluster.TableSeed, topic *cluster.Topic) {
	if seed.Progress == nil || seed.Progress.Era == 0 {
		return
	}
	p.Positions = maps.Clone(p.Positions)
	for index, old := range p.Positions {
		if partition := topic.Partition(int32(index)); old.Adopted && partition != nil {
			position := old.AsAttached()
			position.OwnNext, position.OwnEpoch = old.OwnNext, partition.SeedEpoch()
			p.Positions[index] = position
		}
	}
}

// markAttached marks the positions of a version that was written for another topic as unplaced. A round that
// was under way while the table was attached leaves such a version.
func markAttached(adopted, own *cluster.Table) {
	adopted.Progress.Topic = own.Progress.Topic
	if adopted.Generation == own.Generation {
		adopted.Progress.KeepGap(&own.Progress)
	}
	for index, position := range adopted.Progress.Positions {
		position = position.AsAttached()
		if was, _ := own.Position(index); was.Attached {
			position.OwnNext, position.OwnEpoch = was.OwnNext, was.OwnEpoch
		}
		adopted.Progress.Positions[index] = position
	}
}
