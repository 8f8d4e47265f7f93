package segmentio

import (
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/node/background"
	"chronik/wal/segment"
)

// Replicas forget corruption at a restart, and a resumed pass may not come back to it for weeks. So the scrubber saves its
// findings with the cursor, and verifies them again after a start.

// remember saves the cursor's place in a corrupt segment.
func (s *Scrubber) remember(ctx actor.Context, seg *segment.SegmentInfo) {
	c := &s.progress.cursor
	c.Remember(segment.ScrubPlace{Group: s.group, Offset: max(seg.Base, min(c.Offset, seg.NextOffset-1))})
	s.save(ctx)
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
	i := slices.IndexFunc(segs, func(seg segment.SegmentInfo) bool {
		return seg.Base <= place.Offset && place.Offset < max(seg.NextOffset, seg.Base+1)
	})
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
