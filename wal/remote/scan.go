package remote

import (
	"fmt"
	"iter"

	"chronik/protocol/batch"
	"chronik/wal/segment"
)

// Get downloads n bytes from a position under an object's key.
type Get func(at, n int64) ([]byte, error)

// Scan downloads and verifies an object chunk by chunk, and calls visit for each batch, which it may keep. For an abort
// marker it also passes the row that a segment's .txn file needs. An object of up to ChunkSize takes one request.
// Errors of get are returned with the object's name; wrong bytes are a *CorruptionError.
func Scan(o Object, get Get, visit func(b []byte, abort *segment.AbortedTxn) error) error {
	at, n, err := o.IndexRange()
	if err != nil {
		return err
	}
	if o.IsPage() {
		return fmt.Errorf("object %s is a page and has no batches", o.Name())
	}
	if o.Size <= ChunkSize {
		whole, err := o.download(get, o.At, o.Size)
		if err != nil {
			return err
		}
		get = func(at, n int64) ([]byte, error) { return whole[at-o.At:][:n], nil }
	}
	b, err := o.download(get, at, n)
	if err != nil {
		return err
	}
	x, err := ParseIndex(o, b)
	if err != nil {
		return err
	}
	for i := range x.Chunks() {
		at, n = x.ChunkRange(i)
		if b, err = o.download(get, at, n); err != nil {
			return err
		}
		c, err := x.ParseChunk(i, b)
		if err != nil {
			return err
		}
		if err := c.Each(visit); err != nil {
			return err
		}
	}
	return nil
}

// ScanRanges yields the byte ranges that Scan reads, in order.
func (o *Object) ScanRanges() iter.Seq2[int64, int64] {
	return func(yield func(at, n int64) bool) {
		switch at, n, err := o.IndexRange(); {
		case err != nil:
		case o.Size <= ChunkSize:
			yield(o.At, o.Size)
		case yield(at, n):
			yield(o.At, at-o.At)
		}
	}
}

func (o *Object) download(get Get, at, n int64) ([]byte, error) {
	b, err := get(at, n)
	if err != nil {
		return nil, fmt.Errorf("object %s: %w", o.Name(), err)
	}
	if int64(len(b)) != n {
		return nil, o.corrupt(at-o.At, "short read (%d of %d bytes)", len(b), n)
	}
	return b, nil
}

// Each calls visit for each batch of the chunk, as Scan does.
func (c *Chunk) Each(visit func(b []byte, abort *segment.AbortedTxn) error) error {
	for _, k := range c.blocks {
		rows := map[int64]segment.AbortedTxn{}
		for a := range c.aborted(&k) {
			rows[a.Last] = a
		}
		for h, b := range c.batches(&k) {
			if err := visit(b[:len(b):len(b)], abortRow(&h, b, rows)); err != nil {
				return err
			}
		}
	}
	return nil
}

// abortRow returns the row of an abort marker, and nil for other batches.
func abortRow(h *batch.Header, b []byte, rows map[int64]segment.AbortedTxn) *segment.AbortedTxn {
	if !h.Control() || !h.Transactional() {
		return nil
	}
	if m, ok := batch.ParseMarker(b); !ok || m.Commit {
		return nil
	}
	at := int64(h.BaseOffset)
	a, ok := rows[at]
	if !ok { // segments from before .txn files have no row for a transaction without records
		a = segment.AbortedTxn{Producer: int64(h.ProducerID), First: at, Last: at}
	}
	return &a
}
