package segment

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"path"
	"slices"
	"sort"
	"strconv"

	"chronik/wal"
	"chronik/wal/vfs"
)

// SegmentReader reads segments. No result depends on earlier calls, and several may work beside the writer,
// because they read only what is durable. Every batch is verified against its row in the index before
// it is returned.
type SegmentReader struct {
	fs      vfs.FS
	dir     string
	catalog *catalog
	buffer  func(n int) []byte
	streams *streams
	ahead   *Lookahead // nil unless the reader is from Into
}

func newReader(fsys vfs.FS, dir string, c *catalog) *SegmentReader {
	return &SegmentReader{fs: fsys, dir: dir, catalog: c, streams: &streams{},
		buffer: func(n int) []byte { return make([]byte, n) }}
}

// Into returns a reader whose Read puts batches into the n bytes that buffer returns. It is for one goroutine.
func (r *SegmentReader) Into(buffer func(n int) []byte, ahead *Lookahead) *SegmentReader {
	ahead.Missed, ahead.Next = false, nil
	return &SegmentReader{fs: r.fs, dir: r.dir, catalog: r.catalog, streams: r.streams, buffer: buffer, ahead: ahead}
}

// State returns what a group has in segments. The error is fs.ErrNotExist if it has nothing. The result must not be
// changed.
func (r *SegmentReader) State(g wal.GroupID) (*SegmentState, error) {
	if st := r.catalog.state(g); st != nil {
		return st, nil
	}
	return readManifest(r.fs, r.groupDir(g))
}

// BytesFrom returns the size of a group's segments that end after an offset. It is 0 if the group's state is unknown.
func (r *SegmentReader) BytesFrom(g wal.GroupID, offset int64) int64 {
	st := r.catalog.state(g)
	if st == nil {
		return 0
	}
	return bytesOf(st.Segments[countBelow(st.Segments, offset):])
}

// openSegment is one segment opened for reading.
type openSegment struct {
	log            Batches
	idx            vfs.File // nil if all rows are pending
	rows, filed    int64
	settled        int64 // see settledBytes
	pending        pendingRows
	name, idxNamed string
	near           window
	base           int64
	generation     uint32
	times          timeSummary
}

func (r *SegmentReader) groupDir(g wal.GroupID) string {
	return path.Join(r.dir, strconv.FormatUint(uint64(g), 10))
}

func (r *SegmentReader) files(g wal.GroupID) groupFiles {
	return groupFiles{r.fs, r.groupDir(g), r.catalog}
}

// replacedOften is how many times in a row a segment may be replaced between reading the state and opening
// the files.
const replacedOften = 5

// open opens the segment of a range. If that is gone, it opens the segment that replaces it. It returns io.EOF if
// retention has removed them all.
func (r *SegmentReader) open(c *ColdRange) (s *openSegment, err error) {
	var tried *SegmentInfo
	for range replacedOften {
		st, stateErr := r.State(c.Group)
		if stateErr != nil {
			return nil, stateErr
		}
		i := st.find(c.Base, c.Generation)
		if i < 0 {
			i = slices.IndexFunc(st.Segments, func(x SegmentInfo) bool { return x.NextOffset > c.From })
		}
		if i < 0 {
			return nil, io.EOF
		}
		seg := &st.Segments[i]
		if tried != nil && seg.Base == tried.Base && seg.Generation == tried.Generation { // the state still names it
			return nil, gone(path.Join(r.groupDir(c.Group), seg.File()), err)
		}
		if s, err = r.files(c.Group).open(seg); !errors.Is(err, fs.ErrNotExist) {
			break
		}
		tried = seg
	}
	return s, err
}

func (g groupFiles) open(seg *SegmentInfo) (s *openSegment, err error) {
	s = &openSegment{rows: seg.Rows, filed: seg.filedRows(), pending: pendingRows{place: seg.place},
		base: seg.Base, generation: seg.Generation, times: seg.times, settled: settledBytes(seg),
		name: path.Join(g.dir, seg.File()), idxNamed: path.Join(g.dir, seg.IndexFile())}
	if s.log, err = g.batches(seg, &s.pending); err != nil {
		return nil, err
	}
	if s.filed == 0 && seg.place != nil {
		return s, nil
	}
	idx, err := g.fs.Open(s.idxNamed)
	if err != nil {
		s.close()
		return nil, err
	}
	s.idx = idx
	return s, nil
}

// close closes the files, which were only read.
func (s *openSegment) close() {
	if _ = s.log.Close(); s.idx != nil {
		_ = s.idx.Close()
	}
}

func (s *openSegment) row(i int64) (row, error) {
	if i >= s.filed && i < s.rows {
		return s.pending.rows()[i-s.filed], nil
	}
	b, err := s.near.row(s.idx, rowSize, s.filed, i)
	if err != nil {
		return row{}, &wal.CorruptionError{File: s.idxNamed, Offset: i * rowSize, What: fmt.Sprintf(
			"short read of an index entry (%d of %d bytes): %v", len(b), rowSize, err)}
	}
	r, ok := decodeRow(b)
	if !ok {
		return r, &wal.CorruptionError{File: s.idxNamed, Offset: i * rowSize, What: "checksum mismatch in an index entry"}
	}
	return r, nil
}

