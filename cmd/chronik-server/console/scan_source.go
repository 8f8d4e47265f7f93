package console

import (
	"maps"
	"slices"
	"time"
)

// scanSource is the recordSource of a request. It moves the positions of its scan.
type scanSource struct {
	*scan
	bytesLeft int
	deadline  time.Time
}

func (s *scanSource) spent() bool { return s.bytesLeft <= 0 || time.Now().After(s.deadline) }

// readWindows repeats its fetch for the partitions for which a response had no room.
func (s *scanSource) readWindows(windows map[int32]*window, visit visitor) {
	waiting := slices.Sorted(maps.Keys(windows))
	for index, w := range windows {
		s.parts[index].next, s.parts[index].end = w.next, w.end
	}
	s.partitionBytes = int32(min(fetchBytes, responseBytes/len(windows)))
	for len(waiting) > 0 {
		s.bytes = 0
		progressed := s.fetch(waiting, func(r *record) bool {
			return int64(r.Offset) < windows[r.partition].end && visit(r)
		})
		s.bytesLeft -= s.bytes
		waiting = slices.DeleteFunc(waiting, func(index int32) bool {
			p, w := s.parts[index], windows[index]
			w.failed = p.failed || s.denied != nil
			if !progressed && !w.failed {
				p.skipGap()
			}
			served := p.next > w.next || w.failed
			w.next = min(p.next, w.end)
			return served
		})
	}
}

// skipGap passes the offsets for which the leader has no batch, because compaction has removed the last ones.
func (p *position) skipGap() {
	if p.next < p.stable {
		p.next = p.stable
	} else {
		p.next = p.end
	}
}
