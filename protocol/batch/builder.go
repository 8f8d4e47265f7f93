package batch

import (
	"encoding/binary"
	"slices"

	"chronik/protocol/kafka"
)

// Producer identifies an idempotent producer's batch.
type Producer struct {
	ID       kafka.ProducerID
	Epoch    kafka.ProducerEpoch
	Sequence kafka.Sequence // of the first record
}

// Params are the properties of a batch to build. The zero value stands for an uncompressed,
// non-idempotent batch.
type Params struct {
	Codec         Codec
	Producer      *Producer // nil: not idempotent
	Transactional bool
	Control       bool
}

// Builder builds one batch from records. It is not safe for concurrent use. Records get offsets from 0
// on; the leader assigns the real ones (Stamp).
type Builder struct {
	params  Params
	records []byte
	count   int32
	first   kafka.Timestamp
	newest  kafka.Timestamp
}

// NewBuilder returns a Builder without records.
func NewBuilder(p Params) *Builder { return &Builder{params: p} }

// Count returns the number of records added.
func (b *Builder) Count() int { return int(b.count) }

// Size returns the size that the batch would have without compression, in bytes.
func (b *Builder) Size() int { return HeaderSize + len(b.records) }

// Grow makes room for n more bytes of encoded records.
func (b *Builder) Grow(n int) { b.records = slices.Grow(b.records, n) }

// Add appends a record. A nil key or value is written as null. Add keeps no reference to its arguments.
func (b *Builder) Add(timestamp kafka.Timestamp, key, value []byte, headers ...RecordHeader) {
	if b.count == 0 {
		b.first, b.newest = timestamp, timestamp
	}
	b.newest = max(b.newest, timestamp)
	b.records = appendRecord(b.records, int64(timestamp-b.first), int64(b.count), key, value, headers)
	b.count++
}

// Build returns the batch in a new buffer, with base offset 0, leader epoch -1 and its CRC. It panics if
// no record was added. More records may be added afterwards, for another Build.
func (b *Builder) Build() []byte {
	if b.count == 0 {
		panic("BUG: a batch needs a record")
	}
	be := binary.BigEndian
	out := make([]byte, HeaderSize, HeaderSize+len(b.records))
	be.PutUint32(out[offLeaderEpoch:], 1<<32-1)
	out[offMagic] = 2
	attributes := uint16(b.params.Codec)
	if b.params.Transactional {
		attributes |= 0x10
	}
	if b.params.Control {
		attributes |= 0x20
	}
	be.PutUint16(out[offAttributes:], attributes)
	be.PutUint32(out[offLastDelta:], uint32(b.count-1))
	be.PutUint64(out[offBaseTime:], uint64(b.first))
	be.PutUint64(out[offMaxTime:], uint64(b.newest))
	p := Producer{kafka.NoProducer, -1, -1}
	if b.params.Producer != nil {
		p = *b.params.Producer
	}
	be.PutUint64(out[offProducerID:], uint64(p.ID))
	be.PutUint16(out[offProducerEpoc:], uint16(p.Epoch))
	be.PutUint32(out[offBaseSequence:], uint32(p.Sequence))
	be.PutUint32(out[offRecordCount:], uint32(b.count))
	out = compress(b.params.Codec, 0, out, b.records)
	seal(out)
	return out
}

// Build returns a batch of the given records, whose Offset fields are ignored. See Builder.
func Build(p Params, records []Record) []byte {
	b := NewBuilder(p)
	for i := range records {
		r := &records[i]
		b.Add(r.Timestamp, r.Key, r.Value, r.Headers...)
	}
	return b.Build()
}

// appendRecord appends one encoded record to dst.
func appendRecord(dst []byte, timestampDelta, offsetDelta int64, key, value []byte, headers []RecordHeader) []byte {
	size := 1 + varintSize(timestampDelta) + varintSize(offsetDelta) + blockSize(key) + blockSize(value) + varintSize(int64(len(headers)))
	for i := range headers {
		size += varintSize(int64(len(headers[i].Key))) + len(headers[i].Key) + blockSize(headers[i].Value)
	}
	dst = binary.AppendVarint(dst, int64(size))
	dst = append(dst, 0) // attributes
	dst = binary.AppendVarint(dst, timestampDelta)
	dst = binary.AppendVarint(dst, offsetDelta)
	dst = appendBlock(dst, key)
	dst = appendBlock(dst, value)
	dst = binary.AppendVarint(dst, int64(len(headers)))
	for i := range headers {
		dst = binary.AppendVarint(dst, int64(len(headers[i].Key)))
		dst = append(dst, headers[i].Key...)
		dst = appendBlock(dst, headers[i].Value)
	}
	return dst
}

func appendBlock(dst, b []byte) []byte {
	if b == nil {
		return binary.AppendVarint(dst, -1)
	}
	dst = binary.AppendVarint(dst, int64(len(b)))
	return append(dst, b...)
}

func blockSize(b []byte) int {
	if b == nil {
		return 1
	}
	return varintSize(int64(len(b))) + len(b)
}

// varintSize returns the size of v as a zigzag varint, in bytes.
func varintSize(v int64) int {
	u := uint64(v)<<1 ^ uint64(v>>63)
	n := 1
	for ; u >= 0x80; u >>= 7 {
		n++
	}
	return n
}
