package datafile

import (
	"bytes"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/parquet-go/parquet-go"

	"chronik/protocol/iceberg"
	"chronik/protocol/iceberg/datafile/datafiletest"
	"chronik/protocol/schema"
)

// The model of a value is nil, a bool, a *big.Int, a float64, a string, an object, or the []object of a list or a map.
// An object has its parts by field id, so it stays valid while the table evolves.
type object map[int]any

type generator struct{ *rand.Rand }

func pick[T any](g generator, from ...T) T { return from[g.IntN(len(from))] }

func (g generator) name() string {
	return pick(g, "a", "b", "c", "A", "a_2", "a.b", "a b", "", "1", "é", "\xff", "value", "list", "element", "kafka_key", "_pos")
}

func (g generator) shape(depth int) *schema.Shape {
	if depth > 0 {
		switch g.IntN(6) {
		case 0, 1:
			return g.record(depth)
		case 2:
			return &schema.Shape{Kind: schema.KindList, Element: g.shape(depth - 1)}
		case 3:
			key := g.scalar(schema.KindBoolean, schema.KindInt, schema.KindLong, schema.KindDecimal, schema.KindString)
			return &schema.Shape{Kind: schema.KindMap, Key: key, Element: g.shape(depth - 1)}
		}
	}
	return g.scalar(schema.KindBoolean, schema.KindInt, schema.KindLong, schema.KindFloat, schema.KindDouble, schema.KindDecimal,
		schema.KindDate, schema.KindTimestamp, schema.KindLocalTimestamp, schema.KindString, schema.KindBinary, schema.KindJSON)
}

func (g generator) scalar(kinds ...schema.Kind) *schema.Shape {
	s := &schema.Shape{Kind: pick(g, kinds...)}
	if s.Kind == schema.KindDecimal {
		s.Precision, s.Scale = pick(g, 2, 9, 10, 18, 19, 2+g.IntN(37), 38), pick(g, 0, 2, 2)
	}
	return s
}

func (g generator) record(depth int) *schema.Shape {
	s := &schema.Shape{Kind: schema.KindStruct}
	for range 1 + g.IntN(4) {
		f := schema.Field{Name: g.name(), Shape: g.shape(depth - 1)}
		if g.IntN(4) == 0 {
			f.Aliases = []string{g.name()}
		}
		s.Fields = append(s.Fields, f)
	}
	return s
}

// mutate returns a next version of a shape.
func (g generator) mutate(old *schema.Shape) *schema.Shape {
	if g.IntN(12) == 0 {
		return g.shape(2)
	}
	s := *old
	switch s.Kind {
	case schema.KindInt, schema.KindLong:
		return g.scalar(schema.KindInt, schema.KindLong)
	case schema.KindFloat, schema.KindDouble:
		return g.scalar(schema.KindFloat, schema.KindDouble)
	case schema.KindDecimal:
		return g.scalar(schema.KindDecimal)
	case schema.KindMap:
		s.Key = g.scalar(s.Key.Kind, s.Key.Kind, schema.KindLong)
		s.Element = g.mutate(s.Element)
	case schema.KindList:
		s.Element = g.mutate(s.Element)
	case schema.KindStruct:
		s.Fields = g.record(2).Fields[:1]
		for _, f := range old.Fields {
			if g.IntN(6) == 0 {
				f.Name, f.Aliases = g.name(), []string{f.Name}
			}
			f.Shape = g.mutate(f.Shape)
			if g.IntN(6) > 0 {
				s.Fields = slices.Insert(s.Fields, g.IntN(len(s.Fields)+1), f)
			}
		}
	}
	return &s
}

func (g generator) text(alphabet ...string) string {
	s := strings.Repeat(pick(g, alphabet...), pick(g, 0, 0, 14, 15, 16, 17, 70))
	for range g.IntN(4) {
		s += pick(g, alphabet...)
	}
	return s
}

