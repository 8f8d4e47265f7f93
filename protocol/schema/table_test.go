package schema_test

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/protocol/batch"
	"chronik/protocol/iceberg/datafile"
	"chronik/protocol/iceberg/datafile/datafiletest"
	"chronik/protocol/schema"
)

// TestAnySchemasShareATable: whatever the columns are, a valid record asks for more at most once, and never fails as a whole.
func TestAnySchemasShareATable(t *testing.T) {
	for seed := range suite.Size(t, 36, 3000) {
		var known []datafile.Known
		var records []batch.Record
		for i, step := range []int{0, 0, 6, 12, 1} {
			s, payloads := schema.RandomVersion(t, seed+step, i == 1)
			known = append(known, datafile.Known{ID: int32(i + 1), Schema: s})
			for _, p := range payloads {
				records = append(records, batch.Record{Value: append(schema.AppendPrefix(nil, s.Type(), int32(i+1), nil), p...)})
			}
		}
		lookUp := func(ref datafile.Ref) (datafile.Known, bool) { return known[ref.ID-1], true }
		table := datafile.BaseSchema()
		if s := known[0].Schema; s != nil && seed%5 == 0 {
			shape, _ := s.Shape(nil, nil)
			table, _ = datafile.Evolve(table, shape)
		}
		table = datafile.Upgrade(table)
		w := datafile.NewWriter(table, lookUp, 1<<20)
		for int(w.Rows()) < len(records) {
			lacking, ok := errors.AsType[*datafile.ColumnsError](w.Add(0, &records[w.Rows()]))
			if !ok {
				continue
			}
			table, _ = datafile.Grow(table, lacking.Outline)
			if _, again := datafile.Grow(table, lacking.Outline); again || table.ID > len(records)+2 {
				t.Fatalf("seed %d: the columns keep changing: %+v", seed, table)
			}
			w = datafile.NewWriter(table, lookUp, 1<<20)
		}
		f, _ := w.Close()
		for row, err := range datafiletest.Read(f.Data) {
			fieldFailed := strings.HasPrefix(row.Error, "column ") && w.Reasons()[row.Error] > 0 && bytes.Equal(row.Value, records[0].Value)
			if err != nil || (row.Error != "" && !fieldFailed) {
				t.Fatalf("seed %d: %q: %s, %v", seed, records[0].Value, row.Error, err)
			}
			records = records[1:]
		}
		if len(records) > 0 {
			t.Fatalf("seed %d: %d records have no row", seed, len(records))
		}
	}
}
