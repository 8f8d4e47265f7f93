package segment

import (
	"hash/crc32"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/vfs"
)

// A read for a socket may return large batches where they are, in a mapping of their kept file. Only kept files are
// mapped: they are never written again, repaired or reused. While vfs.InUse, they are neither erased (erase.go)
// nor cut, except to nothing once they are deleted (leaving.go).
const (
	// leastMapped is the minimum size of a mapped read, in multiples of the log's LargeEntry. A smaller read is cheaper to
	// copy.
	leastMapped = 8
	// An unused mapping is dropped after mappingIdle, or already after mappingBusy if another file needs its slot.
	mappingIdle = 500 * time.Millisecond
	mappingBusy = 50 * time.Millisecond
	// maxMappings bounds the mappings of a node, whatever its memory.
	maxMappings = 64
)

// mappings lets the readers of a directory share the mappings of kept files. It is safe for concurrent use.
type mappings struct {
	mu      sync.Mutex
	shared  []sharedMapping
	erasing uint64 // the file generation that must not be mapped, or 0
	closed  bool
	count   atomic.Int64 // includes those that only responses still hold
}

type sharedMapping struct {
	*vfs.Mapping
	gen  uint64
	used time.Duration
}

// find returns a reference to the mapping of a file, or nil.
func (s *mappings) find(gen uint64, now time.Duration) *vfs.Mapping {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.retain(gen, now)
}

func (s *mappings) retain(gen uint64, now time.Duration) *vfs.Mapping {
	i := slices.IndexFunc(s.shared, func(m sharedMapping) bool { return m.gen == gen })
	if i < 0 {
		return nil
	}
	s.shared[i].used = now
	s.shared[i].Retain()
	return s.shared[i].Mapping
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

// exclude keeps one file from being mapped until the next call. 0 is no file.
func (s *mappings) exclude(gen uint64) {
	s.mu.Lock()
	s.erasing = gen
	s.mu.Unlock()
	s.drop(func(m *sharedMapping) bool { return m.gen == gen })
}

func (s *mappings) close() {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	s.drop(func(*sharedMapping) bool { return true })
}

// mapFile returns a reference to a mapping of an open kept file, or nil.
func (c *catalog) mapFile(gen uint64, f vfs.File, l *Lookahead) *vfs.Mapping {
	s, most := &c.mappings, min(l.Mapped/c.fileSize, maxMappings)
	if s.count.Load() >= most {
		s.dropUnusedSince(l.Now - mappingBusy)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if m := s.retain(gen, l.Now); m != nil {
		return m
	}
	// The reader's own list of files may be older than the file's deletion.
	if s.closed || s.erasing == gen || s.count.Load() >= most || c.files().find(gen) == nil {
		return nil
	}
	m, err := vfs.Map(f, func() { s.count.Add(-1) })
	if err != nil {
		return nil
	}
	s.count.Add(1)
	s.shared = append(s.shared, sharedMapping{Mapping: m, gen: gen})
	return s.retain(gen, l.Now)
}

// heldMapping is a read's reference to the mapping of a file.
type heldMapping struct {
	*vfs.Mapping
	gen uint64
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

// EndOf returns the offset after the batches of a read, which may be in a mapping. ok is false if reading the mapping
// faults.
func EndOf(batches [][]byte) (end kafka.Offset, ok bool) {
	var h batch.Header
	err := vfs.Guard(func() { h, _ = batch.ParseHeader(batches[len(batches)-1]) })
	return h.NextOffset(), err == nil
}

// mappedBatches returns the verified batches of consecutive rows in mappings, or nil. The caller then falls back to a
// copying read, which reports any corruption.
func (s *openSegment) mappedBatches(rows []row, size int, l *Lookahead) [][]byte {
	b, ok := s.log.(*placedBatches)
	if !ok || l.Mapped == 0 || size < max(len(rows), leastMapped)*b.group.catalog.largeEntry {
		return nil
	}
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
		out[k] = b.mappedPart(f, int64(r.offset)+row.pos-r.pos, int64(row.length), l)
		if out[k] == nil {
			return nil
		}
	}
	verified := 0
	_ = vfs.Guard(func() { // after a fault, some are not verified
		for verified < len(rows) && crc32.Checksum(out[verified], castagnoli) == rows[verified].crc {
			verified++
		}
	})
	if verified < len(rows) {
		return nil
	}
	return out
}

// mappedPart returns a part of a kept file in its mapping, or nil.
func (b *placedBatches) mappedPart(f *wal.SharedFile, offset, length int64, l *Lookahead) []byte {
	c, last := b.group.catalog, len(l.held)-1
	var m *vfs.Mapping
	if last >= 0 && l.held[last].gen == f.Gen {
		m = l.held[last].Mapping
	} else {
		m = c.mappings.find(f.Gen, l.Now)
		if m != nil {
			l.held = append(l.held, heldMapping{m, f.Gen})
		}
	}
	if m != nil {
		if part := m.Part(offset, length); part != nil {
			return part
		}
	}
	if b.switchFile(f.Gen) != nil || b.shared == nil || !vfs.Mappable(b.shared, offset, length) {
		return nil
	}
	if m == nil {
		m = c.mapFile(f.Gen, b.shared, l)
		if m == nil {
			return nil
		}
		l.held = append(l.held, heldMapping{m, f.Gen})
	}
	return m.Populate(offset, length)
}