// dataRow finds the first row at or after i that has records.
func (s *openSegment) dataRow(i int64) (int64, row, error) {
	for ; i < s.rows; i++ {
		r, err := s.row(i)
		if err != nil || r.base >= 0 {
			return i, r, err
		}
	}
	return i, row{}, io.EOF
}

// find returns the first data row whose batch ends at or after an offset.
func (s *openSegment) find(offset int64) (int64, row, error) {
	var failed error
	i := sort.Search(int(s.rows), func(i int) bool {
		_, r, err := s.dataRow(int64(i))
		if errors.Is(err, io.EOF) {
			return true
		}
		if err != nil {
			failed = err
			return true
		}
		return r.last >= offset
	})
	if failed != nil {
		return 0, row{}, failed
	}
	return s.dataRow(int64(i))
}

// resume is find for a read that may continue another one. It clears a bookmark that does not fit.
func (s *openSegment) resume(offset int64, mark *bookmark) (int64, row, error) {
	if mark.rows > 0 {
		s.near.preload(s.idx, rowSize, s.filed, mark.row, mark.rows+mark.rows/4+2)
		if i, r, err := s.dataRow(mark.row); err == nil && r.base == offset {
			return i, r, nil
		}
	}
	*mark = bookmark{}
	return s.find(offset)
}

// none returns nil for io.EOF, and other errors as they are.
func none(err error) error {
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// with calls read for the segment of a range, if there is one. A segment that is removed meanwhile may be cut or erased
// under the reader. That is no damage: read is called again for its successor.
func (r *SegmentReader) with(c *ColdRange, read func(*openSegment) error) error {
	for tries := 1; ; tries++ {
		s, err := r.open(c)
		if err != nil {
			return none(err)
		}
		err = read(s)
		s.close()
		if err == nil || tries == replacedOften {
			return err
		}
		if st, failed := r.State(c.Group); failed == nil && st.find(s.base, s.generation) >= 0 {
			return err
		}
	}
}

// Read returns the batches of a range, each verified. After a *CorruptionError the data must not be served.
func (r *SegmentReader) Read(c ColdRange) (batches [][]byte, err error) {
	err = r.with(&c, func(s *openSegment) (err error) {
		batches, err = r.read(s, &c)
		return err
	})
	return batches, err
}

func (r *SegmentReader) read(s *openSegment, c *ColdRange) ([][]byte, error) {
	l := r.ahead
	if l == nil {
		l = &Lookahead{}
	}
	l.exchange(s)
	defer l.exchange(s)
	mark := r.streams.take(streamKey{c.Group, c.From})
	i, first, err := s.resume(c.From, &mark)
	if err != nil {
		if errors.Is(err, io.EOF) {
			err = nil
		}
		return nil, err
	}
	rows, size, start := l.rows[:0], 0, i
	for row := first; ; {
		exempt := len(rows) == 0 && c.MinOne && (c.MaxFirst == 0 || int(row.length) <= c.MaxFirst)
		if row.base >= c.To || (size+int(row.length) > c.MaxBytes && !exempt) {
			break
		}
		rows = append(rows, row)
		size += int(row.length)
		if i, row, err = s.dataRow(i + 1); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return nil, err
		}
	}
	if len(rows) == 0 {
		return nil, nil
	}
	cached := r.cachedBatches(c.Group, rows, size)
	if cached == nil {
		r.prefetch(c.Group, s, rows[0].pos, int64(size), l, &mark)
	}
	l.rows, mark.row, mark.rows = rows, i, i-start
	r.streams.put(streamKey{c.Group, rows[len(rows)-1].last + 1}, mark)
	if cached != nil {
		return cached, nil
	}
	if batches := r.catalog.mappedBatches(s, rows, size, l); batches != nil {
		return batches, nil
	}
	l.dropHeld()
	return s.batchesOf(rows, r.buffer(size))
}

// verifiedAtOnce is how many bytes are read before they are verified, so that they are still in the CPU's cache.
const verifiedAtOnce = 256 << 10

// batchesOf reads and verifies the batches of consecutive rows.
func (s *openSegment) batchesOf(rows []row, buf []byte) ([][]byte, error) {
	out := make([][]byte, 0, len(rows))
	for len(rows) > 0 {
		count, size := 0, 0
		for ; count < len(rows) && size < verifiedAtOnce; count++ {
			size += int(rows[count].length)
		}
		if n, err := s.log.ReadAt(buf[:size], rows[0].pos); n < size {
			return nil, &wal.CorruptionError{File: s.name, Offset: rows[0].pos,
				What: fmt.Sprintf("short read (%d of %d bytes): %v", n, size, err)}
		}
		for _, row := range rows[:count] {
			b := buf[:row.length:row.length]
			buf = buf[row.length:]
			if crc32.Checksum(b, castagnoli) != row.crc {
				return nil, s.mismatch(&row)
			}
			out = append(out, b)
		}
		rows = rows[count:]
	}
	return out, nil
}
