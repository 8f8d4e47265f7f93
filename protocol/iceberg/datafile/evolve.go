package datafile

import (
	"errors"
	"fmt"
	"slices"

	"chronik/protocol/iceberg"
	"chronik/protocol/schema"
)

const (
	maxColumns   = 1000 // leaves, with the base columns
	maxDepth     = 32   // as in package schema; it keeps Parquet's levels within a byte
	maxPrecision = 38
)

var (
	errTooWide   = fmt.Errorf("the table would have more than %d columns", maxColumns)
	errTooDeep   = fmt.Errorf("the schema is nested more than %d levels deep", maxDepth)
	errMalformed = errors.New("the schema has a type that no column can hold")
)

// kinds maps each kind of shape to the Iceberg kind of a new column.
var kinds = map[schema.Kind]iceberg.Kind{
	schema.KindBoolean: iceberg.Boolean, schema.KindInt: iceberg.Int, schema.KindLong: iceberg.Long,
	schema.KindFloat: iceberg.Float, schema.KindDouble: iceberg.Double, schema.KindDecimal: iceberg.Decimal,
	schema.KindDate: iceberg.Date, schema.KindTimestamp: iceberg.TimestampTZ, schema.KindLocalTimestamp: iceberg.Timestamp,
	schema.KindString: iceberg.String, schema.KindJSON: iceberg.String, schema.KindBinary: iceberg.Binary,
	schema.KindStruct: iceberg.Struct, schema.KindList: iceberg.List, schema.KindMap: iceberg.Map,
}

// Evolve is Grow for tables that are not upgraded. It adds and widens columns so that s can hold a shape, and increments
// the schema's id. It returns s and false if s already holds the shape, or if no table could; in the latter case a
// Writer stores such values as bad rows.
func Evolve(s iceberg.Schema, shape *schema.Shape) (iceberg.Schema, bool) {
	fields, _, changed, err := match(s, shape)
	if err != nil || !changed {
		return s, false
	}
	return iceberg.Schema{ID: s.ID + 1, Fields: fields}, true
}

// route identifies the column that receives a part of a value.
type route struct {
	at    int     // the position among the fields of the enclosing type
	parts []route // for a struct's fields, a list's element, or a map's key and value
}

// match returns the fields that s needs for a shape, and the routes into those after the base columns.
func match(s iceberg.Schema, shape *schema.Shape) (fields []iceberg.Field, routes []route, changed bool, err error) {
	leaves := 0
	if err := checkShape(shape, 0, &leaves); err != nil {
		return nil, nil, false, err
	}
	if len(s.Fields) < baseFields {
		return nil, nil, false, errors.New("the table lacks the kafka_ columns")
	}
	wanted := shape.Fields
	if shape.Kind != schema.KindStruct {
		wanted = []schema.Field{{Name: "value", Shape: shape}}
	}
	m := matcher{lastID: s.LastID()}
	fields, routes = m.fields(s.Fields[baseFields:], wanted, topLevelNames(s))
	fields = slices.Concat(s.Fields[:baseFields], fields)
	if countLeaves(fields) > maxColumns {
		return nil, nil, false, errTooWide
	}
	return fields, routes, m.changed, nil
}

func countLeaves(fields []iceberg.Field) (n int) {
	for _, f := range fields {
		n += max(1, countLeaves(f.Type.Fields))
	}
	return n
}

func checkShape(s *schema.Shape, depth int, leaves *int) error {
	if s == nil || kinds[s.Kind] == "" {
		return errMalformed
	}
	if depth > maxDepth {
		return errTooDeep
	}
	switch s.Kind {
	case schema.KindStruct:
		if len(s.Fields) == 0 {
			return errMalformed
		}
		for _, f := range s.Fields {
			if err := checkShape(f.Shape, depth+1, leaves); err != nil {
				return err
			}
		}
		return nil
	case schema.KindMap:
		if err := checkShape(s.Key, depth+1, leaves); err != nil {
			return err
		}
		if k := s.Key.Kind; k == schema.KindStruct || k == schema.KindList || k == schema.KindMap {
			return errMalformed
		}
		return checkShape(s.Element, depth+1, leaves)
	case schema.KindList:
		return checkShape(s.Element, depth+1, leaves)
	case schema.KindDecimal:
		if s.Precision < 1 || s.Precision > maxPrecision || s.Scale < 0 || s.Scale > s.Precision {
			return errMalformed
		}
	}
	*leaves++
	if *leaves > maxColumns {
		return errTooWide
	}
	return nil
}

