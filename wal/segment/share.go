package segment

import (
	"slices"

	"chronik/wal"
)

// Share lets segments refer to batches in the log's files from now on. That needs feature level 3.
func (s *Segments) Share() {
	if s.log != nil {
		s.log.Enable()
		s.catalog.mappings.expiring.Store(true)
	}
}

func (s *Segments) sharing() bool { return s.log != nil && s.log.Enabled() }

// roomy reports whether there is enough free space to claim more files.
func (s *Segments) roomy() bool {
	free, err := s.fs.Free(s.dir)
	return err == nil && s.log.Roomy(free)
}

// place decides which batches of an append stay where the log has them, and claims their files. It returns the
// entries with a location for exactly these, and how many batches have to be written.
//
// Large batches stay and small ones are copied; see "Where a batch lives" in cmd/chronik-server/docs/internals/design.md.
// Small batches also stay if there are too few of them for an efficient write: a flush to a partition's own files costs
// some fifteen disk requests whatever its size. And no file is claimed for a small part of it.
func (s *Segments) place(a *SegmentAppend, st *SegmentState, roomy bool) (placed []SegmentEntry, written int) {
	var batches, bytes int64
	for i := range a.Entries {
		if e := &a.Entries[i]; e.BaseOffset >= 0 {
			batches, bytes = batches+1, bytes+int64(len(e.Data))
		}
	}
	var large, thin bool
	if s.sharing() && !a.Hold && !a.Restart {
		large, thin = bytes >= batches*int64(s.log.Options.LargeEntry), bytes < s.log.Options.FileSize/256
	}
	newest := uint64(0)
	if n := len(st.Segments); n > 0 {
		newest = st.Segments[n-1].place.lastFile()
	}
	placed, copied := a.Entries, false
	for i := range a.Entries {
		e := &a.Entries[i]
		if e.BaseOffset < 0 {
			continue
		}
		f := e.At.File
		wanted := f != nil && (large || thin) && (f.Claimed() || (roomy && (f.Large() || (thin && f.Crowded()))))
		if wanted && f.Gen >= newest && f.Claim() {
			newest = f.Gen
			s.catalog.add(f)
			continue
		}
		written++
		if f != nil {
			if !copied { // the entries belong to the sender
				placed, copied = slices.Clone(placed), true
			}
			placed[i].At = wal.Location{}
		}
	}
	return placed, written
}

// logged returns the log's files that may have copies of an append's batches, whether segments refer to them or not.
func (s *Segments) logged(a *SegmentAppend) (g generations) {
	i := slices.IndexFunc(a.Entries, func(e SegmentEntry) bool { return e.BaseOffset >= 0 })
	if !s.sharing() || a.Hold || i < 0 {
		return g
	}
	g.first, g.last = s.log.Ring()
	if f := a.Entries[i].At.File; f != nil {
		g.first = min(g.first, f.Gen)
	}
	return g
}

// attachLogFiles publishes the kept files that the log has found, and claims the live ones that segments refer to. If a
// manifest is corrupt, any file may be referenced.
func (s *Segments) attachLogFiles() {
	if s.log == nil {
		return
	}
	var files []*wal.SharedFile
	oldest, newest := s.log.Ring()
	s.collector.holders = holders{s.unknown, newest, map[uint64][]wal.GroupID{}}
	var referred generations
	for _, p := range s.groups {
		for i := range p.state.Segments {
			if place := p.state.Segments[i].place; place.lastFile() >= oldest {
				referred = referred.union(generations{place.spans[0].first, place.lastFile()})
			}
		}
	}
	unknown := len(s.unknown) > 0 && (s.journal != nil || slices.ContainsFunc(s.log.Found, (*wal.SharedFile).Kept))
	for _, f := range s.log.Found {
		if unknown || (referred.first <= f.Gen && f.Gen <= referred.last) {
			f.Claim()
		}
		if f.Kept() || f.Claimed() {
			files = append(files, f)
		}
	}
	s.catalog.fileSize, s.catalog.largeEntry = s.log.Options.FileSize, s.log.Options.LargeEntry
	s.catalog.cache.slabSize = s.catalog.fileSize / slabsPerFile
	s.catalog.setFiles(files)
}
