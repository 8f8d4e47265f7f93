package segment

import (
	"cmp"
	"math"
)

// A segment's batches are in the files that it refers to. Unused copies may be in any file up to the one in which it was
// sealed: small batches, entries that the log has rewritten, and entries that were never committed. A group loses its
// segments oldest first, so each file is searched once for such copies; SegmentState.purgedTo says how far that has come.

// stampSealed records the log's newest file in the sealed segments that have none yet.
func (s *Segments) stampSealed(st *SegmentState) {
	if !s.progress || !s.sharing() {
		return
	}
	for i := range st.Segments {
		if seg := &st.Segments[i]; seg.Sealed && seg.sealedIn == 0 {
			_, seg.sealedIn = s.log.Ring()
		}
	}
}

// filesOfDropped is filesOfRemoved for the segments that an append may drop.
func (s *Segments) filesOfDropped(p *partition, a *SegmentAppend) (files ranges, purgedTo uint64) {
	if s.log != nil && (a.Skip || a.Restart || p.held != nil) { // the log may have entries that segments never got
		return s.withFilesOf(nil, p.id), p.state.purgedTo
	}
	files, purgedTo = s.filesOfRemoved(p, p.state.Segments[:countBelow(p.state.Segments, a.LogStart)])
	if ring := s.logged(a); ring.last > 0 && a.LogStart > p.state.NextOffset { // it drops entries of its own
		files = files.with(generations{min(cmp.Or(purgedTo, ring.first), ring.first), ring.last})
	}
	return files, purgedTo
}

// filesOfRemoved returns the files to erase when a group loses some segments, and the group's purgedTo afterwards.
func (s *Segments) filesOfRemoved(p *partition, removed []SegmentInfo) (files ranges, purgedTo uint64) {
	st := &p.state
	if s.log == nil {
		return nil, st.purgedTo
	}
	if !s.progress || s.unknown[p.id] || st.logged.last == 0 {
		return s.withFilesOf(nil, p.id), st.purgedTo
	}
	from := max(st.logged.first, st.purgedTo)
	purgedTo = from
	for i := range removed {
		seg := &removed[i]
		purgedTo = max(purgedTo, min(cmp.Or(seg.sealedIn, math.MaxUint64), st.logged.last))
		if seg.place != nil {
			for _, x := range seg.place.spans {
				files = files.with(generations{x.first, x.last})
			}
		}
		if oldest, newest := s.log.Ring(); seg.sealedIn == 0 || seg.sealedIn >= oldest {
			files = files.with(generations{oldest, newest})
		}
	}
	return files.with(generations{from, purgedTo}), purgedTo
}

// filesWithLeftovers returns the later files that may have records of the files up to last. A recycled file is not always
// overwritten to its end, and entries may be rewritten until the log learns of their flush.
func (s *Segments) filesWithLeftovers(last uint64) (files ranges) {
	oldest, newest := s.log.Ring()
	// Files that were in the ring at a restart keep their tails. Each had waited for its turn among live and free files.
	for gen := last + 1; gen <= min(last+2*uint64(s.log.Options.MaxFiles), newest); gen++ {
		near := gen <= last+uint64(s.log.Options.Files)
		if !near && !s.log.Inherited(gen) {
			break
		}
		f := s.catalog.files().find(gen)
		// Release 0.5.0 also truncated files with rewritten entries, so HasLeftovers misses those.
		mayHideCopies := near && (!s.progress || s.log.Inherited(gen))
		if mayHideCopies || gen >= oldest || (f != nil && f.HasLeftovers(s.fs)) {
			files = files.with(generations{gen, gen})
		}
	}
	return files
}