// typeOf returns the type of a new column, without its fields.
func typeOf(s *schema.Shape) iceberg.Type {
	if s.Kind == schema.KindDecimal {
		return iceberg.Type{Kind: iceberg.Decimal, Precision: s.Precision, Scale: s.Scale}
	}
	return iceberg.Type{Kind: kinds[s.Kind]}
}

// holds reports whether wide is the same type as narrow, or an Iceberg type promotion of it. Nested fields are ignored.
func holds(wide, narrow iceberg.Type) bool {
	switch wide.Kind {
	case narrow.Kind:
		return wide.Scale == narrow.Scale && wide.Precision >= narrow.Precision
	case iceberg.Long:
		return narrow.Kind == iceberg.Int
	case iceberg.Double:
		return narrow.Kind == iceberg.Float
	}
	return false
}

// compatible reports whether the column holds the shape, or can evolve to. No evolution changes the answer.
func compatible(f iceberg.Field, s *schema.Shape) bool {
	return notesOf(f).json == isJSON(s) && related(f.Type, s)
}

func related(t iceberg.Type, s *schema.Shape) bool {
	if !holds(t, typeOf(s)) && !holds(typeOf(s), t) {
		return false
	}
	switch s.Kind {
	case schema.KindList:
		return related(t.Fields[0].Type, s.Element)
	case schema.KindMap:
		// Iceberg does not widen keys.
		return holds(t.Fields[0].Type, typeOf(s.Key)) && related(t.Fields[1].Type, s.Element)
	}
	return true
}

// matcher adds and widens columns for a shape, without modifying the original schema.
type matcher struct {
	lastID  int
	changed bool
}

// fields gives each wanted field the first free, compatible column of its name or an alias, or else a new one.
// New columns come last, so they never displace an earlier choice.
func (m *matcher) fields(columns []iceberg.Field, wanted []schema.Field, names nameSet) ([]iceberg.Field, []route) {
	columns = slices.Clone(columns)
	bySource := map[string][]int{}
	for i, f := range columns {
		names.add(f.Name)
		name := notesOf(f).source
		bySource[name] = append(bySource[name], i)
	}
	declared := map[string]bool{}
	for _, w := range wanted {
		declared[source(w.Name)] = true
	}
	taken := make([]bool, len(columns))
	routes := make([]route, len(wanted))
	for i, w := range wanted {
		name := source(w.Name)
		sources := []string{name}
		for _, alias := range w.Aliases {
			alias = source(alias)
			if !declared[alias] {
				sources = append(sources, alias)
			}
		}
		at := len(columns)
		for _, s := range sources {
			for _, c := range bySource[s] {
				if c < at && !taken[c] && compatible(columns[c], w.Shape) {
					at = c
				}
			}
		}
		if at == len(columns) {
			columns = append(columns, m.newField(names.choose(name), w.Shape))
			columns[at].Doc = notes{json: isJSON(w.Shape), source: name}.doc(columns[at].Name)
		} else {
			taken[at] = true
		}
		routes[i] = route{at, m.fit(&columns[at].Type, w.Shape)}
	}
	return columns, routes
}

// newField returns a column whose structs are still empty.
func (m *matcher) newField(name string, s *schema.Shape) iceberg.Field {
	m.lastID++
	m.changed = true
	f := iceberg.Field{ID: m.lastID, Name: name, Type: typeOf(s)}
	switch s.Kind {
	case schema.KindList:
		f.Type.Fields = []iceberg.Field{m.newField("element", s.Element)}
	case schema.KindMap:
		f.Type.Fields = []iceberg.Field{m.newField("key", s.Key), m.newField("value", s.Element)}
	}
	return f
}

// fit makes a compatible type hold the shape, and returns the routes of the shape's parts.
func (m *matcher) fit(t *iceberg.Type, s *schema.Shape) (parts []route) {
	switch s.Kind {
	case schema.KindStruct:
		t.Fields, parts = m.fields(t.Fields, s.Fields, nameSet{})
	case schema.KindList:
		t.Fields = slices.Clone(t.Fields)
		parts = []route{{0, m.fit(&t.Fields[0].Type, s.Element)}}
	case schema.KindMap:
		t.Fields = slices.Clone(t.Fields)
		parts = []route{{0, nil}, {1, m.fit(&t.Fields[1].Type, s.Element)}}
	default:
		if wide := typeOf(s); !holds(*t, wide) {
			*t = wide
			m.changed = true
		}
	}
	return parts
}
