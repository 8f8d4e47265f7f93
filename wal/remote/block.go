package remote

import (
	"hash/crc32"

	"chronik/protocol/batch"
	"chronik/wal/segment"
)

const (
	// blockSize is the maximum total size of a block's batches. A larger batch gets a block of its own.
	blockSize = 256 << 10
	// maxBlockSize is above the size of any batch.
	maxBlockSize = 1<<31 - 1
	abortedSize  = 32
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// block is an entry of the index. It describes whole batches, followed by the aborted transactions that overlap them.
type block struct {
	pos          int64 // byte position in the object
	base, next   int64 // offset range; base equals the previous block's next
	maxTimestamp int64
	bytes        uint32 // of the batches
	aborted      uint32 // number of aborted transactions
	checksum     uint32
}

func (k *block) size() int64 { return int64(k.bytes) + int64(k.aborted)*abortedSize }

// fold adds the CRC of a batch to the checksum of its block. A segment's index has these CRCs, so an object's index
// and hash are known without reading a batch.
func fold(checksum, crc uint32) uint32 {
	checksum = ^checksum
	for range 4 {
		checksum, crc = castagnoli[byte(checksum^crc)]^checksum>>8, crc>>8
	}
	return ^checksum
}

// verify reports whether b matches the block's offsets and checksum. len(b) must be k.size().
func (k *block) verify(b []byte) bool {
	checksum, next := uint32(0), k.base
	for rest := b[:k.bytes]; len(rest) > 0; {
		h, ok := batch.ParseHeader(rest)
		if !ok || int64(h.BaseOffset) < next || h.NextOffset() <= h.BaseOffset {
			return false
		}
		checksum = fold(checksum, crc32.Checksum(rest[:h.Size], castagnoli))
		rest, next = rest[h.Size:], int64(h.NextOffset())
	}
	return next == k.next && crc32.Update(checksum, castagnoli, b[k.bytes:]) == k.checksum
}

func appendAborted(b []byte, rows []segment.AbortedTxn) []byte {
	for _, a := range rows {
		for _, v := range [...]int64{a.Producer, a.First, a.Last, a.Stable} {
			b = le.AppendUint64(b, uint64(v))
		}
	}
	return b
}

func decodeAborted(b []byte) segment.AbortedTxn {
	return segment.AbortedTxn{Producer: int64(le.Uint64(b)), First: int64(le.Uint64(b[8:])),
		Last: int64(le.Uint64(b[16:])), Stable: int64(le.Uint64(b[24:]))}
}
