package segment

import "strings"

// FindBatch returns the first batch of a range that may have a record at or after a timestamp, or nil.
func (r *SegmentReader) FindBatch(c ColdRange, timestamp int64) (b []byte, err error) {
	err = r.with(&c, func(s *openSegment) (err error) {
		r.checkSummary(&c, s)
		b, err = s.findBatch(&c, timestamp)
		return err
	})
	return b, err
}

// LargestTimestamp returns the largest timestamp of the batches that begin in a range, or -1 if there are none.
func (r *SegmentReader) LargestTimestamp(c ColdRange) (largest int64, err error) {
	largest = -1
	err = r.with(&c, func(s *openSegment) (err error) {
		r.checkSummary(&c, s)
		largest, err = s.largestTimestamp(&c)
		return err
	})
	return largest, err
}

// checkSummary discards a summary that was dropped while the segment was being opened: the index may be a newer one.
func (r *SegmentReader) checkSummary(c *ColdRange, s *openSegment) {
	st := r.catalog.state(c.Group)
	if st == nil {
		return
	}
	if i := st.find(s.base, s.generation); i >= 0 {
		now := &st.Segments[i].times
		if now.rebuilt == s.times.rebuilt && strings.HasPrefix(string(now.blocks), string(s.times.blocks)) {
			return
		}
	}
	s.times = timeSummary{}
}

func (s *openSegment) findBatch(c *ColdRange, timestamp int64) ([]byte, error) {
	i, err := s.firstRowFrom(c.From, true)
	if err != nil {
		return nil, err
	}
	for i < s.rows {
		end := min(blockEnd(i), s.rows)
		if largest, ok := s.blockTime(i / blockRows); ok && largest < timestamp {
			i = end
		}
		for ; i < end; i++ {
			r, err := s.rowAhead(i, end)
			if err != nil || r.base >= c.To {
				return nil, err
			}
			if r.base < 0 || r.timestamp < timestamp {
				continue
			}
			batches, err := s.batchesOf([]row{r}, make([]byte, r.length))
			if err != nil {
				return nil, err
			}
			return batches[0], nil
		}
	}
	return nil, nil
}

func (s *openSegment) largestTimestamp(c *ColdRange) (int64, error) {
	from, err := s.firstRowFrom(c.From, false)
	if err != nil {
		return -1, err
	}
	to, err := s.firstRowFrom(c.To, false)
	if err != nil {
		return -1, err
	}
	largest := int64(-1)
	for i := from; i < to; i = blockEnd(i) {
		end := min(blockEnd(i), to)
		timestamp, ok := s.blockTime(i / blockRows)
		if !ok || end-i < blockRows {
			timestamp, err = s.scanLargest(i, end)
		}
		if err != nil {
			return -1, err
		}
		largest = max(largest, timestamp)
	}
	return largest, nil
}

// firstRowFrom returns the row from which on batches begin at or after an offset. With partial, it includes a batch that
// only ends there.
func (s *openSegment) firstRowFrom(offset int64, partial bool) (int64, error) {
	if offset <= s.base {
		return 0, nil
	}
	i, r, err := s.find(offset)
	if err == nil && r.base < offset && !partial {
		i++
	}
	return i, none(err)
}

// blockEnd returns the first row after the block of row i.
func blockEnd(i int64) int64 { return (i/blockRows + 1) * blockRows }

// blockTime returns the largest timestamp of block k, if it is known. It rebuilds a missing summary up to there.
func (s *openSegment) blockTime(k int64) (timestamp int64, ok bool) {
	if k >= s.rows/blockRows {
		return 0, false
	}
	for s.times.rebuilt != nil {
		known := s.times.rebuilt.Load()
		if k < known.count() {
			break
		}
		from := known.count() * blockRows
		largest, err := s.scanLargest(from, from+blockRows)
		if err != nil { // the search reports the corrupt row if it needs it
			s.times = timeSummary{blocks: *known}
			break
		}
		s.times.rebuilt.CompareAndSwap(known, new(known.with(largest)))
	}
	if known := s.times.known(); k < known.count() {
		return known.at(k), true
	}
	return 0, false
}

// scanLargest returns the largest timestamp in the rows [from, to), or -1.
func (s *openSegment) scanLargest(from, to int64) (int64, error) {
	largest := int64(-1)
	for i := from; i < to; i++ {
		r, err := s.rowAhead(i, to)
		if err != nil {
			return -1, err
		}
		if r.base >= 0 {
			largest = max(largest, r.timestamp)
		}
	}
	return largest, nil
}

// rowAhead returns row i, and reads ahead toward row end in large requests.
func (s *openSegment) rowAhead(i, end int64) (row, error) {
	if w := &s.near; i < w.first || i >= w.first+int64(len(w.rows))/rowSize {
		w.preload(s.idx, rowSize, s.filed, i, end-i)
	}
	return s.row(i)
}
