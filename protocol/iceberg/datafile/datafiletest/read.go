// Package datafiletest reads the files of package datafile for tests. It shares no code with that package.
package datafiletest

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"iter"
	"strings"

	"github.com/parquet-go/parquet-go"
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
	Leaves map[string][]parquet.Value
}

// Read yields the rows of a file, and stops after an error.
func Read(data []byte) iter.Seq2[Row, error] {
	return func(yield func(Row, error) bool) {
		f, err := parquet.OpenFile(bytes.NewReader(data), int64(len(data)))
		if err != nil {
			yield(Row{}, err)
			return
		}
		var paths []string
		for _, path := range f.Schema().Columns() {
			paths = append(paths, strings.Join(path, "."))
		}
		for _, g := range f.RowGroups() {
			if !readGroup(g, paths, yield) {
				return
			}
		}
	}
}

func readGroup(g parquet.RowGroup, paths []string, yield func(Row, error) bool) bool {
	rows := g.Rows()
	defer func() { _ = rows.Close() }()
	buffer := make([]parquet.Row, 1)
	for i := range g.NumRows() {
		n, err := rows.ReadRows(buffer)
		if n == 0 || (err != nil && !errors.Is(err, io.EOF)) {
			yield(Row{}, fmt.Errorf("row %d of %d: %w", i, g.NumRows(), err))
			return false
		}
		if !yield(newRow(buffer[0].Clone(), paths), nil) {
			return false
		}
	}
	return true
}

func newRow(values parquet.Row, paths []string) Row {
	r := Row{Timestamp: -1, Leaves: make(map[string][]parquet.Value, len(paths))}
	values.Range(func(column int, entries []parquet.Value) bool {
		r.Leaves[paths[column]] = entries
		v := entries[0]
		if v.IsNull() {
			return true
		}
		switch paths[column] {
		case "kafka_partition":
			r.Partition = v.Int32()
		case "kafka_offset":
			r.Offset = v.Int64()
		case "kafka_timestamp":
			r.Timestamp = v.Int64() / 1000
		case "kafka_key", "kafka_key_bytes":
			r.KeyJSON, r.Key = r.Key, append([]byte{}, v.ByteArray()...)
		case "kafka_value", "kafka_value_bytes":
			r.Value = append([]byte{}, v.ByteArray()...)
		case "kafka_schema_id":
			r.SchemaID = v.Int32()
		case "kafka_error":
			r.Error = string(v.ByteArray())
		}
		return true
	})
	return r
}
