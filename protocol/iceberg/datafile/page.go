package datafile

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"math/bits"
	"slices"
	"sync"

	"github.com/klauspost/compress/zstd"
	"github.com/parquet-go/parquet-go/encoding/rle"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"
)

// pageSize is the size before compression at which a page ends. Pages hold whole rows.
const pageSize = 128 << 10

var (
	compact     = &thrift.CompactProtocol{}
	errPageSize = errors.New("page contents do not match the page header")
)

// page is a run of a column's entries.
type page struct {
	reps, defs []byte // one level for each entry; reps only within lists and maps
	values     []byte // of the entries that are not null, in PLAIN encoding, but with a byte for each boolean
}

func (p *page) size() int { return len(p.reps) + len(p.defs) + len(p.values) }

func (p *page) reset() { *p = page{p.reps[:0], p.defs[:0], p.values[:0]} }

// codec encodes and decodes data pages of version 1, which every reader supports.
type codec struct {
	encoder              *zstd.Encoder
	decoder              *zstd.Decoder
	levels, body, packed []byte
}

// codecs pools codecs, so that each small file does not allocate zstd's tables anew.
var codecs = sync.Pool{New: func() any {
	e, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithEncoderLevel(zstd.SpeedFastest),
		zstd.WithAllLitEntropyCompression(true), zstd.WithWindowSize(2*pageSize), zstd.WithLowerEncoderMem(true),
		zstd.WithEncoderCRC(false))
	check(err)
	d, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecodeAllCapLimit(true))
	check(err)
	return &codec{encoder: e, decoder: d}
}}

func getCodec() *codec { return codecs.Get().(*codec) }

func (z *codec) release() {
	if cap(z.levels)+cap(z.body)+cap(z.packed) > 8*pageSize {
		z.levels = nil
		z.body = nil
		z.packed = nil
	}
	codecs.Put(z)
}

func check(err error) {
	if err != nil {
		panic("BUG: encoding Parquet: " + err.Error())
	}
}

func marshal[T any](v *T) []byte {
	data, err := thrift.Marshal(compact, v)
	check(err)
	return data
}

// encode returns the column's open page with its header, and the size of both before compression.
func (z *codec) encode(c *column, nulls int64) (data []byte, size int) {
	z.body = z.body[:0]
	z.appendLevels(c.reps, c.maxRep)
	z.appendLevels(c.defs, c.maxDef)
	if c.typ == format.Boolean {
		for eight := range slices.Chunk(c.values, 8) {
			var b byte
			for i, v := range eight {
				b |= v << i
			}
			z.body = append(z.body, b)
		}
	} else {
		z.body = append(z.body, c.values...)
	}
	z.packed = z.encoder.EncodeAll(z.body, z.packed[:0])
	header := marshal(&format.PageHeader{
		Type: format.DataPage, UncompressedPageSize: int32(len(z.body)), CompressedPageSize: int32(len(z.packed)),
		CRC: int32(crc32.ChecksumIEEE(z.packed)),
		DataPageHeader: thrift.New(format.DataPageHeader{
			NumValues: int32(len(c.defs)), Encoding: format.Plain,
			DefinitionLevelEncoding: format.RLE, RepetitionLevelEncoding: format.RLE,
			Statistics: format.Statistics{NullCount: nulls}, // the library writes this count even if it is not set
		}),
	})
	return slices.Concat(header, z.packed), len(header) + len(z.body)
}

func (z *codec) appendLevels(levels []byte, highest uint8) {
	if highest == 0 {
		return
	}
	var err error
	z.levels, err = (&rle.Encoding{BitWidth: bits.Len8(highest)}).EncodeLevels(z.levels, levels)
	check(err)
	z.body = append(le.AppendUint32(z.body, uint32(len(z.levels))), z.levels...)
}

// decode reads the first page of a chunk into p, and returns the rest of the chunk. c supplies the maximum levels, and
// stored the type of the values. p's values are valid until z is used again.
func (z *codec) decode(p *page, chunk []byte, c *column, stored physical) (rest []byte, err error) {
	var h format.PageHeader
	r := compact.NewReaderFromBytes(chunk)
	if err := thrift.NewDecoder(r).Decode(&h); err != nil {
		return nil, fmt.Errorf("page header: %w", err)
	}
	chunk = chunk[r.BytesRead():]
	entries := int(h.DataPageHeader.V.NumValues)
	packed := int(h.CompressedPageSize)
	size := int(h.UncompressedPageSize)
	if entries <= 0 || size < 0 || packed < 0 || packed > len(chunk) {
		return nil, errPageSize
	}
	if int32(crc32.ChecksumIEEE(chunk[:packed])) != h.CRC {
		return nil, errors.New("page checksum mismatch")
	}
	if z.body, err = z.decoder.DecodeAll(chunk[:packed], slices.Grow(z.body[:0], size)); err != nil {
		return nil, err
	}
	body := z.body
	if p.reps, body, err = cutLevels(p.reps, body, c.maxRep, entries); err != nil {
		return nil, err
	}
	if p.defs, body, err = cutLevels(p.defs, body, c.maxDef, entries); err != nil {
		return nil, err
	}
	count := bytes.Count(p.defs, []byte{c.maxDef})
	if !stored.spans(body, count) {
		return nil, errPageSize
	}
	p.values = body
	if stored.typ == format.Boolean {
		z.levels = z.levels[:0]
		for i := range count {
			z.levels = append(z.levels, body[i/8]>>(i%8)&1)
		}
		p.values = z.levels
	}
	return chunk[packed:], nil
}

func cutLevels(dst, body []byte, highest uint8, entries int) (levels, rest []byte, err error) {
	if highest == 0 {
		return dst[:0], body, nil
	}
	if len(body) < 4 || int(le.Uint32(body)) > len(body)-4 {
		return nil, nil, errPageSize
	}
	encoded, rest := physical{}.cut(body)
	levels, err = (&rle.Encoding{BitWidth: bits.Len8(highest)}).DecodeLevels(dst, encoded)
	if err != nil || len(levels) != entries {
		return nil, nil, errPageSize
	}
	return levels, rest, nil
}

// spans reports whether data is exactly count values in PLAIN encoding.
func (p physical) spans(data []byte, count int) bool {
	if p.typ == format.Boolean {
		return len(data) == (count+7)/8
	}
	if p.width > 0 {
		return len(data) == count*p.width
	}
	for ; len(data) >= 4 && int(le.Uint32(data)) <= len(data)-4; count-- {
		_, data = p.cut(data)
	}
	return count == 0 && len(data) == 0
}
