package segmentio

import (
	"errors"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/message"
	"chronik/actors/node/background"
	"chronik/wal"
	"chronik/wal/segment"
)

const (
	// scrubAfter is how long after the start the first pass begins at the latest. A start has other things
	// to do.
	scrubAfter = 5 * time.Minute
	// resumeAfter replaces scrubAfter if a restart has interrupted a pass.
	resumeAfter = 2 * time.Second
	// segmentCost is what opening a segment counts against the rate, in bytes: a node has many small
	// segments.
	segmentCost = 256 << 10
	// lookAgain is after how long a change of the interval or of a rate is noticed at the latest.
	lookAgain = 5 * time.Second
)

// Scrubber is the actor that reads and verifies all segments of a node again and again, slowly. It reports
// damage to the replicas, and the checksums of intact segments.
type Scrubber struct {
	node     *actors.Node
	reader   *segment.SegmentReader
	groups   []wal.GroupID // still to come in this pass
	group    wal.GroupID
	left     []segment.SegmentInfo // still to come of the group
	running  *segment.Scrubbing
	began    time.Duration // when the pass began; before the first pass, when the actor did
	phase    scrubPhase
	suspects []segment.ScrubPlace // findings from before the start, still to be verified again
	reported map[string]bool      // corrupt files since the last scrubOn; every failed read reports one
	progress scrubProgress

	passes, bytes, damaged *metrics.Counter
}

type scrubPhase int

const (
	beforeFirstPass scrubPhase = iota
	inPass
	betweenPasses
)

// scrubOn makes the scrubber continue.
type scrubOn struct{}

// NewScrubber returns the producer of the scrubber.
func NewScrubber(node *actors.Node, r *segment.SegmentReader) func() actor.Actor {
	return func() actor.Actor {
		return &Scrubber{node: node, reader: r, reported: map[string]bool{},
			passes:  node.Metrics.GetOrCreateCounter("chronik_scrub_passes_total"),
			bytes:   node.Metrics.GetOrCreateCounter("chronik_scrub_bytes_total"),
			damaged: node.Metrics.GetOrCreateCounter("chronik_scrub_damaged_total")}
	}
}

// Receive dispatches messages to their methods.
func (s *Scrubber) Receive(ctx actor.Context) {
	switch m := ctx.Message().(type) {
	case *actor.Started:
		s.began = s.node.Env.Clock.Monotonic()
		s.loadCursor()
		answerLater(ctx, s.node, time.Millisecond, ctx.Self(), &scrubOn{})
	case *message.SegmentDamaged:
		s.rememberReported(ctx, m)
	case *scrubOn:
		clear(s.reported)
		rest := s.node.Pace(background.Scrub, 0) // what is left of the pause at the present rate
		if rest < time.Millisecond {
			began := s.node.Env.Clock.Monotonic()
			rest = s.step(ctx)
			rest = max(rest, s.spareTime(began))
		}
		if s.phase == inPass {
			s.publish(ctx)
		}
		answerLater(ctx, s.node, min(rest, lookAgain), ctx.Self(), &scrubOn{})
	}
}

// step reads one piece, and returns how long to pause.
func (s *Scrubber) step(ctx actor.Context) time.Duration {
	if len(s.suspects) > 0 {
		return s.recheck(ctx)
	}
	if s.running == nil {
		if rest, more := s.next(ctx); !more {
			return rest
		}
	}
	n, done, err := s.running.Step()
	s.bytes.Add(n)
	requests := s.running.Requests()
	s.progress.cursor.Offset, s.progress.inSegment = s.running.Reached()
	switch {
	case err != nil:
		s.found(ctx, err)
		s.end()
	case done:
		if to := s.node.View.Replica(s.group); to != nil {
			ctx.Send(to, &message.SegmentScrubbed{Group: s.group, Segment: s.left[0], Digest: s.running.Digest()})
		}
		s.end()
	}
	return max(time.Millisecond, s.node.PaceIO(background.Scrub, n, requests))
}

