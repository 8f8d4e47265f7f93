package remote

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"path"
	"slices"

	"chronik/protocol/batch"
	"chronik/wal"
	"chronik/wal/segment"
)

// ErrNoSegment means that no local segment has the range, or not any more.
var ErrNoSegment = errors.New("no local segment has the range")

// Upload is an object that is ready to be written. It holds no file open.
type Upload struct {
	// Object lacks Key, At and Store, which are up to the caller.
	Object Object

	blocks  []block
	aborted []segment.AbortedTxn // sorted by First
	index   []byte
	source  string // name for error messages
	from    int64  // byte position of the first batch in the source
	open    func() (segment.Batches, error)
}

// FromSegment prepares an object of the offsets [from, to), which must be in one local segment. If from is within a
// batch, the object begins with that batch. It takes aborted transactions from the .txn files of this and later
// segments; the caller adds those that only the replica has, in memory or in its checkpoint. Duplicates, and those
// that do not overlap the range, are dropped.
func FromSegment(r *segment.SegmentReader, g wal.GroupID, from, to int64, more []segment.AbortedTxn) (*Upload, error) {
	st, err := r.State(g)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(st.Segments, func(s segment.SegmentInfo) bool { return s.NextOffset > from })
	if i < 0 || from < st.Segments[i].Base || to > st.Segments[i].NextOffset || to <= from {
		return nil, fmt.Errorf("group %d, offsets %d to %d: %w", g, from, to, ErrNoSegment)
	}
	seg := st.Segments[i]
	u := &Upload{Object: Object{Base: from, Next: to, MaxTimestamp: -1, Compacted: seg.Compacted},
		source: path.Join(r.Dir(g), seg.File()), open: func() (segment.Batches, error) { return r.Batches(g, &seg) }}
	if err := r.Rows(g, &seg, from, to, u.add); err != nil {
		return nil, err
	}
	aborted, err := r.AbortedRows(g, st.Segments[i:], u.Object.Base, to)
	if err != nil {
		return nil, err
	}
	return u.finish(append(aborted, more...))
}

// FromBatches prepares an object of batches in memory, which cover the offsets [base, next). It is Compacted if they leave gaps.
func FromBatches(base, next int64, batches [][]byte, aborted []segment.AbortedTxn) (*Upload, error) {
	data := slices.Concat(batches...)
	u := &Upload{Object: Object{Base: base, Next: next, MaxTimestamp: -1}, source: "memory",
		open: func() (segment.Batches, error) { return memory{bytes.NewReader(data)}, nil }}
	for _, b := range batches {
		h, ok := batch.ParseHeader(b)
		if !ok || h.Size != len(b) || batch.Checksum(b) != h.CRC {
			return nil, fmt.Errorf("invalid batch after offset %d", u.end())
		}
		u.Object.Compacted = u.Object.Compacted || int64(h.BaseOffset) > u.end()
		if err := u.add(&segment.Row{Pos: u.Object.Bytes, Base: int64(h.BaseOffset), Last: int64(h.LastOffset()),
			Timestamp: int64(h.MaxTimestamp), Length: uint32(len(b)), CRC: batch.Whole(b)}); err != nil {
			return nil, err
		}
	}
	u.Object.Compacted = u.Object.Compacted || u.end() < next
	return u.finish(slices.Clone(aborted))
}

type memory struct{ io.ReaderAt }

func (memory) Close() error { return nil }

// end returns the offset after the batches so far.
func (u *Upload) end() int64 {
	if n := len(u.blocks); n > 0 {
		return u.blocks[n-1].next
	}
	return u.Object.Base
}

func (u *Upload) add(r *segment.Row) error {
	o := &u.Object
	if o.Batches == 0 {
		u.from, o.Base = r.Pos, min(o.Base, r.Base)
	}
	end := u.end()
	if r.Base < end || (r.Base > end && !o.Compacted) || r.Pos != u.from+o.Bytes {
		return fmt.Errorf("%s: the batch at offset %d does not follow offset %d", u.source, r.Base, end)
	}
	if n := len(u.blocks); n == 0 || int64(u.blocks[n-1].bytes)+int64(r.Length) > blockSize {
		u.blocks = append(u.blocks, block{base: end, maxTimestamp: -1})
	}
	k := &u.blocks[len(u.blocks)-1]
	k.next, k.maxTimestamp = r.Last+1, max(k.maxTimestamp, r.Timestamp)
	k.bytes, k.checksum = k.bytes+r.Length, fold(k.checksum, r.CRC)
	o.Bytes += int64(r.Length)
	o.Batches++
	o.MaxTimestamp = max(o.MaxTimestamp, r.Timestamp)
	return nil
}

