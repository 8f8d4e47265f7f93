package metadata

import "chronik/wal"

// spanBytes is how many bytes of applied entries trigger a snapshot. Counting entries is not enough: the commit of a
// table lists all of its partitions.
const spanBytes = 8 << 20

// span measures the entries that were applied since boundLog last took a snapshot.
type span struct {
	after wal.Index
	bytes int
}

// boundLog limits the size of the in-memory log, given the newly applied entries. It stores a snapshot after each span,
// and keeps only that span in memory, for followers that are behind.
func (m *Metadata) boundLog(applied []wal.Entry) {
	m.span.bytes += wal.BytesOf(applied)
	if m.span.bytes < spanBytes {
		return
	}
	m.snapshot()
	m.g.Node().Compact(min(m.span.after, m.snapped.Index))
	m.span = span{after: m.pos.Index}
}
