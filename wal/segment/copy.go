package segment

import (
	"errors"
	"fmt"
	"io"
	"math"
	"sort"

	"chronik/wal"
	"chronik/wal/vfs"
)

// Copied is a part of a group's segments for a peer: entries to be appended there in order. If the entries
// that it asked for are gone, Entries is empty, and First is where the segments begin. If they come from a
// compacted segment, Holes is set: its Last and NextOffset say what the entries, of which there may be none,
// stand for.
type Copied struct {
	First       wal.Index
	FirstOffset int64
	Entries     []SegmentEntry
	Holes       *Holes
	Reads       int // an estimate of the disk requests that it took; not sent
}

// CopyRange is what a peer asks for: a group's entries between two indexes, at least one and about MaxBytes
// of them. GoneTo is the value that the peer got when it started to copy. If tombstones or markers were
// removed since then that the peer may have copied records before, it must start again.
type CopyRange struct {
	Group      wal.GroupID
	From, UpTo wal.Index
	GoneTo     wal.Index
	MaxBytes   int
	// Offset is the next offset that the peer needs. In compacted segments it is used instead of From, since
	// a rebuilt index may have lower Raft indexes than the original one (IndexRestore).
	Offset int64
	// Room limits the memory of the entries, and MaxReads the disk requests for batches in shared files. 0 is no limit.
	Room, MaxReads int
	// Prefetch submits these requests all at once, instead of a few at a time.
	Prefetch bool
}

// EntryOverhead is the memory of a copied entry beside its batch, in bytes.
const EntryOverhead = 160

// RoomError says that the first entry of a range does not fit its Room.
type RoomError struct{ Needs int }

func (e *RoomError) Error() string {
	return fmt.Sprintf("the next batch needs %d bytes of memory", e.Needs)
}

// Entries reads a range for a peer. All entries come from one segment, and every batch is verified.
func (r *SegmentReader) Entries(c CopyRange) (*Copied, error) {
	st, err := r.State(c.Group)
	if err != nil {
		return nil, err
	}
	if len(st.Segments) == 0 {
		return nil, fmt.Errorf("group %d has no segments", c.Group)
	}
	first, err := r.firstIndex(c.Group, &st.Segments[0])
	if err != nil {
		return nil, err
	}
	if c.From < first || c.From > first && c.From <= st.GoneTo && c.GoneTo < st.GoneTo {
		out := &Copied{First: first, FirstOffset: st.Segments[0].Base}
		if st.GoneTo > 0 {
			out.Holes = &Holes{GoneTo: st.GoneTo}
		}
		return out, nil
	}
	at, failed := 0, error(nil)
	sort.Search(len(st.Segments), func(i int) bool {
		x, err := r.firstIndex(c.Group, &st.Segments[i])
		if err != nil {
			failed = err
			return true
		}
		if x <= c.From && i >= at {
			at, first = i, x
		}
		return x > c.From
	})
	if failed != nil {
		return nil, failed
	}
	// A segment that was copied with gaps begins at its first batch, so the entries before that are in no segment.
	seg := &st.Segments[at]
	if last := max(seg.LastIndex, first+wal.Index(seg.Rows)-1); last < c.From && at+1 < len(st.Segments) {
		at++
	}
	return r.copySegment(&c, &st.Segments[at], st.GoneTo)
}

func (r *SegmentReader) firstIndex(g wal.GroupID, seg *SegmentInfo) (wal.Index, error) {
	if seg.Compacted {
		return seg.FirstIndex, nil
	}
	s, err := r.files(g).open(seg)
	if err != nil {
		return 0, err
	}
	defer s.close()
	row, err := s.row(0)
	return row.index, err
}