// visit shows a random value to v, and returns its model.
func (g generator) visit(v schema.Visitor, s *schema.Shape, t iceberg.Type, routes []route, nullable bool) any {
	if nullable && g.IntN(6) == 0 {
		v.Null()
		return nil
	}
	switch s.Kind {
	case schema.KindStruct:
		o := object{}
		v.Begin()
		for i, f := range s.Fields {
			if column := t.Fields[routes[i].at]; g.IntN(6) > 0 {
				v.Field(routes[i].at)
				o[column.ID] = g.visit(v, f.Shape, column.Type, routes[i].parts, true)
			}
		}
		v.End()
		return o
	case schema.KindList, schema.KindMap:
		items := []object{}
		v.Begin()
		for range g.IntN(4) {
			o, last := object{}, len(t.Fields)-1
			if s.Kind == schema.KindMap {
				o[t.Fields[0].ID] = g.visit(v, s.Key, t.Fields[0].Type, nil, false)
			}
			o[t.Fields[last].ID] = g.visit(v, s.Element, t.Fields[last].Type, routes[last].parts, true)
			items = append(items, o)
		}
		v.End()
		return items
	}
	return g.visitScalar(v, s)
}

func (g generator) visitScalar(v schema.Visitor, s *schema.Shape) any {
	switch s.Kind {
	case schema.KindBoolean:
		b := g.IntN(2) == 0
		v.Bool(b)
		return b
	case schema.KindFloat, schema.KindDouble:
		f := pick(g, 0, math.Copysign(0, -1), 0, math.NaN(), math.Inf(1), math.Inf(-1), g.NormFloat64(), g.NormFloat64())
		if s.Kind == schema.KindFloat {
			f = float64(float32(f))
		}
		v.Float(f)
		return f
	case schema.KindDecimal:
		n := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(s.Precision)), nil)
		n.Sub(n, big.NewInt(1)).Rsh(n, uint(pick(g, 0, g.IntN(n.BitLen()+1)))).Mul(n, big.NewInt(pick[int64](g, 1, -1)))
		v.Bytes(twosComplement(n, g.IntN(3)))
		return n
	case schema.KindString, schema.KindJSON:
		text := g.text("a", "z", "\x00", "\x7f", "é", "\uD7FF", "\uFFFD", "\uFFFF", "\U0010FFFF")
		v.Bytes([]byte(text))
		return text
	case schema.KindBinary:
		data := g.text("\x00", "a", "\x80", "\xfe", "\xff")
		v.Bytes([]byte(data))
		return data
	}
	n := pick(g, math.MinInt64, math.MaxInt64, int64(g.Uint64()), int64(g.Uint64())>>g.IntN(64))
	if s.Kind == schema.KindInt || s.Kind == schema.KindDate {
		n >>= 32
	}
	v.Int(n)
	return big.NewInt(n)
}

func twosComplement(n *big.Int, padding int) []byte {
	magnitude := n
	if n.Sign() < 0 {
		magnitude = new(big.Int).Not(n)
	}
	b := make([]byte, magnitude.BitLen()/8+1+padding)
	return new(big.Int).Mod(n, new(big.Int).Lsh(big.NewInt(1), uint(8*len(b)))).FillBytes(b)
}

func signed(b []byte) *big.Int {
	n := new(big.Int).SetBytes(b)
	if b[0] >= 0x80 {
		n.Sub(n, new(big.Int).Lsh(big.NewInt(1), uint(8*len(b))))
	}
	return n
}

type entry struct {
	rep, def int
	value    any
}

func (e entry) String() string { return fmt.Sprintf("%d/%d/%v", e.rep, e.def, e.value) }

// leaf is the chain of fields from the top level to a column.
type leaf []iceberg.Field

func leavesOf(fields []iceberg.Field, above leaf) (all []leaf) {
	for _, f := range fields {
		if l := append(slices.Clip(above), f); f.Type.Fields == nil {
			all = append(all, l)
		} else {
			all = append(all, leavesOf(f.Type.Fields, l)...)
		}
	}
	return all
}

