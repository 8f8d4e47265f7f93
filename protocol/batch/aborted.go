package batch

import (
	"cmp"
	"slices"

	"chronik/protocol/kafka"
)

// AbortFilter tells which batches of one read_committed fetch belong to aborted transactions, by the rule of Apache
// Kafka's consumer. The zero value has no aborted transactions.
type AbortFilter struct {
	upcoming []abortedFrom // aborted transactions whose first offset has not been reached yet
	sorted   bool
	// aborting holds the producers that are inside an aborted transaction: between its first offset and its abort marker.
	aborting map[kafka.ProducerID]bool
}

type abortedFrom struct {
	producer kafka.ProducerID
	first    kafka.Offset
}

// Add adds an entry of the fetch's list of aborted transactions, which may be in any order.
func (f *AbortFilter) Add(producer kafka.ProducerID, first kafka.Offset) {
	if f.aborting == nil {
		f.aborting = map[kafka.ProducerID]bool{}
	}
	f.upcoming = append(f.upcoming, abortedFrom{producer, first})
	f.sorted = false
}

// Aborted reports whether a batch has records of an aborted transaction. It must see the batches in order, with their
// markers. Seeing the last one again is harmless.
func (f *AbortFilter) Aborted(h *Header, raw []byte) bool {
	if !f.sorted {
		slices.SortFunc(f.upcoming, func(a, b abortedFrom) int { return cmp.Compare(a.first, b.first) })
		f.sorted = true
	}
	for len(f.upcoming) > 0 && f.upcoming[0].first <= h.LastOffset() {
		f.aborting[f.upcoming[0].producer] = true
		f.upcoming = f.upcoming[1:]
	}
	if !h.Transactional() || !f.aborting[h.ProducerID] {
		return false
	}
	if !h.Control() {
		return true
	}
	if m, ok := ParseMarker(raw); ok && !m.Commit {
		delete(f.aborting, h.ProducerID)
	}
	return false
}
