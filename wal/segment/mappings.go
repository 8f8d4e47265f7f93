package segment

import (
	"hash/crc32"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal/vfs"
)

// A read for a socket may return batches where they are, in a mapping. A kept file is mapped whole, since a partition's
// batches are all over it; a segment's own file is mapped in windows. While vfs.InUse, a file is neither erased (erase.go)
// nor cut, except to nothing once it is deleted (leaving.go).
const (
	// leastMapped is the minimum size of a mapped read, in multiples of the log's LargeEntry. A smaller read is cheaper to
	// copy.
	leastMapped = 8
	// A window has up to maxMappedWindow bytes, and less if leastWindows of them would exceed the node's limit.
	maxMappedWindow, leastWindows = 32 << 20, 64
	// An unused mapping is dropped after mappingIdle, or already after mappingBusy if another file needs its slot.
	mappingIdle = 500 * time.Millisecond
	mappingBusy = 50 * time.Millisecond
	// maxMapped bounds the mapped bytes of a node, whatever its memory, and thus the number of its mappings.
	maxMapped = 4 << 30
)

// mappings lets the readers of a directory share mappings. It is safe for concurrent use.
type mappings struct {
	mu      sync.Mutex
	shared  []sharedMapping
	erasing uint64 // the file generation that must not be mapped, or 0
	closed  bool
	bytes   atomic.Int64 // includes mappings that only responses still hold
	// expiring says that Collect runs, and drops idle mappings. Until then, no segment's own file is mapped.
	expiring atomic.Bool
}

// mappedFile names a kept file or a segment's own file. The name of the latter may be used again, so a mapping can be of an
// earlier file. Its batches then do not verify, or equal the new file's.
type mappedFile struct {
	gen uint64
	own string
}

// heldMapping is a reference to a mapping. Its file is zero for a slab of the cache.
type heldMapping struct {
	*vfs.Mapping
	mappedFile
}

type sharedMapping struct {
	heldMapping
	used time.Duration
}

// has reports whether the mapping covers a range of a file. A kept file is mapped whole.
func (m *heldMapping) has(file mappedFile, offset, length int64) bool {
	return m.mappedFile == file && (file.own == "" || m.Covers(offset, length))
}

