//go:build e2e

package datafile

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/format"

	"chronik/actors/actortest/suite"
	"chronik/protocol/batch"
)

// TestLibraryReadsTheSame checks the files, and package datafiletest, against the reader of parquet-go.
func TestLibraryReadsTheSame(t *testing.T) {
	suite.Require(t, suite.Integration)
	raw, _ := registry{}.write(t, batch.Record{Timestamp: -1}, batch.Record{Timestamp: 5, Key: []byte{},
		Value: bytes.Repeat([]byte("v"), 2*pageSize), Headers: []batch.RecordHeader{{Key: "a"}, {Key: "b", Value: []byte("c")}}},
		batch.Record{Key: []byte("k"), Value: []byte("\x00\x00\x00\x00\x09")})
	filtered, err := Filter(BaseSchema(), twoGroups(t, 4).Data, func(r *Row) bool { return r.Offset != 1 }, noPause)
	if err != nil {
		t.Fatal(err)
	}
	files := []File{raw, filtered}
	for seed := range uint64(40) {
		h := randomHistory(t, seed, 25)
		merged, err := Merge(h.schemas[3], [][]byte{h.files[0].Data, h.files[1].Data, h.files[2].Data, h.files[3].Data}, noPause)
		if err != nil {
			t.Fatal(err)
		}
		files = append(append(files, h.files...), merged)
	}
	for i, f := range files {
		t.Run(fmt.Sprint(i), func(t *testing.T) { compareReaders(t, f) })
	}
}

func compareReaders(t *testing.T, f File) {
	file, err := parquet.OpenFile(bytes.NewReader(f.Data), f.Stats.Size)
	if err != nil {
		t.Fatal(err)
	}
	rows, columns := readAll(t, f.Data), file.Schema().Columns()
	if file.NumRows() != int64(len(rows)) {
		t.Fatalf("read %d rows, and the library %d", len(rows), file.NumRows())
	}
	reader, buffer := parquet.NewReader(file), make([]parquet.Row, 1)
	for i, row := range rows {
		if n, err := reader.ReadRows(buffer); n != 1 || len(row.Leaves) != len(columns) {
			t.Fatalf("row %d has %d of %d columns: %v", i, len(row.Leaves), len(columns), err)
		}
		buffer[0].Range(func(column int, entries []parquet.Value) bool {
			path := strings.Join(columns[column], ".")
			var got, want []entry
			for _, v := range row.Leaves[path] {
				got = append(got, entry{v.Rep, v.Def, modelOf(v)})
			}
			for _, v := range entries {
				want = append(want, entry{v.RepetitionLevel(), v.DefinitionLevel(), libraryModel(v)})
			}
			if fmt.Sprint(got) != fmt.Sprint(want) {
				t.Fatalf("row %d, %s: read %v, and the library %v", i, path, got, want)
			}
			return true
		})
	}
}

func libraryModel(v parquet.Value) any {
	if v.IsNull() {
		return nil
	}
	return plainModel(format.Type(v.Kind()), v.AppendBytes([]byte{}))
}