func (l leaf) path() (path string, repeated bool) {
	for _, f := range l {
		wrapper := map[iceberg.Kind]string{iceberg.List: ".list", iceberg.Map: ".key_value"}[f.Type.Kind]
		path += "." + f.Name + wrapper
		repeated = repeated || wrapper != ""
	}
	return path[1:], repeated
}

// entries computes the levels of one leaf in the object that has its first field.
func (l leaf) entries(o object, rep, def, lists int) (all []entry) {
	switch v := o[l[0].ID].(type) {
	case nil:
		return []entry{{rep, def, nil}}
	case object:
		return l[1:].entries(v, rep, def+1, lists)
	case []object:
		if len(v) == 0 {
			return []entry{{rep, def + 1, nil}}
		}
		def += 2
		if l[0].Type.Kind == iceberg.Map && l[1].Name == "key" {
			def--
		}
		for _, item := range v {
			all = append(all, l[1:].entries(item, rep, def, lists+1)...)
			rep = lists + 1
		}
		return all
	default:
		return []entry{{rep, def + 1, v}}
	}
}

func modelOf(v parquet.Value) any {
	switch v.Kind() {
	case parquet.Boolean:
		return v.Boolean()
	case parquet.Int32:
		return big.NewInt(int64(v.Int32()))
	case parquet.Int64:
		return big.NewInt(v.Int64())
	case parquet.Float:
		return float64(v.Float())
	case parquet.Double:
		return v.Double()
	case parquet.FixedLenByteArray:
		return signed(v.ByteArray())
	case parquet.ByteArray:
		return string(v.ByteArray())
	}
	return nil
}

// boundOf reads the specification's binary form.
func boundOf(kind iceberg.Kind, b []byte) any {
	switch kind {
	case iceberg.Boolean:
		return modelOf(parquet.Boolean.Value(b))
	case iceberg.Int, iceberg.Date:
		return modelOf(parquet.Int32.Value(b))
	case iceberg.Float:
		return modelOf(parquet.Float.Value(b))
	case iceberg.Double:
		return modelOf(parquet.Double.Value(b))
	case iceberg.Decimal:
		return signed(b)
	case iceberg.String, iceberg.Binary:
		return string(b)
	}
	return modelOf(parquet.Int64.Value(b))
}

func less(a, b any) bool {
	switch a := a.(type) {
	case bool:
		return !a && b.(bool)
	case float64:
		if b := b.(float64); a == b {
			return math.Signbit(a) && !math.Signbit(b)
		}
		return a < b.(float64)
	case string:
		return a < b.(string)
	}
	return a.(*big.Int).Cmp(b.(*big.Int)) < 0
}

func isNaN(v any) bool {
	f, ok := v.(float64)
	return ok && math.IsNaN(f)
}

func readAll(t testing.TB, data []byte) (rows []datafiletest.Row) {
	t.Helper()
	for r, err := range datafiletest.Read(data) {
		if err != nil {
			t.Fatal(err)
		}
		rows = append(rows, r)
	}
	return rows
}

