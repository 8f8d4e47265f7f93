package segment

import (
	"maps"
	"slices"
	"time"
)

// Status describes the problems that keep segments from reclaiming disk space.
type Status struct {
	Unknown []string // directories whose manifest is corrupt or missing, while files are kept
	Stuck   []string // kept files whose drain has failed
	// ReserveShort is how many bytes the reserve lacks.
	ReserveShort int64
	// ErasureStalled says that a purge has made no progress for an hour, or is an hour late in beginning.
	ErasureStalled bool
	// ErasureLeft is about how many bytes the running purge has yet to search.
	ErasureLeft int64
}

// Status returns the state of the background work. now is as for Collect.
func (s *Segments) Status(now time.Duration) Status {
	st := Status{ReserveShort: max(0, s.wanted-s.reserved),
		ErasureStalled: (len(s.purge.due) > 0 && now-s.purge.advanced > time.Hour) ||
			s.purge.groupsWaited > time.Hour || s.purge.segmentsWaited > 25*time.Hour}
	files := s.catalog.files()
	st.ErasureLeft = int64(files.count(s.purge.due)) * s.catalog.fileSize
	if e := s.collector.erasure; e != nil && !e.scanOnly {
		st.ErasureLeft = max(st.ErasureLeft-e.pos, 0)
	}
	for _, id := range slices.Sorted(maps.Keys(s.unknown)) {
		if len(files) > 0 {
			st.Unknown = append(st.Unknown, s.dirOf(id))
		}
	}
	for _, gen := range slices.Sorted(maps.Keys(s.collector.retry)) {
		if f := files.find(gen); f != nil {
			st.Stuck = append(st.Stuck, f.KeptName())
		}
	}
	return st
}
