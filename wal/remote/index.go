package remote

import (
	"encoding/binary"
	"fmt"
	"sort"

	"chronik/wal"
	"chronik/wal/internal/codec"
)

const (
	magic   = "CHRKOBJS"
	version = 1

	entrySize   = 28
	trailerSize = 48
	// maxIndexSize is enough for 500 GiB of batches.
	maxIndexSize = 64 << 20

	flagCompacted = 1

	// ChunkSize is the most that is downloaded with one request, unless a single block is larger.
	ChunkSize = 4 << 20
	// SmallChunkSize is for readers that are short of memory.
	SmallChunkSize = 1 << 20
)

var le = binary.LittleEndian

// Index is the verified index of an object. It never changes.
type Index struct {
	object Object
	blocks []block
	chunks []int // index of each chunk's first block, followed by len(blocks)
	small  *Index
}

func encodeIndex(o *Object, blocks []block) []byte {
	b := make([]byte, 0, len(blocks)*entrySize+trailerSize)
	for i := range blocks {
		k := &blocks[i]
		b = le.AppendUint64(le.AppendUint64(b, uint64(k.next)), uint64(k.maxTimestamp))
		b = le.AppendUint32(le.AppendUint32(le.AppendUint32(b, k.bytes), k.aborted), k.checksum)
	}
	for _, v := range []int64{o.Base, o.Next, o.Batches} {
		b = le.AppendUint64(b, uint64(v))
	}
	flags := uint64(0)
	if o.Compacted {
		flags = flagCompacted
	}
	b = le.AppendUint32(le.AppendUint32(le.AppendUint64(b, flags), uint32(len(blocks))), version)
	return append(b, magic...)
}

// IndexRange returns the byte range to download for ParseIndex or, if o is a page, for DecodePage.
func (o *Object) IndexRange() (at, n int64, err error) {
	n = o.IndexSize
	if o.IsPage() {
		n = o.Size
	}
	badLength := n <= 0 || n > maxIndexSize || n > o.Size
	if o.At < 0 || badLength || o.At+o.Size < 0 {
		return 0, 0, o.corrupt(0, "invalid descriptor: size %d, index size %d", o.Size, n)
	}
	return o.At + o.Size - n, n, nil
}

// ParseIndex verifies and decodes the index of an object.
func ParseIndex(o Object, b []byte) (*Index, error) {
	end := o.Size - o.IndexSize
	if int64(len(b)) != o.IndexSize || len(b) < trailerSize || hashOf(b) != o.Hash {
		return nil, o.corrupt(end, "hash mismatch in the index")
	}
	t := &codec.Reader{B: b[len(b)-trailerSize:]}
	base := int64(t.U64())
	next := int64(t.U64())
	batches := int64(t.U64())
	flags := t.U64()
	n := t.U32()
	v := t.U32()
	switch {
	case string(t.B) != magic:
		return nil, o.corrupt(end, "not a Chronik segment object")
	case v != version:
		return nil, fmt.Errorf("object %s: %w %d (supported: %d)", o.Name(), wal.ErrUnknownVersion, v, version)
	case int64(n)*entrySize+trailerSize != o.IndexSize:
		return nil, o.corrupt(end, "%d blocks do not match an index of %d bytes", n, len(b))
	case base != o.Base || next != o.Next || batches != o.Batches || (flags == flagCompacted) != o.Compacted:
		return nil, o.corrupt(end, "it has %d batches with offsets %d to %d; expected %d with %d to %d",
			batches, base, next, o.Batches, o.Base, o.Next)
	}
	x := &Index{object: o, blocks: make([]block, n)}
	r := &codec.Reader{B: b}
	var pos, bytes int64
	for i := range x.blocks {
		k := &x.blocks[i]
		*k = block{pos: pos, base: base, next: int64(r.U64()), maxTimestamp: int64(r.U64()), bytes: r.U32(),
			aborted: r.U32(), checksum: r.U32()}
		if k.next <= base || k.bytes == 0 || k.size() > maxBlockSize {
			return nil, o.corrupt(end, "invalid index entry %d", i)
		}
		base = k.next
		pos += k.size()
		bytes += int64(k.bytes)
	}
	badGap := base+o.Gap != next || o.Gap < 0 || (o.Gap > 0 && !o.Compacted)
	if pos != end || bytes != o.Bytes || badGap {
		return nil, o.corrupt(end, "the blocks do not add up to the object")
	}
	x.chunks = group(x.blocks, ChunkSize)
	x.small = &Index{object: o, blocks: x.blocks, chunks: group(x.blocks, SmallChunkSize)}
	return x, nil
}

// group splits blocks into chunks of at most size bytes, or of one larger block. See Index.chunks for the result.
func group(blocks []block, size int64) (chunks []int) {
	from := int64(0)
	for i := range blocks {
		if k := &blocks[i]; i == 0 || k.pos+k.size()-from > size {
			chunks, from = append(chunks, i), k.pos
		}
	}
	return append(chunks, len(blocks))
}

// Small returns a view of the index with chunks of SmallChunkSize. It returns nil if x is such a view.
func (x *Index) Small() *Index { return x.small }

// Chunks returns the number of chunks: runs of blocks that are downloaded together.
func (x *Index) Chunks() int { return len(x.chunks) - 1 }

func (x *Index) blocksOf(chunk int) []block { return x.blocks[x.chunks[chunk]:x.chunks[chunk+1]] }

// ChunkRange returns the byte range to download for a chunk.
func (x *Index) ChunkRange(chunk int) (at, n int64) {
	blocks := x.blocksOf(chunk)
	first, last := &blocks[0], &blocks[len(blocks)-1]
	return x.object.At + first.pos, last.pos + last.size() - first.pos
}

// ChunkOffsets returns the offsets that a chunk covers.
func (x *Index) ChunkOffsets(chunk int) (base, next int64) {
	blocks := x.blocksOf(chunk)
	return blocks[0].base, blocks[len(blocks)-1].next
}

// ChunkAt returns the first chunk that ends after an offset, or Chunks().
func (x *Index) ChunkAt(offset int64) int {
	return sort.Search(x.Chunks(), func(i int) bool { return x.blocks[x.chunks[i+1]-1].next > offset })
}

// ChunkMaxTimestamp returns the largest timestamp in a chunk.
func (x *Index) ChunkMaxTimestamp(chunk int) int64 {
	largest := int64(-1)
	for _, k := range x.blocksOf(chunk) {
		largest = max(largest, k.maxTimestamp)
	}
	return largest
}
