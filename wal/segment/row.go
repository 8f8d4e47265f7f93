package segment

import (
	"encoding/binary"
	"hash/crc32"

	"chronik/wal"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

var le = binary.LittleEndian

// row is one entry in a segment's index file (.idx). Entries without records have rows, too, so that indexes
// have no gaps; their data is not kept.
type row struct {
	index     wal.Index
	term      wal.Term
	kind      wal.EntryType
	length    uint32
	pos       int64
	base      int64 // -1: no records
	last      int64
	crc       uint32 // CRC-32C of the whole stamped entry
	timestamp int64  // largest in the batch
}

func (r row) encode(b []byte) {
	le.PutUint64(b, uint64(r.index))
	le.PutUint64(b[8:], uint64(r.term))
	le.PutUint64(b[16:], uint64(r.pos))
	le.PutUint64(b[24:], uint64(r.base))
	le.PutUint64(b[32:], uint64(r.last))
	le.PutUint64(b[40:], uint64(r.timestamp))
	le.PutUint32(b[48:], r.length)
	le.PutUint32(b[52:], r.crc)
	b[56] = byte(r.kind)
	le.PutUint32(b[60:], crc32.Checksum(b[:60], castagnoli))
}

func decodeRow(b []byte) (r row, ok bool) {
	r = row{index: wal.Index(le.Uint64(b)), term: wal.Term(le.Uint64(b[8:])), pos: int64(le.Uint64(b[16:])), base: int64(le.Uint64(b[24:])),
		last: int64(le.Uint64(b[32:])), timestamp: int64(le.Uint64(b[40:])), length: le.Uint32(b[48:]), crc: le.Uint32(b[52:]), kind: wal.EntryType(b[56])}
	return r, crc32.Checksum(b[:60], castagnoli) == le.Uint32(b[60:])
}
