package logdiff

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"slices"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

// maxEntries bounds the records that are decoded at a time.
const maxEntries = 1 << 16

var seed = maphash.MakeSeed()

// decoder yields the records that a read_committed consumer gets from a chunk.
type decoder struct {
	batches []byte
	aborted []cluster.AbortedTransaction // those that have not begun yet, in order
	open    map[kafka.ProducerID]bool    // the others, until their markers
	largest int                          // record; 0 for no limit
}

func newDecoder(c *message.LogChunk, largest int) decoder {
	aborted := slices.SortedFunc(slices.Values(c.Aborted), func(a, b cluster.AbortedTransaction) int {
		return cmp.Compare(a.First, b.First)
	})
	return decoder{batches: c.Batches, aborted: aborted, open: map[kafka.ProducerID]bool{}, largest: largest}
}

// next returns records of the next batch, from an offset on. There may be none.
func (d *decoder) next(from int64) (entries []entry, err error) {
	h, ok := batch.ParseHeader(d.batches)
	if !ok {
		return nil, fmt.Errorf("the batch at offset %d is cut off", from)
	}
	raw := d.batches[:h.Size]
	if d.visible(&h, raw) {
		for r, err := range batch.RecordsUpTo(raw, d.largest) {
			switch {
			case err != nil:
				return nil, fmt.Errorf("cannot decode the batch at offset %d: %w", h.BaseOffset, err)
			case len(entries) == maxEntries:
				return entries, nil
			case int64(r.Offset) >= from:
				entries = append(entries, entryOf(&r))
			}
		}
	}
	d.batches = d.batches[h.Size:]
	return entries, nil
}

func (d *decoder) visible(h *batch.Header, raw []byte) bool {
	for len(d.aborted) > 0 && d.aborted[0].First <= h.LastOffset() {
		d.open[d.aborted[0].Producer] = true
		d.aborted = d.aborted[1:]
	}
	if !h.Control() {
		return !h.Transactional() || !d.open[h.ProducerID]
	}
	if m, ok := batch.ParseMarker(raw); ok && !m.Commit {
		delete(d.open, h.ProducerID)
	}
	return false
}

func entryOf(r *batch.Record) entry {
	e := entry{BatchSum: message.BatchSum{First: int64(r.Offset), Last: int64(r.Offset), Sum: recordSum(r)}, tombstone: r.Value == nil}
	if r.Key != nil {
		e.key = max(maphash.Bytes(seed, r.Key), 1)
	}
	return e
}

func recordSum(r *batch.Record) uint64 {
	var h maphash.Hash
	h.SetSeed(seed)
	field := func(b []byte) {
		maphash.WriteComparable(&h, b == nil)
		maphash.WriteComparable(&h, len(b))
		_, _ = h.Write(b) // never fails
	}
	maphash.WriteComparable(&h, r.Timestamp)
	field(r.Key)
	field(r.Value)
	for _, header := range r.Headers {
		field([]byte(header.Key))
		field(header.Value)
	}
	return h.Sum64()
}
