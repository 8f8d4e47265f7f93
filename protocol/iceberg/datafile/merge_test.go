package datafile

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"

	"chronik/actors/actortest/suite"
	"chronik/protocol/batch"
	"chronik/protocol/iceberg"
	"chronik/protocol/iceberg/datafile/datafiletest"
	"chronik/protocol/kafka"
	"chronik/protocol/schema"
)

func footerChecksumAt(file []byte) int { return len(file) - 12 - int(le.Uint32(file[len(file)-8:])) }

func TestMergeRefusesCorruptInput(t *testing.T) {
	suite.Require(t, suite.Integration)
	r := registry{parse(t, schema.Avro, `{"type":"array","items":"boolean"}`)}
	record := batch.Record{Key: []byte("k"), Value: r.frame(t, 1, `[true,false]`)}
	f, _ := r.write(t, record, record)
	s := r.evolve(t, []batch.Record{record})
	at := footerChecksumAt(f.Data)
	intact, err := Merge(s, [][]byte{f.Data}, noPause)
	if err != nil || !bytes.Equal(intact.Data, f.Data) {
		t.Fatalf("merging one file changed it: %v", err)
	}
	for i := range f.Data {
		flipped := bytes.Clone(f.Data)
		flipped[i] ^= 1 << (i % 8)
		for _, input := range [][]byte{flipped, f.Data[:i], f.Data[i+1:]} {
			if _, err := Merge(s, [][]byte{f.Data, input}, noPause); !errors.Is(err, ErrCorrupt) {
				t.Fatalf("byte %d: %v", i, err)
			}
		}
		// Without the file's checksum, the other checks still protect the rows.
		le.PutUint32(flipped[at:], checksum(flipped, at))
		if merged, err := Merge(s, [][]byte{flipped}, noPause); err == nil && !bytes.Equal(merged.Data, f.Data) {
			t.Fatalf("byte %d changed the result", i)
		}
	}
}

func TestMergeCountsRows(t *testing.T) {
	f, _ := registry{}.write(t, batch.Record{}, batch.Record{})
	at := footerChecksumAt(f.Data)
	for name, change := range map[string]func(*format.FileMetaData){
		"":               func(*format.FileMetaData) {},
		"no row group":   func(m *format.FileMetaData) { m.RowGroups = m.RowGroups[:0] },
		"no page":        func(m *format.FileMetaData) { m.RowGroups[0].Columns[colValue].MetaData.TotalCompressedSize = 0 },
		"too few rows":   func(m *format.FileMetaData) { m.NumRows, m.RowGroups[0].NumRows = 1, 1 },
		"outside file":   func(m *format.FileMetaData) { m.RowGroups[0].Columns[colValue].MetaData.DataPageOffset = 1 << 40 },
		"too few chunks": func(m *format.FileMetaData) { m.RowGroups[0].Columns = m.RowGroups[0].Columns[:1] },
	} {
		var meta format.FileMetaData
		if err := thrift.Unmarshal(compact, f.Data[at+4:len(f.Data)-8], &meta); err != nil {
			t.Fatal(err)
		}
		change(&meta)
		footer := marshal(&meta)
		input := slices.Concat(f.Data[:at+4], footer, le.AppendUint32(nil, uint32(len(footer))), []byte(magic))
		le.PutUint32(input[at:], checksum(input, at))
		if _, err := Merge(BaseSchema(), [][]byte{input}, noPause); errors.Is(err, ErrCorrupt) != (name != "") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestMergeRefusesOtherSchemas(t *testing.T) {
	table := func(kind schema.Kind) iceberg.Schema {
		s, _ := Evolve(BaseSchema(), &schema.Shape{Kind: kind})
		return s
	}
	w := NewWriter(table(schema.KindLong), nil, 1)
	_ = w.AddUnreadable(0, &batch.Record{}, "x")
	input := [][]byte{closeFile(t, w).Data}
	for _, s := range []iceberg.Schema{BaseSchema(), table(schema.KindInt), table(schema.KindDouble), table(schema.KindTimestamp)} {
		if _, err := Merge(s, input, noPause); !errors.Is(err, ErrCorrupt) {
			t.Errorf("%s: %v", columnsOf(s.Fields[baseFields:]), err)
		}
	}
}

func TestMergeLargeFiles(t *testing.T) {
	suite.Require(t, suite.Integration)
	const files, rows = 3, 500
	value := []byte(strings.Repeat("compressible", 8<<10))
	var inputs [][]byte
	for i := range files {
		w := NewWriter(BaseSchema(), nil, 1<<20)
		_ = w.AddUnreadable(0, &batch.Record{Offset: kafka.Offset(i * rows)}, "x")
		for n := 1; n < rows; n++ {
			if err := w.Add(0, &batch.Record{Offset: kafka.Offset(i*rows + n), Value: value}); err != nil {
				t.Fatal(err)
			}
		}
		inputs = append(inputs, closeFile(t, w).Data)
	}
	var pieces []int
	f, err := Merge(BaseSchema(), inputs, func(n int) error {
		pieces = append(pieces, n)
		return nil
	})
	if err != nil || f.BadRows != files || f.Stats.Rows != files*rows {
		t.Fatal(err, f.BadRows, f.Stats.Rows)
	}
	if len(pieces) < files*rows/5 || slices.Max(pieces) > 2*pauseEvery {
		t.Errorf("%d pauses, after up to %d bytes", len(pieces), slices.Max(pieces))
	}
	if groups, _, err := openInput(newLayout(BaseSchema()), 0, f.Data); len(groups) != 2 {
		t.Errorf("%d row groups: %v", len(groups), err)
	}
	next := int64(0)
	for r, err := range datafiletest.Read(f.Data) {
		if err != nil || r.Offset != next || (r.Error == "" && !bytes.Equal(r.Value, value)) {
			t.Fatalf("row %d has offset %d: %v", next, r.Offset, err)
		}
		next++
	}
	if next != files*rows {
		t.Errorf("read %d rows", next)
	}
	stop := errors.New("stop")
	if _, err := Merge(BaseSchema(), inputs, func(int) error { return stop }); !errors.Is(err, stop) || errors.Is(err, ErrCorrupt) {
		t.Error(err)
	}
}
