package console

import (
	"errors"
	"slices"
	"time"
)

const tieredPause = 50 * time.Millisecond

var errDownloading = errors.New("its records are still being read from the object store; try again")

// fetchTiered is fetchRound, repeated while responses are empty because of downloads.
func (s *scan) fetchTiered(indexes []int32, visit visitor) (progressed bool) {
	ctx, cancel := s.c.partContext()
	defer cancel()
	s.received = false
	for progressed = s.fetchRound(indexes, visit); !s.received; {
		indexes = slices.DeleteFunc(slices.Clone(indexes), func(index int32) bool {
			p := s.parts[index]
			return p.failed || p.next >= p.end
		})
		if len(indexes) == 0 {
			break
		}
		tiered := s.offsets(latestTiered)
		indexes = slices.DeleteFunc(indexes, func(index int32) bool {
			return s.parts[index].failed || tiered[index] < s.parts[index].next
		})
		if len(indexes) == 0 {
			break
		}
		select {
		case <-ctx.Done():
			for _, index := range indexes {
				s.fail(index, errDownloading)
			}
			return progressed
		case <-time.After(tieredPause):
		}
		progressed = s.fetchRound(indexes, visit) || progressed
	}
	return progressed
}
