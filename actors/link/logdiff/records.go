package logdiff

import (
	"fmt"
	"hash/maphash"

	"chronik/actors/message"
	"chronik/protocol/batch"
)

// maxEntries bounds the records that are decoded at a time.
const maxEntries = 1 << 16

var seed = maphash.MakeSeed()

// decoder yields the records that a read_committed consumer gets from a chunk.
type decoder struct {
	batches       []byte
	filter        batch.AbortFilter
	maxRecordSize int // in bytes; 0 for no limit
}

func newDecoder(c *message.LogChunk, maxRecordSize int) decoder {
	d := decoder{batches: c.Batches, maxRecordSize: maxRecordSize}
	for _, a := range c.Aborted {
		d.filter.Add(a.Producer, a.First)
	}
	return d
}

// next returns records of the next batch, from an offset on. There may be none.
func (d *decoder) next(from int64) (entries []entry, err error) {
	h, ok := batch.ParseHeader(d.batches)
	if !ok {
		return nil, fmt.Errorf("the batch at offset %d is cut off", from)
	}
	raw := d.batches[:h.Size]
	aborted := d.filter.Aborted(&h, raw)
	if !aborted && !h.Control() {
		for r, err := range batch.RecordsUpTo(raw, d.maxRecordSize) {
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
