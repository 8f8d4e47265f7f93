package datafile

import (
	"hash/crc32"
	"reflect"
	"slices"

	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"

	"chronik/protocol/iceberg"
)

const (
	magic = "PAR1"

	// A row group ends at the first of these limits, since readers hold one in memory.
	maxGroupSize         = 16 << 20
	maxGroupUncompressed = 128 << 20
	maxGroupRows         = 1 << 20
)

// File is a finished Parquet file.
type File struct {
	Data    []byte
	Stats   iceberg.DataFile // without Name
	BadRows int64            // the rows with a kafka_error
}

// extent measures a row group.
type extent struct{ rows, size, uncompressed int64 }

func (e extent) full() bool {
	return e.size >= maxGroupSize || e.uncompressed >= maxGroupUncompressed || e.rows >= maxGroupRows
}

// builder assembles the columns' pages into row groups and a file.
type builder struct {
	*layout
	group      extent   // the open row group, without the bytes of open pages
	rows       int64    // of the finished row groups
	pieces     [][]byte // the file so far
	size       int64    // of pieces
	groups     []encodedGroup
	groupsSize int64
}

func newBuilder(s iceberg.Schema) *builder {
	return &builder{layout: newLayout(s), pieces: [][]byte{[]byte(magic)}, size: int64(len(magic))}
}

// endPage compresses the column's open page.
func (b *builder) endPage(c *column) {
	if len(c.defs) == 0 {
		return
	}
	nulls := c.chunk.addPage(c)
	z := getCodec()
	data, uncompressed := z.encode(c, nulls)
	z.release()
	c.pages = append(c.pages, data)
	c.chunk.size += int64(len(data))
	c.chunk.uncompressed += int64(uncompressed)
	b.group.size += int64(len(data))
	b.group.uncompressed += int64(uncompressed)
	c.reset()
}

// endChunk compresses the column's open page and frees its buffers.
func (b *builder) endChunk(c *column) {
	b.endPage(c)
	c.page = page{}
	c.rowLevels, c.rowValues = 0, 0
}

func (b *builder) endGroup() {
	if b.group.rows == 0 {
		return
	}
	g := format.RowGroup{NumRows: b.group.rows, FileOffset: b.size, Ordinal: int16(len(b.groups)),
		Columns: make([]format.ColumnChunk, len(b.columns))}
	encodings := []format.Encoding{format.Plain, format.RLE}
	var pages [][]byte
	for i, c := range b.columns {
		b.endChunk(c)
		g.Columns[i].MetaData = format.ColumnMetaData{
			Type: c.typ, Encoding: encodings, PathInSchema: c.path, Codec: format.Zstd, NumValues: c.chunk.entries,
			TotalUncompressedSize: c.chunk.uncompressed, TotalCompressedSize: c.chunk.size, DataPageOffset: b.size,
			Statistics: c.chunkStats(),
		}
		pages = append(pages, c.pages...)
		b.size += c.chunk.size
		c.file.add(c.physical, c.chunk)
		c.pages, c.chunk = nil, summary{}
	}
	b.pieces = append(b.pieces, slices.Concat(pages...))
	g.TotalByteSize, g.TotalCompressedSize = b.group.uncompressed, b.group.size
	encoded := slices.Clone(marshal(&g))
	b.groups = append(b.groups, encodedGroup{encoded})
	b.groupsSize += int64(len(encoded))
	b.rows += b.group.rows
	b.group = extent{}
}

// finish returns the file. Parquet has checksums only for the contents of pages, so the four bytes before the footer,
// which no other reader looks at, are a checksum of all other bytes.
func (b *builder) finish() File {
	b.endGroup()
	f := File{Stats: iceberg.DataFile{Rows: b.rows}, BadRows: b.rows - b.columns[colError].file.nulls}
	meta := footer{Version: 1, Schema: b.elements, NumRows: b.rows, RowGroups: b.groups, CreatedBy: "chronik version 1"}
	for i, c := range b.columns {
		meta.ColumnOrders = append(meta.ColumnOrders, format.ColumnOrder{Value: &format.TypeDefinedOrder{}})
		f.Stats.Columns = append(f.Stats.Columns, c.fileStats(i < boundedColumns))
	}
	encoded := marshal(&meta)
	b.groups, meta.RowGroups = nil, nil
	f.Data = slices.Concat(append(b.pieces, make([]byte, 4), encoded, le.AppendUint32(nil, uint32(len(encoded))), []byte(magic))...)
	b.pieces = nil
	le.PutUint32(f.Data[b.size:], checksum(f.Data, int(b.size)))
	f.Stats.Size = int64(len(f.Data))
	return f
}

// checksum returns the CRC-32 of a file, skipping the four bytes at position at, where the checksum is stored.
func checksum(file []byte, at int) uint32 {
	return crc32.Update(crc32.ChecksumIEEE(file[:at]), crc32.IEEETable, file[at+4:])
}

// footer is format.FileMetaData with row groups that are already encoded, which takes a tenth of the memory.
type footer struct {
	Version      int32                  `thrift:"1,required"`
	Schema       []format.SchemaElement `thrift:"2,required"`
	NumRows      int64                  `thrift:"3,required"`
	RowGroups    []encodedGroup         `thrift:"4,required"`
	CreatedBy    string                 `thrift:"6,optional"`
	ColumnOrders []format.ColumnOrder   `thrift:"7,optional"`
}

// encodedGroup is a thrift.Value that can only be written.
type encodedGroup struct{ data []byte }

func (encodedGroup) Type() thrift.Type                                   { return thrift.STRUCT }
func (encodedGroup) NullFunc() thrift.NullFunc                           { return nil }
func (encodedGroup) DecodeFunc(thrift.DecodeFuncCache) thrift.DecodeFunc { return nil }

func (encodedGroup) EncodeFunc(thrift.EncodeFuncCache) thrift.EncodeFunc {
	return func(w thrift.Writer, v reflect.Value, _ thrift.Flags) error {
		_, err := w.Writer().Write(v.Field(0).Bytes())
		return err
	}
}
