package segment

import (
	"fmt"
	"hash/crc32"
	"io"

	"chronik/wal"
)

// scanWindow is how much of a segment is read at a time, in bytes. scanRows is how many rows of its index are
// read at a time.
const (
	scanWindow = 256 << 10
	scanRows   = 256
)

// segmentScan reads a segment's batches one after the other, each verified against its row.
type segmentScan struct {
	*openSegment
	bytes  int64 // of all batches
	at     int64 // the next row
	window []byte
	from   int64 // where window begins
	read   int   // bytes read since the caller set it to 0
}

func (g groupFiles) scan(seg *SegmentInfo) (*segmentScan, error) {
	s, err := g.open(seg)
	if err != nil {
		return nil, err
	}
	return &segmentScan{openSegment: s, bytes: seg.Bytes}, nil
}

// next returns the next row and, if it has records, its batch, which is valid until the next call. After the
// last row it returns io.EOF.
func (s *segmentScan) next() (row, []byte, error) {
	if s.at == s.rows {
		return row{}, nil, io.EOF
	}
	r, err := s.row(s.at)
	if err != nil {
		return r, nil, err
	}
	s.at++
	s.read += rowSize
	if r.base < 0 {
		return r, nil, nil
	}
	b, err := s.batch(&r)
	return r, b, err
}

// batch reads the batch of a row.
func (s *segmentScan) batch(r *row) ([]byte, error) {
	n := int(r.length)
	if r.pos < s.from || r.pos+int64(n) > s.from+int64(len(s.window)) {
		want := max(n, int(min(scanWindow, s.bytes-r.pos)))
		if cap(s.window) < want {
			s.window = make([]byte, want)
		}
		got, err := s.log.ReadAt(s.window[:want], r.pos)
		if got < n {
			return nil, &wal.CorruptionError{File: s.name, Offset: r.pos, What: fmt.Sprintf("short read (%d of %d bytes): %v", got, n, err)}
		}
		// An error means that something after this batch cannot be read.
		s.window, s.from = s.window[:got], r.pos
	}
	b := s.window[r.pos-s.from:][:n:n]
	s.read += n
	if crc32.Checksum(b, castagnoli) != r.crc {
		return nil, s.mismatch(r)
	}
	return b, nil
}
