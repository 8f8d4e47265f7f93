package segmentio

import (
	"fmt"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/node/background"
	"chronik/wal"
	"chronik/wal/segment"
)

const (
	// saveEvery is how much of a pass a restart repeats.
	saveEvery = 2 * time.Second
	// longestPass is the deadline of a pass unless log.scrub.interval.ms is longer. A shorter interval is only an aim, which
	// a large cloud volume cannot meet.
	longestPass = 30 * 24 * time.Hour
	// scrubHeadroom makes up for pauses, and for the data that is written during a pass.
	scrubHeadroom = 1.25
)

// scrubProgress is the position of a pass. Sizes are bytes of batches.
type scrubProgress struct {
	cursor    segment.ScrubCursor
	stored    bool // the disk has a cursor of this pass
	savedAt   time.Duration
	sizes     map[wal.GroupID]int64 // each group's share of total
	total     int64
	done      int64 // of whole segments
	inSegment int64
}

// beginPass returns the groups from the cursor on.
func (p *scrubProgress) beginPass(r *segment.SegmentReader, groups []wal.GroupID, now time.Duration) []wal.GroupID {
	p.sizes, p.savedAt = map[wal.GroupID]int64{}, now
	for _, g := range groups {
		p.sizes[g] = r.BytesFrom(g, 0)
		p.total += p.sizes[g]
		if g < p.cursor.Group {
			p.done += p.sizes[g]
		}
	}
	from, _ := slices.BinarySearch(groups, p.cursor.Group)
	return groups[from:]
}

// beginGroup returns a group's segments from the cursor on.
func (p *scrubProgress) beginGroup(g wal.GroupID, segs []segment.SegmentInfo) []segment.SegmentInfo {
	if g != p.cursor.Group {
		p.cursor.Group, p.cursor.Offset = g, 0
	}
	p.total -= p.sizes[g]
	for i := range segs {
		p.total += segs[i].Bytes
	}
	for len(segs) > 0 && segs[0].NextOffset < p.cursor.Offset {
		p.done += segs[0].Bytes
		segs = segs[1:]
	}
	return segs
}

func (p *scrubProgress) endSegment(seg *segment.SegmentInfo) {
	p.done += seg.Bytes
	p.cursor.Offset, p.inSegment = seg.NextOffset, 0
}

// outlasts reports whether the pass takes longer than a deadline, at its rate so far. Its start says little about that.
func (p *scrubProgress) outlasts(deadline time.Duration) bool {
	used := p.cursor.Elapsed.Seconds() / deadline.Seconds()
	return used > 0.1 && used*float64(p.total) > float64(p.done+p.inSegment)
}

func (s *Scrubber) loadCursor() {
	cursor, err := s.reader.ScrubCursor()
	if err != nil {
		s.node.Env.Log.Warn("cannot read the scrub cursor; starting a new pass", "error", err)
	}
	s.progress = scrubProgress{cursor: cursor, stored: cursor.Group != 0 || err != nil}
	s.suspects = cursor.Corrupt
}

func (s *Scrubber) deadline() time.Duration {
	return max(s.node.Config().ScrubInterval, longestPass)
}

// spareTime returns the pause that leaves most of the disk's time to producers, while the pass has time to spare.
func (s *Scrubber) spareTime(stepBegan time.Duration) time.Duration {
	if s.progress.outlasts(s.deadline() / 3 * 2) {
		return 0
	}
	now := s.node.Env.Clock.Monotonic()
	return s.node.Background.Rest(now, now-stepBegan)
}

// publish reports the rate that the pass needs and its progress, and has its cursor saved.
func (s *Scrubber) publish(ctx actor.Context) {
	p, now, interval := &s.progress, s.node.Env.Clock.Monotonic(), s.node.Config().ScrubInterval
	p.cursor.Elapsed = now - s.began
	s.node.Background.Need(background.Scrub, int64(scrubHeadroom*float64(p.total)/max(interval, time.Second).Seconds()))
	task := background.Progress{Done: p.done + p.inSegment, Total: p.total}
	if deadline := s.deadline(); p.outlasts(deadline) {
		task.Behind = fmt.Sprintf("verifying all segments takes longer than %v", deadline)
	}
	s.node.ReportTask(background.ScrubTask, task)
	if now-p.savedAt >= saveEvery && p.cursor.Group != 0 {
		s.save(ctx)
	}
}

func (s *Scrubber) save(ctx actor.Context) {
	p := &s.progress
	p.savedAt, p.stored = s.node.Env.Clock.Monotonic(), true
	ctx.Send(s.node.SegmentWriter, new(p.cursor))
}

func (s *Scrubber) endPass(ctx actor.Context) {
	cursor := segment.ScrubCursor{Corrupt: s.progress.cursor.Corrupt}
	if s.progress.stored {
		ctx.Send(s.node.SegmentWriter, &cursor)
	}
	s.progress = scrubProgress{cursor: cursor}
	s.node.Background.Need(background.Scrub, 0)
	s.node.Tasks.End(background.ScrubTask)
}

// saveCursor is the segment writer's part of a scrub. An unsaved cursor only makes a restart repeat more.
func (w *Writer) saveCursor(c segment.ScrubCursor) {
	w.checkLevel()
	why, err := w.segments.SaveScrubCursor(c)
	if err != nil {
		w.fail(fmt.Errorf("syncing the scrub cursor: %w", err))
		return
	}
	if why != "" && !w.unsaved {
		w.node.Env.Log.Warn("cannot save the scrub cursor", "error", why)
	}
	w.unsaved = why != ""
}
