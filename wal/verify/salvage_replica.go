package verify

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/segment"
)

// Range is the offsets from From up to, but not including, To.
type Range struct{ From, To int64 }

// Replica is what a salvaged directory has of one group.
type Replica struct {
	Group    wal.GroupID
	Name     string
	Log      *wal.StoredGroup
	Segments *segment.SegmentState

	// Search sets these.
	Corrupt bool        // segments and Tail are not the whole replica
	Tail    []wal.Entry // the entries that continue the segments
	Intact  int         // how many of the first segments are sealed and verify
	Known   wal.Index   // the highest index that it is known to have had

	// Collect sets these.
	Offsets     Range
	Lost        []Range
	OpenEnded   bool    // entries after the last batch are missing
	Bases       []int64 // base offsets of the former segments, in order
	Uncompacted []Range // taken from before a compaction, without the tombstones that it has removed

	s                       *stopped
	floor, tailEnd          int64 // end offsets of the verified segments and of Tail
	superseded, interrupted bool
	framed, unverified, all []piece
	compacted               []Range // ranges in which missing offsets are not a loss
	cleaned                 []Range // other copies of their batches may have records that compaction removed
}

// piece is an intact batch: in data, in a segment, or in a file of the log. Other entries have an empty range.
type piece struct {
	Range
	epoch kafka.LeaderEpoch
	index wal.Index
	data  []byte
	seg   *segment.SegmentInfo
	at    wal.Location
	size  int
}

func pieceOf(data []byte) piece {
	h, _ := batch.ParseHeader(data)
	return piece{Range: Range{int64(h.BaseOffset), int64(h.NextOffset())}, epoch: h.LeaderEpoch, size: len(data)}
}

// found notes an entry from the log's files.
func (r *Replica) found(e *wal.Found) {
	var p piece
	switch {
	case e.Type != wal.EntryNormal || len(e.Data) == 0:
	case e.Data[0] == commandByte:
		p.data = e.Data
	case batch.Intact(e.Data):
		p = pieceOf(e.Data)
		p.at = e.At
		if e.At.File == nil {
			p.data = e.Data
		}
	}
	p.index = e.Index
	switch {
	case r.superseded, p.size > 0 && (p.From < r.floor || (e.Unverified && wal.Term(p.epoch) != e.Term)):
		return
	case e.Unverified:
		r.unverified = append(r.unverified, p)
	default:
		r.framed = putEntry(r.framed, e, p, func(p piece) wal.Index { return p.index })
	}
	if p.To > r.tailEnd && (e.Unverified || r.Log.Entries == nil) {
		r.Corrupt = true
	}
}

// Collect finds every intact batch: in the segments, in files that no manifest names, and in the log's files.
func (r *Replica) Collect() error {
	st := r.Segments
	guessed, err := r.s.reader.Guess(r.Group)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	// A start creates the last segment of an outdated manifest. That empty file must not cut short a merged segment.
	guessed = slices.DeleteFunc(guessed, func(g segment.SegmentInfo) bool {
		return g.Bytes == 0 && slices.ContainsFunc(st.Segments, func(x segment.SegmentInfo) bool { return x.File() == g.File() })
	})
	for i := range guessed {
		g := &guessed[i]
		if later := slices.IndexFunc(guessed, func(x segment.SegmentInfo) bool { return x.Base > g.Base }); later >= 0 {
			g.NextOffset = guessed[later].Base
		}
		g.Compacted = g.Generation%2 == 1
	}
	guessed = slices.DeleteFunc(guessed, func(g segment.SegmentInfo) bool {
		return !r.Corrupt || (r.Intact > 0 && g.Base < st.Segments[r.Intact-1].NextOffset)
	})
	r.Offsets = Range{st.NextOffset, st.NextOffset}
	var emptied []Range // compacted segments of which nothing is left
	for i, seg := range slices.Concat(st.Segments, guessed) {
		if i == 0 {
			r.Offsets.From = seg.Base
		}
		pieces, whole, err := r.readSegment(&seg, i < len(st.Segments))
		if err != nil {
			return err
		}
		r.fill(pieces, false)
		r.Bases, r.Offsets.To = append(r.Bases, seg.Base), max(r.Offsets.To, seg.Base)
		covers := Range{seg.Base, seg.NextOffset}
		if n := len(pieces); n > 0 {
			covers.To = max(covers.To, pieces[n-1].To)
		}
		if seg.Compacted && whole && (i < len(st.Segments) || !within(r.cleaned, seg.Base)) {
			r.compacted = append(r.compacted, covers)
		}
		if seg.Compacted && len(pieces) > 0 {
			r.cleaned = append(r.cleaned, covers)
		} else if seg.Compacted && !whole && i < len(st.Segments) && seg.Base < st.CleanedTo {
			emptied = append(emptied, covers)
		}
	}
	slices.Sort(r.Bases)
	r.collectFrames()
	r.collectSkips()
	r.undoCompaction(emptied)
	next := r.Offsets.From
	for _, p := range r.all {
		r.lose(next, p.From)
		next = p.To
	}
	r.lose(next, r.Offsets.To)
	r.Offsets.To = max(r.Offsets.To, next)
	return nil
}

