package console

import (
	"cmp"
	"maps"
	"slices"
)

const (
	// lookaheadBytes bounds the read-ahead of a page, split among its partitions. Each may buffer at least one record.
	lookaheadBytes = 2 << 20
	// The width in offsets of a partition's first backward window. A search narrows it as the number of partitions grows.
	browseWindow = 16
	searchWindow = 1 << 14
	// windowReads bounds the reads of one backward window.
	windowReads = 8
)

// window is the offsets [next, end) of a partition that are yet to be read.
type window struct {
	next, end int64
	failed    bool
}

// recordSource is a topic's logs, which can only be read forward.
type recordSource interface {
	// readWindows reads a bounded part of each window, and advances it or marks it as failed.
	readWindows(windows map[int32]*window, visit visitor)
	// spent reports whether the request has used up its share of work.
	spent() bool
}

// pager merges partitions by timestamp, each in the order of its offsets. It assumes nothing about how many records a
// range of offsets holds: markers and compaction leave any number of offsets without one.
type pager struct {
	source      recordSource
	backward    bool
	firstWindow int64
	// show returns nil for a record that does not match the search.
	show  func(*record) *recordView
	lanes []*lane // by partition
}

// lane is a partition's part in a merge. "Before" and "after" are meant in the direction of paging.
type lane struct {
	partition int32
	// Reading started at origin, has reached edge, and stops at limit. Each is the position just below that offset.
	origin, edge, limit int64
	failed              bool
	ahead               []match // read, but not on the page
	// skipped counts the non-matching records after the last match. frontier is the timestamp of the last record read.
	skipped, frontier int64

	width    int64 // of the next backward window
	overshot bool  // whether a window was too wide to be read
}

type match struct {
	view *recordView
	// skipped counts the records between the previous match and this one.
	skipped int64
}

func (p *pager) add(partition int32, at position) {
	l := &lane{partition: partition, origin: at.next, edge: at.next, limit: at.end, failed: at.failed,
		width: p.firstWindow}
	if p.backward {
		l.limit = at.start
	}
	p.lanes = append(p.lanes, l)
}

func (l *lane) needsRead() bool { return len(l.ahead) == 0 && !l.failed && l.edge != l.limit }

// cursor returns where the next page continues.
func (p *pager) cursor(l *lane) int64 {
	switch {
	case len(l.ahead) == 0:
		return l.edge
	case p.backward:
		return l.ahead[0].view.Offset + 1
	}
	return l.ahead[0].view.Offset
}

// page returns one page of matches, oldest first, and the number of records that the cursors have passed. It advances
// at least one cursor, unless all lanes have ended or failed.
func (p *pager) page() (records []recordView, scanned int64) {
	moved := func(l *lane) bool { return p.cursor(l) != l.origin }
	for size := 0; len(records) < pageSize && size < pageBytes; {
		l := p.nextLane()
		if l == nil || (l.needsRead() && p.source.spent() && slices.ContainsFunc(p.lanes, moved)) {
			break
		}
		if l.needsRead() {
			p.refill()
			continue
		}
		m := l.ahead[0]
		l.ahead = l.ahead[1:]
		records = append(records, *m.view)
		size += m.view.size()
		scanned += m.skipped + 1
	}
	for _, l := range p.lanes {
		if len(l.ahead) > 0 {
			scanned += l.ahead[0].skipped
		} else {
			scanned += l.skipped
		}
	}
	if p.backward {
		slices.Reverse(records)
	}
	return nonNil(records), scanned
}

// nextLane returns the lane that has the next record, or that may have it and needs a read.
func (p *pager) nextLane() (best *lane) {
	var bestTime int64
	for _, l := range p.lanes {
		at := l.frontier
		switch {
		case len(l.ahead) > 0:
			at = l.ahead[0].view.TimestampMs
		case !l.needsRead():
			continue
		case l.skipped == 0:
			return l
		}
		if best == nil || cmp.Less(at, bestTime) != p.backward {
			best, bestTime = l, at
		}
	}
	return best
}

// chunk is what one read has found in a partition, in the order of offsets.
type chunk struct {
	from        int64
	matches     []match
	size        int
	skipped     int64 // after the last match
	first, last int64 // timestamps
	seen        bool
	dropped     bool // whether early matches were evicted to make room
}

// refill reads the next window of every lane that has run out of matches.
func (p *pager) refill() {
	windows, chunks := map[int32]*window{}, map[int32]*chunk{}
	for _, l := range p.lanes {
		if !l.needsRead() {
			continue
		}
		w := &window{next: l.edge, end: l.limit}
		if p.backward {
			l.width = min(l.width, l.edge-l.limit)
			w = &window{next: l.edge - l.width, end: l.edge}
		}
		windows[l.partition], chunks[l.partition] = w, &chunk{from: w.next}
	}
	unread := maps.Clone(windows)
	for i := range windowReads {
		p.source.readWindows(unread, func(r *record) bool { return p.collect(chunks[r.partition], r) })
		maps.DeleteFunc(unread, func(_ int32, w *window) bool { return w.failed || w.next >= w.end })
		if !p.backward || len(unread) == 0 || (i >= windowReads/2 && p.source.spent()) {
			break
		}
	}
	for _, l := range p.lanes {
		w := windows[l.partition]
		if w == nil {
			continue
		}
		l.failed = w.failed
		if p.backward {
			l.stepBack(chunks[l.partition], w)
		} else {
			l.extend(chunks[l.partition], w.next)
		}
	}
}

// collect keeps the first matches of a window or, going backward, the last.
func (p *pager) collect(c *chunk, r *record) bool {
	full := func() bool { return len(c.matches) >= pageSize || c.size >= lookaheadBytes/len(p.lanes) }
	if full() && !p.backward {
		return false
	}
	c.last = int64(r.Timestamp)
	if !c.seen {
		c.first, c.seen = c.last, true
	}
	view := p.show(r)
	if view == nil {
		c.skipped++
		return true
	}
	for full() {
		c.size -= c.matches[0].view.size()
		c.matches, c.dropped = slices.Delete(c.matches, 0, 1), true
	}
	c.matches = append(c.matches, match{view, c.skipped})
	c.size += view.size()
	c.skipped = 0
	return true
}

// extend stores a chunk's matches, which must be in paging order, in the lane and moves its edge.
func (l *lane) extend(c *chunk, edge int64) {
	if len(c.matches) > 0 {
		c.matches[0].skipped += l.skipped
		l.skipped = 0
	}
	if c.seen {
		l.frontier = c.last
	}
	l.ahead = c.matches
	l.edge = edge
	l.skipped += c.skipped
}

// stepBack extends the lane with a backward window, or narrows the window for a retry if it was not read to its end.
// Windows grow and shrink geometrically, so crossing a gap takes a logarithmic number of reads.
func (l *lane) stepBack(c *chunk, w *window) {
	if w.next < w.end {
		if !l.overshot {
			l.width = w.next - c.from // a good guess, unless a gap follows
		}
		l.width, l.overshot = max(1, l.width/2), true
		return
	}
	slices.Reverse(c.matches)
	for i := range c.matches {
		c.matches[i].skipped, c.skipped = c.skipped, c.matches[i].skipped
	}
	c.last = c.first
	switch {
	case c.dropped:
		c.from, c.skipped = c.matches[len(c.matches)-1].view.Offset, 0
	case l.overshot:
		l.width += (l.width + 3) / 4
	case c.seen:
		l.width = min(l.width, 1<<59) * 2
	default:
		l.width = min(l.width, 1<<59) * 8
	}
	l.extend(c, c.from)
}
