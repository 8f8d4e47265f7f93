package replica

import (
	"encoding/json"
	"fmt"

	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/remote"
	"chronik/wal/tier"
)

// tierCommandVersion is the form of a command that changes the tiered state: its header, and a tier.Change in JSON.
const tierCommandVersion = 2

func encodeTierCommand(c *tier.Change) []byte {
	b, err := json.Marshal(c)
	if err != nil {
		panic("BUG: a change of the tiered state does not encode: " + err.Error())
	}
	return append([]byte{commandByte, tierCommandVersion, byte(cmdTier)}, b...)
}

func isTierCommand(d []byte) bool {
	return len(d) > 3 && d[0] == commandByte && d[1] == tierCommandVersion && commandKind(d[2]) == cmdTier
}

func decodeTierCommand(e *wal.Entry) command {
	c := command{Kind: cmdTier, Tier: &tier.Change{}}
	if err := json.Unmarshal(e.Data[3:], c.Tier); err != nil {
		panic(fmt.Sprintf("BUG: entry %d is an invalid change of the tiered state: %v", e.Index, err))
	}
	return c
}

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

// applyTier follows a committed command.
func (l *partitionLog) applyTier(c command) {
	if l.applied = l.tier().Trim(int64(l.start)); c.Kind == cmdTier {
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

// keepFrom returns the offset below which segments are deleted when a state is stored with them. That state names an
// object for everything that goes. A node without an object store could not read those, so it keeps its segments.
func (r *Replica) keepFrom(s *state) int64 {
	from := int64(s.LogStart)
	if s.Tier == nil || r.o.Node.Env.Objects == nil {
		return from
	}
	newer := [...]*tier.State{s.Tier, r.log.tier(), nil} // on a full disk, s cannot follow the others
	if r.copy != nil && r.copy.last != nil {
		newer[2] = r.copy.last.State.Tier
	}
	for _, t := range newer {
		if t != nil && t.Generation == s.Tier.Generation {
			from = max(from, min(t.LocalStart, s.Tier.End))
		}
	}
	return from
}

// trimTier brings the tiered state in s ahead to the committed one, since uploads must make room on a disk that has
// none for a flush. It reports whether storing s deletes an uploaded segment.
func (r *Replica) trimTier(s *state) bool {
	if t := r.log.tier(); t != nil && t.End <= int64(s.NextOffset) {
		s.Tier = t.Trim(int64(s.LogStart))
	}
	return s.Tier != nil && len(r.log.segments) > 1 && r.log.segments[0].NextOffset <= r.keepFrom(s)
}

// leavesGap reports whether a copy that begins at an offset would lack records that its snapshot has no objects for.
// The leader has then uploaded and deleted them since it made the snapshot.
func leavesGap(s *state, first int64, tiered bool) bool {
	return (s.Tier != nil || tiered) && first > max(s.Tier.Value().End, int64(s.LogStart))
}
