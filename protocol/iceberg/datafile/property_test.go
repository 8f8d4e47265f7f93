package datafile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/protocol/iceberg"
	"chronik/protocol/must"
	"chronik/protocol/schema"
)

func noPause(int) error { return nil }

func viaJSON[T any](t *testing.T, v T) (out T) {
	t.Helper()
	if err := json.Unmarshal(must.JSON(v), &out); err != nil {
		t.Fatal(err)
	}
	return out
}

// addRandom adds a row with a value of the shape, and takes some of the values back.
func (g generator) addRandom(t *testing.T, w *Writer, shape *schema.Shape) object {
	_, routes, lacking, err := match(w.values.table, shape)
	if lacking || err != nil {
		t.Fatalf("the table does not hold %s: %v", must.JSON(shape), err)
	}
	s, table := &w.values.shredder, iceberg.Type{Fields: w.values.table.Fields[baseFields:]}
	s.start(0)
	s.startPass(planShape(w.values.table, shape).passes[0].column)
	var row object
	if shape.Kind == schema.KindStruct {
		row, _ = g.visit(s, shape, table, routes, true).(object)
	} else {
		column := table.Fields[routes[0].at]
		row = object{column.ID: g.visit(s, shape, column.Type, routes[0].parts, true)}
	}
	var problem error
	if g.IntN(10) == 0 {
		row, problem = nil, errors.New("invalid")
	}
	if err := s.finish(problem); !errors.Is(err, problem) {
		t.Fatal(err)
	}
	w.addPosition(0, w.Rows(), 0)
	w.endRow()
	return row
}

// history is a table that has evolved, with a file for each version.
type history struct {
	schemas []iceberg.Schema
	files   []File
	rows    [][]object
}

func randomHistory(t *testing.T, seed uint64, rows int) (h history) {
	g := generator{rand.New(rand.NewPCG(seed, 1))}
	s, shape := BaseSchema(), g.record(3)
	var shapes []*schema.Shape
	var routes [][]route
	for range 4 {
		before := must.JSON(s)
		next, changed := Evolve(s, viaJSON(t, shape))
		if !bytes.Equal(before, must.JSON(s)) || changed == reflect.DeepEqual(s, next) {
			t.Fatalf("Evolve modified its argument, or wrongly returned %v", changed)
		}
		checkEvolved(t, s.Fields, next.Fields, s.LastID(), map[int]bool{})
		s = viaJSON(t, next)
		_, r, _, _ := match(s, shape)
		shapes, routes = append(shapes, shape), append(routes, r)
		for i, earlier := range shapes {
			if _, r, changed, err := match(s, earlier); changed || err != nil || !reflect.DeepEqual(r, routes[i]) {
				t.Fatalf("the fields of %s have moved: %v", must.JSON(earlier), err)
			}
		}
		w := NewWriter(s, nil, 1)
		var model []object
		for range 1 + g.IntN(rows) {
			model = append(model, g.addRandom(t, w, pick(g, shapes...)))
			switch g.IntN(20) {
			case 0:
				w.file.endGroup()
			case 1, 2, 3:
				c := pick(g, w.file.columns...)
				w.file.endChunk(c)
			}
		}
		h.schemas, h.files, h.rows = append(h.schemas, s), append(h.files, closeFile(t, w)), append(h.rows, model)
		shape = g.mutate(shape)
	}
	return h
}

func closeFile(t testing.TB, w *Writer) File {
	t.Helper()
	f, err := w.Close()
	if err != nil {
		t.Fatal(err)
	}
	return f
}

// checkEvolved checks Iceberg's rules for a change of schema, and that names and ids are unique.
func checkEvolved(t *testing.T, old, fields []iceberg.Field, lastID int, ids map[int]bool) {
	names := map[string]bool{}
	for i, f := range fields {
		if ids[f.ID] || names[strings.ToLower(f.Name)] || f.Name == "" || strings.ContainsAny(f.Name, ". ") {
			t.Fatalf("invalid or repeated field %+v", f)
		}
		ids[f.ID], names[strings.ToLower(f.Name)] = true, true
		if i >= len(old) {
			if f.ID <= lastID {
				t.Fatalf("reused id: %+v", f)
			}
			checkEvolved(t, nil, f.Type.Fields, lastID, ids)
			continue
		}
		o := old[i]
		change := string(o.Type.Kind + " " + f.Type.Kind)
		kind := o.Type.Kind == f.Type.Kind || change == "int long" || change == "float double"
		key := f.Type.Kind != iceberg.Map || reflect.DeepEqual(o.Type.Fields[0], f.Type.Fields[0])
		same := o.ID == f.ID && o.Name == f.Name && strings.HasPrefix(f.Doc, o.Doc) && o.Type.Scale == f.Type.Scale
		if !kind || !key || !same || o.Type.Precision > f.Type.Precision {
			t.Fatalf("%+v became %+v", o, f)
		}
		checkEvolved(t, o.Type.Fields, f.Type.Fields, lastID, ids)
	}
	if len(fields) < len(old) {
		t.Fatal("a field was dropped")
	}
}

func TestRandomTables(t *testing.T) {
	suite.Require(t, suite.Integration)
	for seed := range uint64(40) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			h := randomHistory(t, seed, 25)
			var inputs [][]byte
			var all []object
			for i, f := range h.files {
				checkFile(t, h.schemas[i], f, h.rows[i])
				inputs, all = append(inputs, f.Data), append(all, h.rows[i]...)
			}
			half, err := Merge(h.schemas[1], inputs[:2], noPause)
			if err != nil {
				t.Fatal(err)
			}
			merged, err := Merge(h.schemas[3], [][]byte{half.Data, inputs[2], inputs[3]}, noPause)
			if err != nil {
				t.Fatal(err)
			}
			checkFile(t, h.schemas[3], merged, all)
			if !reflect.DeepEqual(h.files, randomHistory(t, seed, 25).files) {
				t.Fatal("the same rows gave other bytes")
			}
		})
	}
}
