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
	bytes    int64 // of all batches
	at       int64 // the next row
	skipTo   int64 // batches below this offset are not read
	window   []byte
	from     int64 // where window begins
	read     int   // bytes read since the caller set it to 0
	requests int   // likewise, the disk requests
}

func (g groupFiles) scan(seg *SegmentInfo) (*segmentScan, error) {
	s, err := g.open(seg)
	if err != nil {
		return nil, err
	}
	return &segmentScan{openSegment: s, bytes: seg.Bytes, requests: fileRequests}, nil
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
	if r.base < 0 || r.last < s.skipTo {
		return r, nil, nil
	}
	b, err := s.batch(&r)
	return r, b, err
}

// takeCost returns the work since the last call.
func (s *segmentScan) takeCost() Cost {
	cost := Cost{int64(s.read), s.requests}
	s.read, s.requests = 0, 0
	return cost
}

// batch reads the batch of a row.
func (s *segmentScan) batch(r *row) ([]byte, error) {
	n := int(r.length)
	if r.pos < s.from || r.pos+int64(n) > s.from+int64(len(s.window)) {
		want := max(n, int(min(scanWindow, s.bytes-r.pos)))
		if cap(s.window) < want {
			s.window = make([]byte, want)
		}
		Preload(s.log, r.pos, int64(want))
		got, err := s.log.ReadAt(s.window[:want], r.pos)
		s.requests++
		if placed, ok := s.log.(*placedBatches); ok {
			s.requests += placed.reads.take()
		}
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