// checkFile compares a file's typed columns with the model, and all statistics with the values.
func checkFile(t *testing.T, s iceberg.Schema, f File, want []object) {
	t.Helper()
	rows, leaves := readAll(t, f.Data), leavesOf(s.Fields, nil)
	if len(rows) != len(want) || f.Stats.Rows != int64(len(want)) || f.Stats.Size != int64(len(f.Data)) || len(f.Stats.Columns) != len(leaves) {
		t.Fatalf("read %d rows of %d; statistics: %+v", len(rows), len(want), f.Stats)
	}
	file, err := parquet.OpenFile(bytes.NewReader(f.Data), f.Stats.Size)
	if err != nil {
		t.Fatal(err)
	}
	for i, l := range leaves {
		path, repeated := l.path()
		var values []any
		for n, r := range rows {
			var got []entry
			for _, v := range r.Leaves[path] {
				got = append(got, entry{v.RepetitionLevel(), v.DefinitionLevel(), modelOf(v)})
				values = append(values, modelOf(v))
			}
			if want := l.entries(want[n], 0, 0, 0); i >= baseLeaves && fmt.Sprint(got) != fmt.Sprint(want) {
				t.Fatalf("row %d, %s: got %v, want %v", n, path, got, want)
			}
		}
		checkStats(t, l[len(l)-1], f.Stats.Columns[i], values, i < 100 && !repeated)
		for _, g := range file.Metadata().RowGroups {
			chunk := g.Columns[i].MetaData
			nulls, stats := int64(0), chunk.Statistics
			for _, v := range values[:chunk.NumValues] {
				if v == nil {
					nulls++
				} else if kind := parquet.Kind(chunk.Type); stats.MaxValue != nil {
					lower, upper := modelOf(kind.Value(stats.MinValue)), modelOf(kind.Value(stats.MaxValue))
					if isNaN(v) || less(v, lower) || less(upper, v) {
						t.Fatalf("%s: Parquet's bounds %v and %v exclude %v", path, lower, upper, v)
					}
				}
			}
			values = values[chunk.NumValues:]
			if nulls != stats.NullCount {
				t.Fatalf("%s: Parquet counts %d nulls of %d", path, stats.NullCount, nulls)
			}
		}
	}
}

func checkStats(t *testing.T, f iceberg.Field, got iceberg.ColumnStats, values []any, bounded bool) {
	t.Helper()
	var nulls, nans int64
	var lowest, highest any
	for _, v := range values {
		switch {
		case v == nil:
			nulls++
		case isNaN(v):
			nans++
		case lowest == nil:
			lowest, highest = v, v
		case less(v, lowest):
			lowest = v
		case less(highest, v):
			highest = v
		}
	}
	kind := f.Type.Kind
	float := kind == iceberg.Float || kind == iceberg.Double
	ok := got.ID == f.ID && got.Values == int64(len(values)) && got.Nulls == nulls && float == (got.NaNs != nil)
	ok = ok && (!float || *got.NaNs == nans)
	switch {
	case lowest == nil || !bounded:
		ok = ok && got.Lower == nil && got.Upper == nil
	case kind == iceberg.String || kind == iceberg.Binary:
		ok = ok && shortBounds(kind, got, lowest.(string), highest.(string))
	default:
		ok = ok && fmt.Sprint(boundOf(kind, got.Lower), boundOf(kind, got.Upper)) == fmt.Sprint(lowest, highest)
		ok = ok && (kind != iceberg.Decimal || bytes.Equal(got.Lower, twosComplement(lowest.(*big.Int), 0)))
	}
	if !ok {
		t.Fatalf("%s %s: %+v for %d values, %d nulls, %d NaNs, from %q to %q", f.Name, kind, got, len(values), nulls, nans, lowest, highest)
	}
}

func shortBounds(kind iceberg.Kind, got iceberg.ColumnStats, lowest, highest string) bool {
	length, last := func(s string) int { return len(s) }, "\xff"
	if kind == iceberg.String {
		length, last = utf8.RuneCountInString, "\U0010FFFF"
		if !utf8.Valid(got.Lower) || !utf8.Valid(got.Upper) {
			return false
		}
	}
	lower, upper := string(got.Lower), string(got.Upper)
	switch {
	case got.Lower == nil || !strings.HasPrefix(lowest, lower) || length(lower) != min(16, length(lowest)):
		return false
	case length(highest) <= 16:
		return got.Upper != nil && upper == highest
	case strings.HasPrefix(highest, strings.Repeat(last, 16)):
		return got.Upper == nil
	}
	return upper > highest && length(upper) <= 16
}
