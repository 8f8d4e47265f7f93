package segment

import (
	"math"
	"slices"
)

// placement says which batches of a segment are not in its .log file, and which of its rows are not in its files yet.
// It is immutable. A segment without one has everything in its own files.
type placement struct {
	refs  int64  // number of references, including pending ones
	spans []span // the shared files that they name, in order

	// pending has the last rows of the open segment, with their references, while only the journal has them.
	pending                  []byte
	pendingRows, pendingRefs int64
	cache                    *decodedCache
}

// span says that a segment has some bytes in the shared files from first to last. It may have none in some of them.
type span struct {
	first, last uint64
	bytes       int64
}

// maxSpans bounds the memory of a segment, however many files it refers to.
const maxSpans = 8

func (s span) width() int64 { return int64(s.last-s.first) + 1 }

// changed returns a copy that may be changed. Appending to pending is safe, since older copies do not look beyond
// their own length.
func (p *placement) changed() *placement {
	if p == nil {
		return &placement{}
	}
	c := *p
	c.spans = append(make([]span, 0, min(len(p.spans), maxSpans)+1), p.spans...)
	return &c
}

// lastFile returns the newest file generation that the segment refers to, or 0.
func (p *placement) lastFile() uint64 {
	if p == nil || len(p.spans) == 0 {
		return 0
	}
	return p.spans[len(p.spans)-1].last
}

// refer counts a reference, which is to lastFile or a newer one.
func (p *placement) refer(r *ref) {
	p.refs++
	if r.file == p.lastFile() {
		p.spans[len(p.spans)-1].bytes += int64(r.length)
		return
	}
	if len(p.spans) == maxSpans {
		p.mergeSpans()
	}
	p.spans = append(p.spans, span{r.file, r.file, int64(r.length)})
}

// mergeSpans merges the two adjacent spans that add the least error to the usage estimate, which assumes that bytes are
// spread evenly over a span.
func (p *placement) mergeSpans() {
	best, least := 0, int64(math.MaxInt64)
	for i := range len(p.spans) - 1 {
		a, b := p.spans[i], p.spans[i+1]
		each := (a.bytes + b.bytes) / (span{first: a.first, last: b.last}).width()
		if misplaced := max(0, a.bytes-each*a.width()) + max(0, b.bytes-each*b.width()); misplaced < least {
			best, least = i, misplaced
		}
	}
	a, b := p.spans[best], p.spans[best+1]
	p.spans = slices.Replace(p.spans, best, best+2, span{a.first, b.last, a.bytes + b.bytes})
}

// meanBatch returns the mean size of the referenced batches.
func (p *placement) meanBatch() float64 {
	var bytes int64
	for _, s := range p.spans {
		bytes += s.bytes
	}
	return float64(max(bytes, 1)) / float64(max(p.refs, 1))
}

// touches reports whether the segment may have bytes in a shared file from first to last.
func (p *placement) touches(first, last uint64) bool {
	return p != nil && slices.ContainsFunc(p.spans, func(s span) bool { return s.first <= last && s.last >= first })
}

// filedRows returns how many rows the segment's .idx file has.
func (s *SegmentInfo) filedRows() int64 {
	if s.place == nil {
		return s.Rows
	}
	return s.Rows - s.place.pendingRows
}

// refs returns how many references the segment has, and how many of them are in its .ref file.
func (s *SegmentInfo) refs() (all, filed int64) {
	if s.place == nil {
		return 0, 0
	}
	return s.place.refs, s.place.refs - s.place.pendingRefs
}

// pending returns the placement of the open segment if it has rows that only the journal has, and otherwise nil.
func (st *SegmentState) pending() *placement {
	if n := len(st.Segments); n > 0 && st.Segments[n-1].filedRows() < st.Segments[n-1].Rows {
		return st.Segments[n-1].place
	}
	return nil
}

// generations is a range of WAL file generations, inclusive. The zero value is empty.
type generations struct{ first, last uint64 }

func (g generations) union(h generations) generations {
	switch {
	case g.last == 0:
		return h
	case h.last == 0:
		return g
	}
	return generations{min(g.first, h.first), max(g.last, h.last)}
}
