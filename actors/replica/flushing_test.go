package replica

import (
	"syscall"
	"testing"

	"chronik/actors/message"
	"chronik/protocol/kerror"
	"chronik/wal/segment"
)

// flushTo moves all that is committed into segments.
func (s *scene) flushTo(segments ...segment.SegmentInfo) {
	var f flushing
	f.request(s, s.v, s.v.log.last())
	f.written(s, s.v, &message.SegmentWritten{Result: segment.SegmentResult{Segments: segments}})
	s.Mail = nil
}

func TestFlushingWaitsForEnough(t *testing.T) {
	for name, c := range map[string]struct {
		batches int
		roll    bool
		copying bool
		entries int
	}{
		"little":        {batches: 2},
		"enough":        {batches: 20, entries: 20},
		"a command":     {batches: 2, roll: true, entries: 3},
		"during a copy": {batches: 20, copying: true},
	} {
		s := newScene(t)
		s.write(c.batches)
		if c.roll {
			s.appends.command(s, s.v, command{Kind: cmdRoll})
		}
		s.commit()
		s.write(1)
		s.log()
		s.v.copying = c.copying
		var f flushing
		f.maybeFlush(s, s.v)
		f.maybeFlush(s, s.v) // one at a time
		entries := 0
		for _, m := range sent[message.WriteSegment](s) {
			entries += len(m.Append.Entries)
		}
		same(t, name, entries, c.entries)
	}
}

func TestFlushingReleasesOnlyWhatWasWritten(t *testing.T) {
	s := newScene(t)
	s.write(2)
	s.commit()
	var f flushing
	f.request(s, s.v, 2)
	f.written(s, s.v, &message.SegmentWritten{Err: syscall.ENOSPC})
	same(t, "releases after a failure", len(sent[message.WriteLog](s)), 0)
	same(t, "the last flushed entry", s.v.log.flushedTo.Index, 0)

	f.busy, f.noRoom = false, false
	f.maybeFlush(s, s.v)
	s.write(1)
	s.commit()
	f.written(s, s.v, &message.SegmentWritten{})
	same(t, "the release", one[message.WriteLog](t, s).Write.Release.Index, 2)
	same(t, "what still waits", s.v.log.waiting, amount{bytes: int64(len(s.entries[2].Data))})
}

// Followers may serve entries that their leader has not applied, because its own disk is slower.
func TestCaptureIsUpToDateOnlyWithAllCommittedEntries(t *testing.T) {
	s := newScene(t)
	s.write(2)
	s.commit()
	s.hard.Commit = s.v.log.pos.Index
	same(t, "with all entries applied", captured(s.v).UpToDate, true)
	s.hard.Commit++
	same(t, "with a committed entry left", captured(s.v).UpToDate, false)
	s.hard.Commit--
	s.v.confirmed = false
	same(t, "before the first commit of the term", captured(s.v).UpToDate, false)
}

func TestCapturePinsSegmentsUntilItsRelease(t *testing.T) {
	s := newScene(t)
	s.write(2)
	s.commit()
	s.flushTo(segment.SegmentInfo{NextOffset: 1, Sealed: true}, segment.SegmentInfo{Base: 1, NextOffset: 2})
	f := &flushing{}
	c := &capture{flush: f}
	s.v.limits = c.restrict(*s.v)
	c.handle(s, *s.v, &message.Capture{ReplyTo: s.replyTo(), Stage: message.CaptureTake})
	same(t, "the captured end", one[message.CaptureReply](t, s).Captured.End, 2)

	s.appends.command(s, s.v, command{Kind: cmdAdvanceLogStart, Offset: 1})
	s.commit()
	f.maybeFlush(s, s.v)
	same(t, "the log start while pinned", one[message.WriteSegment](t, s).Append.LogStart, 0)
	f.busy = false
	f.written(s, s.v, &message.SegmentWritten{Result: segment.SegmentResult{Segments: s.v.log.segments}})
	same(t, "it stays", c.advance(s, *s.v), true)

	c.handle(s, *s.v, &message.Capture{ReplyTo: s.replyTo(), Stage: message.CaptureRelease})
	same(t, "the release", one[message.CaptureReply](t, s).Reason, kerror.None)
	same(t, "it stays", c.advance(s, *s.v), false)
	same(t, "the log start afterwards", one[message.WriteSegment](t, s).Append.LogStart, 1)
}
