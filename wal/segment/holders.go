package segment

import (
	"slices"

	"chronik/wal"
)

// holders knows which kept files the groups of unknown state may refer to. Only a start finds such groups, and they
// make no references until they have a manifest again.
type holders struct {
	unknown map[wal.GroupID]bool // Segments.unknown
	newest  uint64               // of the log's files at the start
	scanned map[uint64][]wal.GroupID
}

// unscanned reports whether only a scan can tell if a file is pinned.
func (h *holders) unscanned(gen uint64) bool {
	_, scanned := h.scanned[gen]
	return len(h.unknown) > 0 && gen <= h.newest && !scanned
}

// pin reports whether a group of unknown state may have batches in a kept file.
func (h *holders) pin(gen uint64) bool {
	return h.unscanned(gen) || slices.ContainsFunc(h.scanned[gen], func(id wal.GroupID) bool { return h.unknown[id] })
}
