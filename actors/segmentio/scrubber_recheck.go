package segmentio

import (
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/actors/node/background"
	"chronik/wal/segment"
)

// Replicas forget corruption at a restart, and a resumed pass may not come back to it for weeks. So the scrubber saves its
// own and the replicas' findings with the cursor, and verifies them again after a start.

// remember saves the cursor's place in a corrupt segment.
func (s *Scrubber) remember(ctx actor.Context, seg *segment.SegmentInfo) {
	c := &s.progress.cursor
	c.Remember(segment.ScrubPlace{Group: s.group, Offset: max(seg.Base, min(c.Offset, seg.NextOffset-1))})
	s.save(ctx)
}

// rememberReported saves the start of a segment that a replica knows to be corrupt, unless a place in it is saved already.
func (s *Scrubber) rememberReported(ctx actor.Context, m *message.SegmentDamaged) {
	if s.reported[m.Damage.File] {
		return
	}
	s.reported[m.Damage.File] = true
	segs, _ := s.reader.Stored(m.Group) // a start finds an unreadable manifest by itself
	i := slices.IndexFunc(segs, func(seg segment.SegmentInfo) bool { return seg.Has(m.Damage.File) })
	if i < 0 {
		return
	}
	c := &s.progress.cursor
	if !slices.ContainsFunc(c.Corrupt, func(p segment.ScrubPlace) bool { return p.Group == m.Group && holds(&segs[i], p.Offset) }) {
		c.Remember(segment.ScrubPlace{Group: m.Group, Offset: segs[i].Base})
		s.save(ctx)
	}
}

func holds(seg *segment.SegmentInfo, offset int64) bool {
	return seg.Base <= offset && offset < max(seg.NextOffset, seg.Base+1)
}

// recheck reads one piece of the first suspect, and returns how long to pause.
func (s *Scrubber) recheck(ctx actor.Context) time.Duration {
	if s.running == nil {
		return s.beginRecheck(ctx)
	}
	n, done, err := s.running.Step()
	s.bytes.Add(n)
	pause := s.node.PaceIO(background.Scrub, n, s.running.Requests())
	if done || err != nil {
		s.running.Close()
		s.endRecheck(ctx, err)
	}
	return max(time.Millisecond, pause)
}

func (s *Scrubber) beginRecheck(ctx actor.Context) time.Duration {
	place := s.suspects[0]
	s.group = place.Group
	segs, err := s.reader.Stored(s.group)
	i := slices.IndexFunc(segs, func(seg segment.SegmentInfo) bool { return holds(&seg, place.Offset) })
	if i >= 0 {
		if s.node.View.Replica(s.group) == nil && s.node.Env.Clock.Monotonic()-s.began < scrubAfter {
			return time.Second // only a running replica takes the report
		}
		s.left = segs[i : i+1]
		s.running, err = s.reader.Scrub(s.group, segs[i])
	}
	if s.running == nil {
		s.endRecheck(ctx, err)
	} else {
		s.running.Resume(place.Offset)
	}
	return max(time.Millisecond, s.node.Pace(background.Scrub, segmentCost))
}

// endRecheck forgets the first suspect if its segment is intact or gone, which a nil error means.
func (s *Scrubber) endRecheck(ctx actor.Context, err error) {
	if err != nil {
		s.found(ctx, err)
	} else {
		s.progress.cursor.Forget(s.suspects[0])
		s.save(ctx)
	}
	s.running, s.left = nil, nil
	s.suspects = s.suspects[1:]
}