func (r *Replica) collectFrames() {
	reached := r.Segments.Last.Index // no batch is missing between the last one and this entry
	for _, p := range r.framed {
		if p.size > 0 || p.index == reached+1 {
			reached = max(reached, p.index)
		}
		r.Known = max(r.Known, p.index)
	}
	r.OpenEnded = r.interrupted && reached < r.Known
	r.fill(slices.Clone(r.framed), false)
	r.fill(r.unverified, true)
}

// undoCompaction deals with compacted segments that were refilled from older copies, which may still contain deleted keys.
// Later segments need their tombstones back, so they are replaced too if the log still has all of their batches.
func (r *Replica) undoCompaction(emptied []Range) {
	first := slices.IndexFunc(r.all, func(p piece) bool { return within(emptied, p.From) })
	if first < 0 {
		return
	}
	var originals []piece
	next := r.all[first].From
	for _, p := range r.framed {
		if p.size > 0 && p.From == next {
			originals, next = append(originals, p), p.To
		}
	}
	if next < r.Segments.CleanedTo {
		r.Uncompacted = emptied
		return
	}
	later := slices.DeleteFunc(slices.Clone(r.all), func(p piece) bool { return p.From < next })
	r.all = slices.Concat(r.all[:first], originals, later)
}

// Commands returns the commands after the segments that Search has found.
func (r *Replica) Commands() (all []wal.Entry) {
	for _, p := range r.framed {
		if p.size == 0 && p.data != nil && p.index > r.Segments.Last.Index {
			all = append(all, wal.Entry{Index: p.index, Data: p.data})
		}
	}
	return all
}

// HasBatches reports whether Search has found a batch, or there are segment files.
func (r *Replica) HasBatches() bool {
	files, _ := r.s.reader.Guess(r.Group) // what cannot be listed is set aside
	return len(files) > 0 || slices.ContainsFunc(r.framed, func(p piece) bool { return p.size > 0 })
}

// RebuildBytes returns the size of the batches that Collect has found after the intact segments.
func (r *Replica) RebuildBytes() (n int64) {
	for _, p := range r.all {
		if r.Intact == 0 || p.From >= r.Segments.Segments[r.Intact-1].NextOffset {
			n += int64(p.size)
		}
	}
	return n
}

// FallbackName is the partition name of a group whose own is lost.
func FallbackName(g wal.GroupID) string { return fmt.Sprintf("recovered-group-%d-0", g) }

func within(ranges []Range, offset int64) bool {
	return slices.ContainsFunc(ranges, func(x Range) bool { return x.From <= offset && offset < x.To })
}

// lose records the offsets in [from, to) as lost, except for a prefix that compaction explains.
func (r *Replica) lose(from, to int64) {
	for _, c := range r.compacted {
		if c.From <= from && from < c.To {
			from = c.To
		}
	}
	if from < to {
		r.Lost = append(r.Lost, Range{from, to})
	}
}

// fill adds the batches that fit between the known ones. No checksum covers the offset of an unverified one, so it must
// lie before a known batch or follow one directly.
func (r *Replica) fill(more []piece, unverified bool) {
	if len(more) == 0 {
		return
	}
	slices.SortStableFunc(more, func(a, b piece) int { return cmp.Compare(a.From, b.From) })
	at, _ := slices.BinarySearchFunc(r.all, more[0].From, func(p piece, o int64) int { return cmp.Compare(p.From, o) })
	out, rest := r.all[:at], slices.Clone(r.all[at:])
	for _, p := range more {
		for len(rest) > 0 && rest[0].From <= p.From {
			out, rest = append(out, rest[0]), rest[1:]
		}
		before := piece{Range: Range{To: r.Offsets.From}, epoch: kafka.NoLeaderEpoch}
		if len(out) > 0 {
			before = out[len(out)-1]
		}
		switch {
		case p.To <= p.From, p.From < before.To, p.epoch < before.epoch:
		case len(rest) > 0 && (p.To > rest[0].From || p.epoch > rest[0].epoch):
		case unverified && len(rest) == 0 && p.From != before.To:
		case within(r.cleaned, p.From), within(r.compacted, p.From):
		default:
			out = append(out, p)
		}
	}
	r.all = append(out, rest...)
}