// find returns a mapping with a part of a file, or nil. l holds it.
func (s *mappings) find(file mappedFile, offset, length int64, l *Lookahead) *vfs.Mapping {
	if last := len(l.held) - 1; last >= 0 && l.held[last].has(file, offset, length) {
		return l.held[last].Mapping
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.retain(file, offset, length, l)
}

func (s *mappings) retain(file mappedFile, offset, length int64, l *Lookahead) *vfs.Mapping {
	for i := range s.shared {
		if m := &s.shared[i]; m.has(file, offset, length) {
			m.used = l.Now
			m.Retain()
			l.held = append(l.held, m.heldMapping)
			return m.Mapping
		}
	}
	return nil
}

// drop stops sharing some mappings.
func (s *mappings) drop(which func(*sharedMapping) bool) {
	var dropped []*vfs.Mapping
	s.mu.Lock()
	s.shared = slices.DeleteFunc(s.shared, func(m sharedMapping) bool {
		if !which(&m) {
			return false
		}
		dropped = append(dropped, m.Mapping)
		return true
	})
	s.mu.Unlock()
	for _, m := range dropped {
		m.Release()
	}
}

func (s *mappings) dropUnusedSince(t time.Duration) {
	s.drop(func(m *sharedMapping) bool { return m.used < t })
}

// exclude keeps one kept file from being mapped until the next call. 0 is no file.
func (s *mappings) exclude(gen uint64) {
	s.mu.Lock()
	s.erasing = gen
	s.mu.Unlock()
	s.drop(func(m *sharedMapping) bool { return m.mappedFile == mappedFile{gen: gen} })
}

func (s *mappings) close() {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	s.drop(func(*sharedMapping) bool { return true })
}

// reserve counts a new mapping against the limit, or returns false.
func (s *mappings) reserve(bytes int64, l *Lookahead) bool {
	most := min(l.Mapped, maxMapped)
	if s.bytes.Load()+bytes > most {
		s.dropUnusedSince(l.Now - mappingBusy)
	}
	if s.bytes.Add(bytes) > most {
		s.bytes.Add(-bytes)
		return false
	}
	return true
}

// mapFile returns a new mapping with a part of an open file, or nil. l holds it.
func (c *catalog) mapFile(file mappedFile, f vfs.File, offset, length int64, l *Lookahead) *vfs.Mapping {
	s := &c.mappings
	from, size, charge := int64(0), int64(math.MaxInt64), c.fileSize
	if file.own != "" {
		from, size = vfs.Chunks(offset, max(length, min(l.Mapped/leastWindows, maxMappedWindow)))
		charge = size
		s.drop(func(m *sharedMapping) bool { return m.has(file, offset-1, 1) }) // the reader has left that window
	}
	if !s.reserve(charge, l) {
		return nil
	}
	unreserve := func() { s.bytes.Add(-charge) }
	s.mu.Lock()
	defer s.mu.Unlock()
	m := s.retain(file, offset, length, l)
	// The reader's own list of kept files may be older than the file's deletion.
	forbidden := file.own == "" && (s.erasing == file.gen || c.files().find(file.gen) == nil)
	if m != nil || s.closed || forbidden {
		unreserve()
		return m
	}
	m, err := vfs.MapChunks(f, from, size, unreserve)
	if err != nil {
		unreserve()
		return nil
	}
	s.shared = append(s.shared, sharedMapping{heldMapping{m, file}, l.Now})
	return s.retain(file, offset, length, l)
}

// mappedPart returns a part of a file in a mapping that l holds, or nil. open may return nil.
func (c *catalog) mappedPart(file mappedFile, open func() vfs.File, offset, length int64, l *Lookahead) []byte {
	m := c.mappings.find(file, offset, length, l)
	// After a cache miss, the mapping's pages may have been reclaimed, and a fault would block a Go thread.
	if m != nil && !l.cold {
		if part := m.Part(offset, length); part != nil {
			return part
		}
	}
	f := open()
	if f == nil || !vfs.Mappable(f, offset, length) {
		return nil
	}
	if m == nil {
		m = c.mapFile(file, f, offset, length, l)
	}
	if m == nil {
		return nil
	}
	return m.Populate(offset, length)
}

// Release returns a function to call once, when the batches of the last read are no longer used. It is nil if they are not
// in mappings.
func (l *Lookahead) Release() func() {
	held := l.held
	l.held = nil
	if held == nil {
		return nil
	}
	return func() {
		for _, m := range held {
			m.Release()
		}
	}
}

func (l *Lookahead) dropHeld() {
	if release := l.Release(); release != nil {
		release()
	}
}

// Summary has the fields of a batch that a fetch needs, so that only segment readers and sockets touch mapped pages.
type Summary struct {
	End     kafka.Offset
	Records int32
}

// Summarize returns the summaries of batches, which may be in a mapping. The error is a vfs.ErrFault.
func Summarize(batches [][]byte) ([]Summary, error) {
	all := make([]Summary, len(batches))
	err := vfs.Guard(func() {
		for i, b := range batches {
			h, _ := batch.ParseHeader(b)
			all[i] = Summary{h.NextOffset(), h.RecordCount}
		}
	})
	return all, err
}

// mappedBatches returns the verified batches of consecutive rows in mappings, or nil. The caller then falls back to a
// copying read, which reports any corruption.
func (c *catalog) mappedBatches(s *openSegment, rows []row, size int, l *Lookahead) (out [][]byte) {
	switch b, placed := s.log.(*placedBatches); {
	case l.Mapped == 0 || size < leastMapped*c.largeEntry:
	case l.own != nil && c.mappings.expiring.Load() && rows[0].pos+int64(size) <= s.settled:
		out = c.mapOwn(s.name, rows, int64(size), l)
	case l.own == nil && placed && size >= len(rows)*c.largeEntry:
		out = b.mapKept(rows, l)
	}
	verified := 0
	_ = vfs.Guard(func() { // after a fault, some are not verified
		for verified < len(out) && checksumMapped(out[verified]) == rows[verified].crc {
			verified++
		}
	})
	if verified < len(rows) {
		return nil
	}
	return out
}

// checksumMapped returns the checksum of a batch that is not in the CPU's caches. From 4,032 bytes on, hash/crc32 interleaves
// three distant streams, which defeats the hardware prefetcher. Shorter pieces take a third less time.
func checksumMapped(b []byte) (sum uint32) {
	const pieceSize = 7*504 + 8 // seven blocks of crc32's amd64 loop, plus up to 8 bytes for alignment
	for piece := range slices.Chunk(b, pieceSize) {
		sum = crc32.Update(sum, castagnoli, piece)
	}
	return sum
}

// mapOwn returns the batches of rows in a mapping of the segment's own file, or nil.
func (c *catalog) mapOwn(name string, rows []row, size int64, l *Lookahead) [][]byte {
	rest := c.mappedPart(mappedFile{own: name}, func() vfs.File { return l.own }, rows[0].pos, size, l)
	if rest == nil {
		return nil
	}
	out := make([][]byte, len(rows))
	for i := range rows {
		n := rows[i].length
		out[i], rest = rest[:n:n], rest[n:]
	}
	return out
}

// mapKept returns the batches of rows in mappings of their kept files, or nil.
func (b *placedBatches) mapKept(rows []row, l *Lookahead) [][]byte {
	out, i := make([][]byte, len(rows)), b.next
	for k, row := range rows {
		var r ref
		for i, r = b.refs.from(i); i < b.refs.rows && r.end() <= row.pos; {
			i, r = b.refs.from(i + 1)
		}
		f := b.files.find(r.file)
		if f == nil || !f.Kept() || row.pos < r.pos || row.pos+int64(row.length) > r.end() {
			return nil
		}
		open := func() vfs.File {
			if b.switchFile(f.Gen) != nil {
				return nil
			}
			return b.shared
		}
		out[k] = b.group.catalog.mappedPart(mappedFile{gen: f.Gen}, open, int64(r.offset)+row.pos-r.pos, int64(row.length), l)
		if out[k] == nil {
			return nil
		}
	}
	return out
}
