package console

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"
)

// scanSource is the recordSource of a request. It moves the positions of its scan.
type scanSource struct {
	*scan
	bytesLeft int
	deadline  time.Time
	query     *recordQuery
}

func (s *scanSource) spent() bool {
	return s.bytesLeft <= 0 || s.query.err != nil || time.Now().After(s.deadline)
}

// readWindows implements recordSource. It fetches again for partitions that did not fit into a response.
func (s *scanSource) readWindows(windows map[int32]*window, visit visitor) {
	if s.query.decoder != nil {
		visit = timeSliced(visit, decodeTime/time.Duration(len(windows)))
	}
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
				if !fetch(index) && !s.parts[index].failed { // fetched alone, the partition cannot be crowded out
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
		s.partitionBytes = min(2*s.partitionBytes, fetchBytes) // only one batch per response may exceed this limit
	}
}

var errNoRecords = errors.New("its leader sent no records, perhaps for lack of memory; try again")

// skipGap skips the offsets for which the leader provably has no batch. An empty fetch response is no such proof.
func (s *scan) skipGap(index int32) {
	ctx, cancel := s.c.partContext()
	defer cancel()
	p := s.parts[index]
	switch end, err := s.c.admin.Records.GapEnd(ctx, s.topic, index, p.next); {
	case err != nil:
		s.fail(index, fmt.Errorf("its leader sent no records, and did not confirm that there are none: %w", err))
	case end == p.next:
		s.fail(index, errNoRecords)
	default:
		p.next = min(end, p.end)
	}
}

// timeSliced wraps visit so that it stops a partition once that has used up its time. It visits at least one record of each.
func timeSliced(visit visitor, each time.Duration) visitor {
	spent := map[int32]time.Duration{}
	return func(r *record) bool {
		if spent[r.partition] > each {
			return false
		}
		began := time.Now()
		defer func() { spent[r.partition] += time.Since(began) }()
		return visit(r)
	}
}
