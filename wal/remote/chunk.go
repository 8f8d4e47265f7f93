package remote

import (
	"iter"
	"sort"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal/segment"
)

// Chunk is a verified run of blocks. It is immutable, and the slices that its methods return alias its buffer.
type Chunk struct {
	blocks []block
	data   []byte
}

// ParseChunk verifies b, the bytes that ChunkRange selects, and returns them as a Chunk.
func (x *Index) ParseChunk(chunk int, b []byte) (*Chunk, error) {
	c := &Chunk{blocks: x.blocksOf(chunk), data: b}
	if _, n := x.ChunkRange(chunk); int64(len(b)) != n {
		return nil, x.object.corrupt(c.blocks[0].pos, "short read (%d of %d bytes)", len(b), n)
	}
	for i := range c.blocks {
		if k := &c.blocks[i]; !k.verify(c.content(k)) {
			return nil, x.object.corrupt(k.pos, "checksum mismatch in the block of offsets %d to %d", k.base, k.next-1)
		}
	}
	return c, nil
}

func (c *Chunk) content(k *block) []byte { return c.data[k.pos-c.blocks[0].pos:][:k.size()] }

// from returns the blocks that end after an offset.
func (c *Chunk) from(offset int64) []block {
	return c.blocks[sort.Search(len(c.blocks), func(i int) bool { return c.blocks[i].next > offset }):]
}

func (c *Chunk) batches(k *block) iter.Seq2[batch.Header, []byte] {
	return batch.Split(c.content(k)[:k.bytes])
}

func (c *Chunk) aborted(k *block) iter.Seq[segment.AbortedTxn] {
	return func(yield func(segment.AbortedTxn) bool) {
		for b := c.content(k)[k.bytes:]; len(b) > 0 && yield(decodeAborted(b)); {
			b = b[abortedSize:]
		}
	}
}

// Batches returns the batches that end after an offset.
func (c *Chunk) Batches(from int64) iter.Seq2[batch.Header, []byte] {
	return func(yield func(batch.Header, []byte) bool) {
		for _, k := range c.from(from) {
			for h, b := range c.batches(&k) {
				if int64(h.NextOffset()) > from && !yield(h, b[:len(b):len(b)]) {
					return
				}
			}
		}
	}
}

// Aborted returns the aborted transactions that overlap the chunk's part of [from, to), in the order in which they
// began.
func (c *Chunk) Aborted(from, to int64) (out []segment.AbortedTxn) {
	for i, k := range c.from(from) {
		if k.base >= to {
			break
		}
		for a := range c.aborted(&k) {
			if (i == 0 || a.First >= k.base) && a.Within(from, to) { // avoids duplicates from the previous block
				out = append(out, a)
			}
		}
	}
	return out
}

// FindTimestamp returns the first record from an offset on whose timestamp is at least want. The offset is -1 if there
// is none.
func (c *Chunk) FindTimestamp(from, want int64) (offset, timestamp int64, err error) {
	for h, b := range c.Batches(from) {
		if int64(h.MaxTimestamp) < want {
			continue
		}
		if o, t, ok, err := batch.FindTimestampFrom(b, kafka.Timestamp(want), kafka.Offset(from)); ok || err != nil {
			return int64(o), int64(t), err
		}
	}
	return -1, -1, nil
}

// MaxTimestamp returns the largest timestamp of the records from an offset on, in batches that begin before to, or -1.
func (c *Chunk) MaxTimestamp(from, to int64) (int64, error) {
	largest := kafka.NoTimestamp
	for h, b := range c.Batches(from) {
		if int64(h.BaseOffset) >= to {
			break
		}
		if int64(h.BaseOffset) >= from {
			largest = max(largest, h.MaxTimestamp)
		} else if _, t, ok, err := batch.NewestFrom(b, kafka.Offset(from)); err != nil {
			return -1, err
		} else if ok {
			largest = max(largest, t)
		}
	}
	return int64(largest), nil
}
