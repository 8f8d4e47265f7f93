// Package datafiletest reads the files of package datafile for tests. It shares no code with that package, and knows
// only the encodings that it writes. The reader of parquet-go takes too long to compile for the quick suite;
// TestLibraryReadsTheSame compares the two.
package datafiletest

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"iter"
	"math/bits"
	"slices"
	"strconv"
	"strings"

	"github.com/klauspost/compress/zstd"
	"github.com/parquet-go/parquet-go/encoding/rle"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"
)

var (
	le         = binary.LittleEndian
	compact    = &thrift.CompactProtocol{}
	decoder, _ = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1)) // fails only for invalid options
)

// Row is a row of a data file.
type Row struct {
	Partition int32
	Offset    int64
	Timestamp int64  // in milliseconds; -1 if null
	Key       []byte // the record's key; nil if null
	KeyJSON   []byte // nil unless the key has a schema
	Value     []byte // the record's value; nil if null, or if it is only in the typed columns
	SchemaID  int32  // 0 if null
	Error     string
	// Leaves has the entries of all columns with their levels, by paths such as "items.list.element.price".
	Leaves map[string][]Value
}

// Value is an entry of a column.
type Value struct {
	Rep, Def int // repetition and definition levels
	Type     format.Type
	Data     []byte // numbers in little endian, a boolean as one byte; nil if null
}

func (v Value) IsNull() bool { return v.Data == nil }

func (v Value) Int32() int32 { return int32(v.Int64()) }

// Int64 returns an integer of either width, or 0 if the value is null.
func (v Value) Int64() int64 {
	switch {
	case v.IsNull():
		return 0
	case v.Type == format.Int32:
		return int64(int32(le.Uint32(v.Data)))
	}
	return int64(le.Uint64(v.Data))
}

func (v Value) String() string {
	switch {
	case v.IsNull():
		return "<null>"
	case v.Type == format.Int32 || v.Type == format.Int64:
		return strconv.FormatInt(v.Int64(), 10)
	}
	return string(v.Data)
}

// Read yields the rows of a file, or only an error.
func Read(data []byte) iter.Seq2[Row, error] {
	return func(yield func(Row, error) bool) {
		rows, err := readRows(data)
		if err != nil {
			yield(Row{}, err)
			return
		}
		for _, row := range rows {
			if !yield(row, nil) {
				return
			}
		}
	}
}

// require panics unless a file is as expected. readRows turns this, like any index out of range, into an error.
func require(ok bool, what string) {
	if !ok {
		panic("invalid " + what)
	}
}

// Footer returns the metadata of a file. It panics if they are invalid.
func Footer(data []byte) (meta format.FileMetaData) {
	end := len(data) - 8
	require(string(data[:4]) == "PAR1" && string(data[end+4:]) == "PAR1", "magic")
	require(thrift.Unmarshal(compact, data[end-int(le.Uint32(data[end:])):end], &meta) == nil, "footer")
	return meta
}

func readRows(data []byte) (rows []Row, err error) {
	defer func() {
		if problem := recover(); problem != nil {
			err = fmt.Errorf("corrupt Parquet file: %v", problem)
		}
	}()
	meta := Footer(data)
	columns, _ := columnsOf(meta.Schema, column{})
	for _, g := range meta.RowGroups {
		first := len(rows)
		for range g.NumRows {
			rows = append(rows, Row{Timestamp: -1, Leaves: make(map[string][]Value, len(columns))})
		}
		for i, c := range columns {
			chunk := g.Columns[i].MetaData
			path := strings.Join(chunk.PathInSchema, ".")
			entries := c.read(data[chunk.DataPageOffset:][:chunk.TotalCompressedSize])
			require(chunk.Codec == format.Zstd && int64(len(entries)) == chunk.NumValues, "column chunk")
			for n := first; n < len(rows); n++ {
				end := 1
				for end < len(entries) && entries[end].Rep > 0 {
					end++
				}
				rows[n].set(path, entries[:end:end])
				entries = entries[end:]
			}
			require(len(entries) == 0, "number of rows")
		}
	}
	return rows, nil
}

