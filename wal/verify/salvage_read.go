package verify

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"slices"

	"chronik/protocol/batch"
	"chronik/wal"
	"chronik/wal/segment"
)

// readSegment finds the intact batches of a segment, by its index if that verifies. whole is set if they make up the entire
// segment.
func (r *Replica) readSegment(seg *segment.SegmentInfo, indexed bool) (pieces []piece, whole bool, err error) {
	f, err := r.s.reader.Batches(r.Group, seg)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, false, nil
	} else if err != nil {
		return nil, false, err
	}
	defer func() { _ = f.Close() }()
	var data []byte
	read := func(pos int64, size int) bool { // an unreadable sector costs only its batch
		data = slices.Grow(data[:0], size)[:size]
		n, _ := f.ReadAt(data, pos)
		return n == size && batch.Intact(data)
	}
	bytes, next := int64(0), seg.Base
	add := func(pos int64) {
		p := pieceOf(data)
		p.seg, p.at.Offset = seg, pos
		pieces = append(pieces, p)
		bytes = bytes + int64(p.size)
		next = p.To
	}
	if indexed && r.s.indexIntact(r.Group, seg) {
		err := r.s.reader.Index(r.Group, seg, func(_ int64, row *segment.Row) error {
			if row != nil && row.Base >= 0 && read(row.Pos, int(row.Length)) && crc32.Checksum(data, castagnoli) == row.CRC {
				add(row.Pos)
			}
			return nil
		})
		return pieces, bytes == seg.Bytes, err
	}
	in := bufio.NewReaderSize(io.NewSectionReader(f, 0, seg.Bytes), 1<<16)
	for pos := int64(0); ; {
		head, err := in.Peek(batch.HeaderSize)
		if errors.Is(err, io.EOF) {
			return pieces, bytes == seg.Bytes, nil
		} else if err != nil {
			return nil, false, err
		}
		// The offset is outside the checksum, but cannot be far from the one before.
		step, base := 1, int64(binary.BigEndian.Uint64(head))
		plausible := base == next || (base > next && base-next < 1<<32 && (seg.NextOffset == 0 || base < seg.NextOffset))
		if size, ok := batch.Size(head); ok && plausible && pos+int64(size) <= seg.Bytes && read(pos, size) {
			add(pos)
			step = size
		}
		_, _ = in.Discard(step) // Peek has the error
		pos += int64(step)
	}
}

// indexIntact reports whether all rows of a segment's index verify.
func (s *stopped) indexIntact(id wal.GroupID, seg *segment.SegmentInfo) bool {
	intact := true
	return s.reader.Index(id, seg, func(_ int64, r *segment.Row) error {
		intact = intact && r != nil
		return nil
	}) == nil && intact
}

// Each reads the batches that Collect has found, in order. visit may keep data.
func (r *Replica) Each(visit func(h *batch.Header, data []byte, committed bool) error) error {
	for rest := r.all; len(rest) > 0; {
		n := slices.IndexFunc(rest, func(p piece) bool { return p.seg != rest[0].seg || p.at.File != rest[0].at.File })
		if n < 0 {
			n = len(rest)
		}
		if err := r.eachInFile(rest[:n], visit); err != nil {
			return err
		}
		rest = rest[n:]
	}
	return nil
}

func (r *Replica) eachInFile(pieces []piece, visit func(*batch.Header, []byte, bool) error) (err error) {
	var f segment.Batches
	if p := &pieces[0]; p.seg != nil {
		f, err = r.s.reader.Batches(r.Group, p.seg)
	} else if p.at.File != nil {
		f, err = p.at.File.Open(r.s.fs)
	}
	if err != nil {
		return err
	}
	if f != nil {
		defer func() { _ = f.Close() }()
	}
	commit := max(r.Log.HardState.Commit, r.Log.Base.Index, r.Segments.Last.Index)
	for _, p := range pieces {
		if f != nil {
			p.data = make([]byte, p.size)
			if _, err := f.ReadAt(p.data, p.at.Offset); !batch.Intact(p.data) {
				return errors.Join(fmt.Errorf("%q: the batch at offset %d is no longer readable", r.Name, p.From), err)
			}
		}
		h, _ := batch.ParseHeader(p.data)
		if err := visit(&h, p.data, p.index <= commit); err != nil {
			return err
		}
	}
	return nil
}
