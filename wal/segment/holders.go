package segment

import (
	"slices"

	"chronik/wal"
)

// holders tracks which kept files may hold batches of groups of unknown state: those whose manifest is corrupt, missing or
// outdated. Such groups are only found at startup, and add no references until they have a manifest again.
type holders struct {
	unknown map[wal.GroupID]bool // Segments.unknown
	newest  uint64               // the newest file generation at startup
	scanned map[uint64][]wal.GroupID
}

// unscanned reports whether only a scan can tell if a file is pinned.
func (h *holders) unscanned(gen uint64) bool {
	_, scanned := h.scanned[gen]
	return len(h.unknown) > 0 && gen <= h.newest && !scanned
}

// pinned reports whether a group of unknown state may have batches in a kept file.
func (h *holders) pinned(gen uint64) bool {
	return h.unscanned(gen) || slices.ContainsFunc(h.scanned[gen], func(id wal.GroupID) bool { return h.unknown[id] })
}
