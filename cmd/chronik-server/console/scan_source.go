package console

import (
	"errors"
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
	s.partitionBytes = max(s.partitionBytes, int32(min(fetchBytes, responseBytes/len(windows))))
	fetch := func(indexes ...int32) bool {
		s.bytes = 0
		defer func() { s.bytesLeft -= s.bytes }()
		return s.denied != nil || s.fetch(indexes, func(r *record) bool {
			return int64(r.Offset) < windows[r.partition].end && visit(r)
		})
	}
	for len(waiting) > 0 {
		if !fetch(waiting...) {
			for _, index := range waiting {
				if !fetch(index) && !s.parts[index].failed { // alone, it has room
					s.skipGap(index)
				}
			}
		}
		waiting = slices.DeleteFunc(waiting, func(index int32) bool {
			p, w := s.parts[index], windows[index]
			w.failed = p.failed || s.denied != nil
			served := p.next > w.next || w.failed
			w.next = min(p.next, w.end)
			return served
		})
		s.partitionBytes = min(2*s.partitionBytes, fetchBytes) // a response has only one batch that is larger
	}
}

var errNoRecords = errors.New("its leader sent no records, perhaps for lack of memory; try again")

// skipGap passes the offsets for which the leader has no batch. Only compaction removes the last ones.
func (s *scan) skipGap(index int32) {
	switch p := s.parts[index]; {
	case !s.c.console.topicConfig(s.topic.Topic).Compact:
		s.fail(index, errNoRecords)
	case p.next < p.stable:
		p.next = p.stable
	default:
		p.next = p.end
	}
}