// next opens the next segment. If there is none, or it cannot be opened, more is false.
func (s *Scrubber) next(ctx actor.Context) (rest time.Duration, more bool) {
	if len(s.left) == 0 {
		if len(s.groups) == 0 {
			return s.pass(ctx)
		}
		s.group, s.groups = s.groups[0], s.groups[1:]
		var err error
		if s.left, err = s.reader.Stored(s.group); err != nil {
			s.found(ctx, err)
		}
		s.left = s.progress.beginGroup(s.group, s.left)
		if len(s.left) == 0 {
			return max(time.Millisecond, s.node.PaceIO(background.Scrub, rowCost, 1)), false
		}
	}
	var err error
	if s.running, err = s.reader.Scrub(s.group, s.left[0]); err != nil {
		s.found(ctx, err)
		s.end()
	} else {
		s.running.Resume(s.progress.cursor.Offset)
	}
	return max(time.Millisecond, s.node.Pace(background.Scrub, segmentCost)), s.running != nil
}

// rowCost is what a group without segments counts against the rate, in bytes.
const rowCost = 4 << 10

// pass begins the next pass if it is time. The interval may change at any moment.
func (s *Scrubber) pass(ctx actor.Context) (time.Duration, bool) {
	now, cfg := s.node.Env.Clock.Monotonic(), s.node.Config()
	if s.phase == inPass {
		s.phase = betweenPasses
		s.passes.Inc()
		s.endPass(ctx)
	}
	due := s.began + cfg.ScrubInterval
	if s.phase == beforeFirstPass {
		due = s.began + min(scrubAfter, cfg.ScrubInterval)
	}
	if s.progress.cursor.Group != 0 {
		due = min(due, s.began+resumeAfter)
	}
	if due > now {
		return min(due-now, lookAgain), false
	}
	s.began = now - s.progress.cursor.Elapsed
	s.phase = inPass
	groups, err := s.reader.StoredGroups()
	if err != nil {
		s.node.Env.Log.Error("cannot list segments", "error", err)
	}
	s.groups = s.progress.beginPass(s.reader, groups, now)
	return max(time.Millisecond, s.node.Pace(background.Scrub, segmentCost)), false
}

func (s *Scrubber) end() {
	if s.running != nil {
		s.running.Close()
	}
	s.progress.endSegment(&s.left[0])
	s.running, s.left = nil, s.left[1:]
}

// found reports damage, unless the segment was removed meanwhile: by retention, by compaction or with its
// topic.
func (s *Scrubber) found(ctx actor.Context, err error) {
	var damage *wal.CorruptionError
	if !errors.As(err, &damage) {
		s.node.Env.Log.Error("cannot read segment", "raft_group", uint64(s.group), "error", err)
		return
	}
	if now, err := s.reader.Stored(s.group); err == nil && len(s.left) > 0 && !named(now, damage.File) {
		return
	}
	if s.phase == inPass && len(s.left) > 0 {
		s.remember(ctx, &s.left[0])
	}
	s.damaged.Inc()
	report(ctx, s.node, s.group, damage)
}

func named(segs []segment.SegmentInfo, file string) bool {
	for i := range segs {
		if segs[i].Has(file) {
			return true
		}
	}
	return false
}

// report tells a group's replica about damage on this disk. The replica has it repaired.
func report(ctx actor.Context, node *actors.Node, g wal.GroupID, err error) {
	var damage *wal.CorruptionError
	if !errors.As(err, &damage) {
		return
	}
	if to := node.View.Replica(g); to != nil {
		ctx.Send(to, &message.SegmentDamaged{Group: g, Damage: damage})
		return
	}
	node.Env.Log.Error("corrupt file; no running replica can repair it",
		"raft_group", uint64(g), "file", damage.File, "offset", damage.Offset, "error", damage.What)
}

// mend is the segment writer's part of a repair.
func (w *Writer) mend(ctx actor.Context, m *message.MendSegment) {
	why, err := w.segments.Mend(&m.Mend)
	if err != nil {
		w.node.Env.Fatal("FATAL: cannot write segments: " + err.Error())
		return
	}
	answerLater(ctx, w.node, w.node.Pace(background.Repair, size(m.Mend.Entries)), m.Owner, &message.SegmentMended{Incarnation: m.Incarnation, Token: m.Token, Why: why})
}