func (r *SegmentReader) copySegment(c *CopyRange, seg *SegmentInfo, gone wal.Index) (*Copied, error) {
	s, err := r.files(c.Group).open(seg)
	if err != nil {
		return nil, err
	}
	defer s.close()
	begin, err := s.firstRowOf(c, seg)
	if err != nil {
		return nil, err
	}
	scattered, end := s.scattered(begin, c)
	var rows []row // of the batches
	memory := 0
	out := &Copied{First: c.From, FirstOffset: seg.Base, Reads: 1}
	if seg.Compacted {
		out.Holes = &Holes{Last: wal.Position{Index: min(seg.LastIndex, c.UpTo)}, NextOffset: seg.NextOffset, GoneTo: gone, Sealed: seg.Sealed && seg.LastIndex <= c.UpTo}
	}
	size, next, index := 0, seg.Base, c.From
	for i := begin; i < seg.Rows; i++ {
		row, err := s.row(i)
		if err != nil {
			return nil, err
		}
		if want := c.From + wal.Index(i-begin); row.index != want && !seg.Compacted {
			return nil, &wal.CorruptionError{File: s.idxNamed, Offset: i * rowSize, What: fmt.Sprintf("found entry %d, expected %d", row.index, want)}
		}
		if seg.Compacted {
			row.index = max(row.index, index)
			index = row.index + 1
		}
		if row.index > c.UpTo {
			if out.Holes != nil {
				out.Holes.NextOffset, out.Holes.Sealed = next, false
			}
			break
		}
		length := 0
		if row.base >= 0 {
			length = int(row.length)
		}
		memory += length + EntryOverhead
		full := c.Room > 0 && memory > c.Room
		if full && i == begin {
			return nil, &RoomError{memory}
		}
		if full || size+len(out.Entries)*rowSize >= c.MaxBytes || (len(rows) > 0 && row.pos >= end) {
			if out.Holes != nil {
				last := &out.Entries[len(out.Entries)-1]
				out.Holes.Last, out.Holes.NextOffset, out.Holes.Sealed = wal.Position{Index: last.Index, Term: last.Term}, next, false
			}
			break
		}
		e := SegmentEntry{Entry: wal.Entry{Index: row.index, Term: row.term, Type: row.kind}, BaseOffset: row.base, LastOffset: row.last, MaxTimestamp: row.timestamp,
			RowCRC: row.crc, Roll: seg.Sealed && i == seg.Rows-1}
		if row.base >= 0 {
			rows = append(rows, row)
		}
		size += length
		next = max(next, row.last+1)
		out.Entries = append(out.Entries, e)
	}
	if out.Holes != nil && seg.LastIndex > c.UpTo { // entries after c.UpTo may have been removed, too
		out.Holes.NextOffset = next
	}
	if len(out.Entries) == 0 && (out.Holes == nil || out.Holes.Last.Index < c.From) {
		return nil, fmt.Errorf("group %d: entry %d is not in segments yet", c.Group, c.From)
	}
	if len(rows) == 0 {
		return out, nil
	}
	out.Reads += s.preload(c, scattered, rows[0].pos, int64(size))
	batches, err := s.batchesOf(rows, make([]byte, size))
	if err != nil {
		return nil, err
	}
	for i := range out.Entries {
		if e := &out.Entries[i]; e.BaseOffset >= 0 {
			e.Data, batches = batches[0], batches[1:]
		}
	}
	return out, nil
}

// firstRowOf returns the number of the row at which a range begins.
func (s *openSegment) firstRowOf(c *CopyRange, seg *SegmentInfo) (int64, error) {
	if seg.Compacted {
		i, _, err := s.find(c.Offset)
		if errors.Is(err, io.EOF) {
			return seg.Rows, nil
		}
		return i, err
	}
	first, err := s.row(0)
	return int64(min(c.From-min(first.index, c.From), wal.Index(seg.Rows))), err
}

// scattered returns the parts of shared files that a piece from row i on is in, and the position in the
// segment at which they reach MaxReads. Errors are left to the reads.
func (s *openSegment) scattered(i int64, c *CopyRange) (all []extent, end int64) {
	b, placed := s.log.(*placedBatches)
	if !placed || c.MaxReads == 0 {
		return nil, math.MaxInt64
	}
	_, first, err := s.dataRow(i)
	if err != nil {
		return nil, math.MaxInt64
	}
	b.seek(first.pos, &bookmark{}, 0)
	end = math.MaxInt64
	for i, r := b.refs.from(b.next); i < b.refs.rows && r.pos < first.pos+int64(c.MaxBytes); i, r = b.refs.from(i + 1) {
		if len(all) == c.MaxReads {
			end = r.pos
			break
		}
		all, _ = b.extents(all, i, r.end())
	}
	return all, end
}

// preload submits the disk requests of a piece together, since batchesOf would wait for one after the other. It returns about
// how many there are.
func (s *openSegment) preload(c *CopyRange, scattered []extent, pos, size int64) int {
	own, _ := s.log.(vfs.File)
	b, placed := s.log.(*placedBatches)
	if placed {
		own = b.own
	}
	switch {
	case len(scattered) == 0:
		vfs.Prefetch(own, pos, size)
	case b.resident(scattered):
		return 1
	case c.Prefetch:
		(&Prefetch{fs: b.fs, extents: scattered}).Run()
	default:
		b.loadInTurns(b.fs, scattered)
	}
	return max(len(scattered), 1)
}
