package wal

import (
	"bytes"
	"fmt"
	"hash/crc32"
)

// alwaysLoaded is the size up to which an entry's data takes no more memory than its extent.
const alwaysLoaded = 64

// loadMeter counts the data that recovery holds in memory. A limit of 0 means none.
type loadMeter struct{ bytes, limit int64 }

// extent locates data that recovery has verified, and left on disk.
type extent struct {
	file      *file
	offset    int64
	size, crc uint32
}

// load returns an entry with a copy of its data or, beyond the limit, without data.
func (g *groupLog) load(e Entry) Entry {
	m, size := g.loaded, int64(len(e.Data))
	if m.limit == 0 || m.bytes+size <= m.limit || size <= alwaysLoaded {
		m.bytes += size
		e.Data = bytes.Clone(e.Data)
		return e
	}
	if g.unread == nil {
		g.unread = map[Index]extent{}
	}
	g.unread[e.Index] = extent{size: uint32(size), crc: crc32.Checksum(e.Data, castagnoli)}
	e.Data = nil
	return e
}

func (g *groupLog) remove(i Index) {
	g.loaded.bytes -= int64(len(g.entries[i].Data))
	delete(g.entries, i)
	delete(g.at, i)
	delete(g.unread, i)
}

// Has reports whether a position is the base, or that of an entry.
func (s *GroupState) Has(p Position) bool {
	if p.Index <= s.Base.Index || p.Index > s.LastIndex() {
		return p == s.Base
	}
	return s.Entries[p.Index-s.Base.Index-1].Term == p.Term
}

// Size returns the size of the data of Entries[i], loaded or not.
func (s *GroupState) Size(i int) int64 {
	return int64(len(s.Entries[i].Data)) + int64(s.unread[s.Entries[i].Index].size)
}

// Load reads the data of Entries[from:to] that Open has left on disk. It must be called before the log's first Reclaim.
func (s *GroupState) Load(from, to int) error {
	for i := from; i < to; i++ {
		e := &s.Entries[i]
		x, ok := s.unread[e.Index]
		if !ok {
			continue
		}
		data := make([]byte, x.size)
		if n, err := x.file.f.ReadAt(data, x.offset); n < len(data) {
			return fmt.Errorf("reading %s: %w", x.file.name, err)
		}
		if crc32.Checksum(data, castagnoli) != x.crc {
			return &CorruptionError{File: x.file.name, Offset: x.offset, What: "an entry has changed since it was first read"}
		}
		e.Data = data
		delete(s.unread, e.Index)
	}
	return nil
}

// Unload drops the data of Entries[from:to], which must be in segments.
func (s *GroupState) Unload(from, to int) {
	for i := from; i < to; i++ {
		s.Entries[i].Data = nil
	}
}