// finish adds the aborted transactions to the blocks, and builds the index. Of two rows for one marker it keeps the
// first.
func (u *Upload) finish(aborted []segment.AbortedTxn) (*Upload, error) {
	o := &u.Object
	if end := u.end(); end > o.Next || (end < o.Next && !o.Compacted) {
		return nil, fmt.Errorf("%s: the batches end at offset %d, expected %d", u.source, end, o.Next)
	}
	o.Gap = o.Next - u.end()
	slices.SortStableFunc(aborted, func(a, b segment.AbortedTxn) int { return cmp.Compare(a.Last, b.Last) })
	u.aborted = slices.CompactFunc(aborted, func(a, b segment.AbortedTxn) bool { return a.Last == b.Last })
	slices.SortStableFunc(u.aborted, func(a, b segment.AbortedTxn) int { return cmp.Compare(a.First, b.First) })
	overlaps := sweep{rest: u.aborted}
	var rows []byte
	for i := range u.blocks {
		k := &u.blocks[i]
		rows = appendAborted(rows[:0], overlaps.next(k))
		k.pos = o.Size
		k.aborted = uint32(len(rows) / abortedSize)
		k.checksum = crc32.Update(k.checksum, castagnoli, rows)
		o.Size += k.size()
	}
	u.index = encodeIndex(o, u.blocks)
	o.IndexSize = int64(len(u.index))
	o.Size += int64(len(u.index))
	o.Hash = hashOf(u.index)
	if _, err := ParseIndex(*o, u.index); err != nil || o.IndexSize > maxIndexSize {
		return nil, errors.Join(fmt.Errorf("%s: offsets %d to %d do not fit an object", u.source, o.Base, o.Next), err)
	}
	return u, nil
}

// sweep yields the aborted transactions that overlap each block. Blocks must be visited in offset order.
type sweep struct{ rest, active []segment.AbortedTxn }

func (s *sweep) next(k *block) []segment.AbortedTxn {
	for len(s.rest) > 0 && s.rest[0].First < k.next {
		s.active, s.rest = append(s.active, s.rest[0]), s.rest[1:]
	}
	s.active = slices.DeleteFunc(s.active, func(a segment.AbortedTxn) bool { return a.Last < k.base })
	return s.active
}

// Open returns the Object.Size bytes of the object. It may be called again for another attempt. Files are open from
// the first Read until the last byte, an error or Close. If the local bytes do not verify, Read fails with a
// *wal.CorruptionError; that also happens if retention or compaction removes the segment meanwhile.
func (u *Upload) Open() io.ReadCloser {
	return &stream{u: u, from: u.from, overlaps: sweep{rest: u.aborted}}
}

type stream struct {
	u        *Upload
	source   segment.Batches
	from     int64 // byte position of the next block's batches in the source
	block    int
	overlaps sweep
	buffer   []byte
	ready    []byte
	err      error
}

func (s *stream) Read(p []byte) (int, error) {
	if len(s.ready) == 0 && s.err == nil {
		s.err = s.fill()
		if s.err != nil {
			_ = s.Close() // it was only read
		}
	}
	if len(s.ready) == 0 {
		return 0, s.err
	}
	n := copy(p, s.ready)
	s.ready = s.ready[n:]
	return n, nil
}

// fill loads the next block into s.ready. After the last block, it loads the index and returns io.EOF.
func (s *stream) fill() error {
	if s.block == len(s.u.blocks) {
		s.ready = s.u.index
		return io.EOF
	}
	if s.source == nil {
		source, err := s.u.open()
		if err != nil {
			return err
		}
		s.source = source
	}
	k := &s.u.blocks[s.block]
	b := slices.Grow(s.buffer[:0], int(k.size()))[:k.bytes]
	segment.Preload(s.source, s.from, int64(len(b)))
	if n, err := s.source.ReadAt(b, s.from); n < len(b) {
		return &wal.CorruptionError{File: s.u.source, Offset: s.from, What: fmt.Sprintf(
			"short read (%d of %d bytes): %v", n, len(b), err)}
	}
	s.buffer = appendAborted(b, s.overlaps.next(k))
	if !k.verify(s.buffer) {
		return &wal.CorruptionError{File: s.u.source, Offset: s.from, What: fmt.Sprintf(
			"checksum mismatch in the batches at offsets %d to %d", k.base, k.next-1)}
	}
	s.ready = s.buffer
	s.from += int64(k.bytes)
	s.block++
	return nil
}

func (s *stream) Close() error {
	source := s.source
	s.source, s.buffer = nil, nil
	if source == nil {
		return nil
	}
	return source.Close()
}
