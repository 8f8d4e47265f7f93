package replica

import (
	"chronik/protocol/kafka"
	"chronik/wal/remote"
	"chronik/wal/tier"
)

// TierOf returns the tiered state, which may be nil, and the log start offset of an encoded checkpoint.
func TierOf(checkpoint []byte) (*tier.State, int64, error) {
	c, err := decodeCheckpoint(checkpoint)
	if err != nil {
		return nil, 0, err
	}
	return c.State.Tier, int64(c.State.LogStart), nil
}

// tier returns the newest tiered state that is known to be committed; nil if the partition was never tiered. After a
// start or a copy, flushed may be ahead of the applied entries.
func (l *partitionLog) tier() *tier.State {
	if l.applied.Value().Seq < l.flushed.Tier.Value().Seq || l.applied == nil {
		return l.flushed.Tier
	}
	return l.applied
}

// applyTier updates the applied tiered state for a committed command.
func (l *partitionLog) applyTier(c command) {
	l.applied = l.tier().Trim(int64(l.start))
	if c.Kind == cmdTier {
		l.applied = l.applied.Apply(c.Tier, int64(l.start))
	}
}

// remote returns the committed objects, by offset. The slice is never changed.
func (l *partitionLog) remote() []remote.Object { return l.tier().Value().Objects }

// localStart returns the first offset that this replica can serve without the object store.
func (l *partitionLog) localStart() kafka.Offset {
	switch {
	case l.tier() == nil:
		return l.start
	case len(l.segments) == 0:
		return max(l.start, l.flushed.NextOffset)
	}
	return max(l.start, kafka.Offset(l.segments[0].Base))
}

// keepFrom returns the offset below which a flush that stores s may delete segments. Above the log start, s references a
// tiered object for every deleted record. A node without an object store could not read the objects, so it keeps its
// segments.
func keepFrom(v *view, s *state) int64 {
	from := int64(s.LogStart)
	if s.Tier == nil || v.o.Node.Env.Objects == nil {
		return from
	}
	for _, t := range [...]*tier.State{s.Tier, v.log.tier(), v.copiedTier} { // on a full disk, s lags behind the others
		if t != nil && t.Generation == s.Tier.Generation {
			from = max(from, min(t.LocalStart, s.Tier.End))
		}
	}
	return from
}

// trimTier advances the tiered state in s to the committed one, so that uploads can free space on a disk that is too full
// for a flush. It reports whether storing s deletes an uploaded segment.
func trimTier(v *view, s *state) bool {
	if t := v.log.tier(); t != nil && t.End <= int64(s.NextOffset) {
		s.Tier = t.Trim(int64(s.LogStart))
	}
	return s.Tier != nil && len(v.log.segments) > 1 && v.log.segments[0].NextOffset <= keepFrom(v, s)
}

// leavesGap reports whether a copy that begins at an offset would lack records that its snapshot has no objects for.
// The leader has then uploaded and deleted them since it made the snapshot.
func leavesGap(s *state, first int64, tiered bool) bool {
	return (s.Tier != nil || tiered) && first > max(s.Tier.Value().End, int64(s.LogStart))
}
