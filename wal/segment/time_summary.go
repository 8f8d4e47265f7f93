package segment

import (
	"encoding/binary"
	"slices"
	"sync/atomic"

	"chronik/wal"
	"chronik/wal/internal/codec"
)

const (
	// blockRows is the number of rows in a block, which is 256 KiB of an index.
	blockRows = 4096
	// maxSummaryBytes bounds the summaries in a manifest, which many flushes rewrite. It suffices for about 100 million rows.
	maxSummaryBytes = 64 << 10
)

// blockTimes holds the largest timestamp, or -1, of each of the first blocks of an index. It is a string of 8 bytes per
// block, so that a SegmentInfo stays comparable and can be shared.
type blockTimes string

func (b blockTimes) count() int64     { return int64(len(b) / 8) }
func (b blockTimes) at(k int64) int64 { return int64(le.Uint64([]byte(b[8*k:][:8]))) }

func (b blockTimes) with(timestamp int64) blockTimes {
	return b + blockTimes(le.AppendUint64(nil, uint64(timestamp)))
}

// timeSummary lets a search by time skip complete blocks. It is zero until the first block is complete.
type timeSummary struct {
	blocks blockTimes
	tail   int64 // the largest timestamp after blocks, while the writer extends them
	// rebuilt is set if blocks is incomplete. It then replaces blocks, and readers extend it as they search.
	rebuilt *atomic.Pointer[blockTimes]
}

func (t *timeSummary) known() blockTimes {
	if t.rebuilt != nil {
		return *t.rebuilt.Load()
	}
	return t.blocks
}

// noteTime accounts for the timestamp of row i, the newest one.
func (s *SegmentInfo) noteTime(i int64, r *row) {
	if r.base >= 0 && r.timestamp > s.MaxTimestamp {
		s.MaxTimestamp, s.OffsetOfMax = r.timestamp, r.base
	}
	t := &s.times
	switch {
	case i == blockRows-1:
		*t = timeSummary{blocks: blockTimes("").with(s.MaxTimestamp), tail: -1}
	case i >= blockRows && t.blocks.count() == i/blockRows:
		if r.base >= 0 {
			t.tail = max(t.tail, r.timestamp)
		}
		if (i+1)%blockRows == 0 {
			t.blocks = t.blocks.with(t.tail)
			t.tail = -1
		}
	}
}

// allowRebuilding lets readers complete the summaries that lack blocks.
func (st *SegmentState) allowRebuilding() {
	lacking := func(s SegmentInfo) bool { return s.times.rebuilt == nil && s.times.blocks.count() < s.Rows/blockRows }
	if !slices.ContainsFunc(st.Segments, lacking) {
		return
	}
	st.Segments = slices.Clone(st.Segments)
	for i := range st.Segments {
		if s := &st.Segments[i]; lacking(*s) {
			s.times.rebuilt = new(atomic.Pointer[blockTimes])
			s.times.rebuilt.Store(new(s.times.blocks))
		}
	}
}

// dropSummary durably removes the summary of segment i from a state without pending rows, and publishes that state.
// It must precede a repair that moves rows or changes timestamps. Readers rebuild the summary after the next Segments.set.
func (p *partition) dropSummary(st SegmentState, i int) error {
	if st.Segments[i].Rows < blockRows {
		return nil
	}
	st.Segments = slices.Clone(st.Segments)
	st.Segments[i].times = timeSummary{}
	if err := wal.ReplaceFile(p.fs, p.dir, manifestName, encodeManifest(&st)); err != nil {
		return err
	}
	p.state = st
	p.catalog.states.Store(p.id, &st)
	return nil
}

// storeSummaries makes a state's manifest include summaries, if it needs any and the feature level allows them.
func (s *Segments) storeSummaries(st *SegmentState) {
	if s.progress {
		st.summarized = slices.ContainsFunc(st.Segments, func(s SegmentInfo) bool { return s.Rows >= blockRows })
	}
}

// summaryBound returns an upper bound on the size of a manifest's summaries, in bytes.
func (st *SegmentState) summaryBound() (bytes int64) {
	for i := range st.Segments {
		if blocks := st.Segments[i].Rows / blockRows; blocks > 0 {
			bytes += (3 + blocks) * binary.MaxVarintLen64
		}
	}
	return min(bytes, maxSummaryBytes)
}

// appendSummaries encodes the summaries of as many of the newest segments as fit.
func appendSummaries(b []byte, segs []SegmentInfo) []byte {
	limit := len(b) + maxSummaryBytes
	for i := len(segs) - 1; i >= 0; i-- {
		t := &segs[i].times
		blocks := t.blocks
		if segs[i].Sealed { // the writer could not extend rebuilt blocks, since their tail is unknown
			blocks = t.known()
		}
		if blocks == "" {
			continue
		}
		start := len(b)
		for _, v := range [...]int64{int64(i), t.tail, blocks.count()} {
			b = binary.AppendVarint(b, v)
		}
		var previous int64
		for k := range blocks.count() {
			b = binary.AppendVarint(b, blocks.at(k)-previous)
			previous = blocks.at(k)
		}
		if len(b) > limit {
			return b[:start]
		}
	}
	return b
}

// decodeSummaries reads the rest of a manifest.
func (st *SegmentState) decodeSummaries(r *codec.Reader) {
	for len(r.B) > 0 && !r.Bad {
		i := r.Varint()
		tail := r.Varint()
		count := r.Varint()
		if i < 0 || i >= int64(len(st.Segments)) || count <= 0 || count > min(st.Segments[i].Rows/blockRows, int64(len(r.B))) {
			r.Bad = true
			return
		}
		blocks := make([]byte, 0, 8*count)
		var timestamp int64
		for range count {
			timestamp += r.Varint()
			blocks = le.AppendUint64(blocks, uint64(timestamp))
		}
		st.Segments[i].times = timeSummary{blocks: blockTimes(blocks), tail: tail}
		st.summarized = true
	}
}