// column is a leaf of the schema, with its highest levels.
type column struct {
	format.SchemaElement
	maxRep, maxDef int
}

// columnsOf returns the leaves of the first element, which is a child of c, and the elements after them.
func columnsOf(elements []format.SchemaElement, c column) (columns []column, rest []format.SchemaElement) {
	c.SchemaElement, rest = elements[0], elements[1:]
	if c.RepetitionType.V != format.Required {
		c.maxDef++
	}
	if c.RepetitionType.V == format.Repeated {
		c.maxRep++
	}
	if c.NumChildren.V == 0 {
		return []column{c}, rest
	}
	for range c.NumChildren.V {
		var below []column
		below, rest = columnsOf(rest, c)
		columns = append(columns, below...)
	}
	return columns, rest
}

// read returns the entries of a chunk's pages.
func (c column) read(chunk []byte) (entries []Value) {
	for len(chunk) > 0 {
		var h format.PageHeader
		r := compact.NewReaderFromBytes(chunk)
		require(thrift.NewDecoder(r).Decode(&h) == nil && h.DataPageHeader.V.Encoding == format.Plain, "page header")
		packed := chunk[r.BytesRead():][:h.CompressedPageSize]
		chunk = chunk[r.BytesRead()+len(packed):]
		body, err := decoder.DecodeAll(packed, nil)
		require(err == nil && len(body) == int(h.UncompressedPageSize) && int32(crc32.ChecksumIEEE(packed)) == h.CRC, "page")
		count := int(h.DataPageHeader.V.NumValues)
		reps, body := levels(slices.Clip(body), c.maxRep, count)
		defs, body := levels(body, c.maxDef, count)
		booleans := 0
		for i := range count {
			v := Value{Rep: int(reps[i]), Def: int(defs[i]), Type: c.Type.V}
			switch {
			case v.Def < c.maxDef:
			case v.Type == format.Boolean:
				v.Data = []byte{body[booleans/8] >> (booleans % 8) & 1}
				booleans++
			default:
				v.Data, body = c.cut(body)
			}
			entries = append(entries, v)
		}
	}
	return entries
}

// cut splits off the first value in PLAIN encoding.
func (c column) cut(body []byte) (value, rest []byte) {
	size := int(c.TypeLength.V)
	switch c.Type.V {
	case format.Int32, format.Float:
		size = 4
	case format.Int64, format.Double:
		size = 8
	case format.ByteArray:
		size, body = int(le.Uint32(body)), body[4:]
	}
	return body[:size:size], body[size:]
}

// levels splits off a page's repetition or definition levels.
func levels(body []byte, highest, count int) (decoded, rest []byte) {
	if highest == 0 {
		return make([]byte, count), body
	}
	end := 4 + le.Uint32(body)
	decoded, err := (&rle.Encoding{BitWidth: bits.Len(uint(highest))}).DecodeLevels(nil, body[4:end])
	require(err == nil, "levels")
	return decoded, body[end:]
}

func (r *Row) set(path string, entries []Value) {
	r.Leaves[path] = entries
	v := entries[0]
	if v.IsNull() {
		return
	}
	switch path {
	case "kafka_partition":
		r.Partition = v.Int32()
	case "kafka_offset":
		r.Offset = v.Int64()
	case "kafka_timestamp":
		r.Timestamp = v.Int64() / 1000
	case "kafka_key", "kafka_key_bytes":
		r.KeyJSON, r.Key = r.Key, v.Data
	case "kafka_value", "kafka_value_bytes":
		r.Value = v.Data
	case "kafka_schema_id":
		r.SchemaID = v.Int32()
	case "kafka_error":
		r.Error = string(v.Data)
	}
}
