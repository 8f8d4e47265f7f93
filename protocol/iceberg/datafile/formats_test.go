package datafile

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/protocol/iceberg/datafile/datafiletest"
	"chronik/protocol/schema"
)

// scalarType is a type of one format. A sample is JSON, then "=" and what the column has if that differs. There, "!" is a
// value that does not fit, and "~" begins a rounded one. The first sample is also a value of each successor.
type scalarType struct {
	text, samples string
	successors    []string
}

var scalarTypes = map[schema.Type][]scalarType{
	schema.Avro: {
		{`"int"`, `7 -2147483648`, []string{`"long"`, `"float"`, `"double"`, `["boolean","long"]`, debezium("int", "Date")}},
		{`"long"`, `7 9223372036854775807`, []string{`"int"`, `"double"`, `{"type":"long","logicalType":"timestamp-millis"}`}},
		{`"double"`, `0.5 1e+300`, []string{`"float"`}},
		{`["null","string"]`, `"a"=a null=`, []string{`"string"`, `["null","bytes"]`, `["null","string","int"]`}},
		{`{"type":"long","logicalType":"timestamp-micros"}`, `7 9223372036825200000=! -9223372036832400000=!`, nil},
		{`{"type":"bytes","logicalType":"decimal","precision":4,"scale":1}`, `1.5=15 -999.9=-9999`, nil},
		{debezium("int", "Date"), `7 2147483647=!`, nil},
		{debezium("long", "NanoTimestamp"), `7000=7 -1=~-1`, nil},
		{debezium("string", "ZonedTimestamp"), `"1970-01-01T00:00:01Z"=1000000 "infinity"=!`, []string{`"string"`}},
	},
	schema.Protobuf: {
		{"int32", `1 -2147483648`, []string{"int64", "uint32", "uint64", "E"}},
		{"uint64", `7 18446744073709551615`, []string{"int32", "int64"}},
		{"string", `"a"=a "é"=é`, nil},
		{"E", `"B"=B 9`, nil},
		{"google.protobuf.Struct", `{"a":[1]} {}`, nil},
		{"google.protobuf.Timestamp", `{"seconds":1}=1000000 {"nanos":1001}=~1 {"seconds":253402300800}=! {"nanos":-1}=!`, nil},
	},
	schema.JSON: {
		{`{"type":"integer"}`, `7 1e3=1000 9223372036854775808=!`, []string{`{"type":"number"}`, `{"type":["integer","string"]}`, `{}`}},
		{`{"type":"number"}`, `7 0.1 0.30000000000000004 9007199254740993=~9.007199254740992e+15 1e999=!`, []string{`{"type":"integer"}`}},
		{`{"type":["boolean","string"]}`, `true "a"`, []string{`{"type":"boolean"}`}},
		{`{"type":"integer","title":"io.debezium.time.Timestamp"}`, `7=7000 9223372036825200000=!`, nil},
		{`{"type":"string","format":"date"}`, `"1970-01-02"=1 "0000-01-01"=! ""=!`, []string{`{"type":"string"}`}},
		{`{"type":"string","format":"date-time"}`, `"1970-01-01T00:00:01Z"=1000000 "2026-03-01T12:00:00"=! "9999-12-31T23:59:59-01:00"=! ` +
			`"1970-01-01T00:00:00.000001001Z"=~1`, []string{`{"type":"string"}`}},
	},
}

// randomField is a field of any format: a scalar or a record, which may be in a list or map.
type randomField struct {
	number      int
	name, alias string
	scalar      scalarType
	fields      []*randomField
	container   string
	wrapped     bool // a record is one branch of a union, or has a base schema
	dropped     bool // only from a JSON schema, not from the documents
}

// randomSchema knows the rows of its values without the code under test.
type randomSchema struct {
	generator
	format schema.Type
	all    []*randomField // the first is the root
	plain  bool           // values are the same in every version

	leaves         map[string][]string
	unfit, rounded bool
}

func (r *randomSchema) newField(depth int) *randomField {
	f := &randomField{number: len(r.all) + 1, name: fmt.Sprint("f", len(r.all))}
	r.all = append(r.all, f)
	if depth > 0 {
		f.container = pick(r.generator, "", "", "list", "map")
	}
	if r.IntN(3) < depth {
		f.scalar = pick(r.generator, scalarTypes[r.format]...)
		return f
	}
	for range 1 + r.IntN(3) {
		f.fields = append(f.fields, r.newField(depth+1))
	}
	return f
}

func (r *randomSchema) change() {
	switch f, how := pick(r.generator, r.all...), r.IntN(3); {
	case how == 0 && r.format == schema.JSON:
		f.dropped = true
	case how == 0:
		f.name, f.alias = f.name+"x", f.name
	case how == 1 && f.fields != nil:
		f.fields = slices.Insert(f.fields, 0, r.newField(2))
	case f.scalar.successors != nil:
		f.scalar.text = pick(r.generator, f.scalar.successors...)
	case r.format == schema.Protobuf && f != r.all[0] && f.container != "map":
		f.container = pick(r.generator, "", "list")
	default:
		f.wrapped = !f.wrapped && f.fields != nil
	}
}

func (r *randomSchema) text() string {
	switch r.format {
	case schema.Avro:
		return r.all[0].avro()
	case schema.JSON:
		return r.all[0].json()
	}
	text := `import "google/protobuf/struct.proto"; import "google/protobuf/timestamp.proto"; enum E { A = 0; B = 1; }`
	for _, m := range r.all {
		text += fmt.Sprintf("message T%d {", m.number)
		for _, f := range m.fields {
			typ := f.within("repeated @", "map<string, @>", fmt.Sprint("T", f.number))
			text += fmt.Sprintf("%s %s = %d;", typ, f.name, f.number)
		}
		text += "}"
	}
	return text
}

// within puts the field's scalar, or else its record, in the place of @ in the form of its container.
func (f *randomField) within(list, mapping, record string) string {
	return strings.Replace(map[string]string{"": "@", "list": list, "map": mapping}[f.container], "@", cmp.Or(f.scalar.text, record), 1)
}

func (f *randomField) avro() string {
	var fields []string
	for _, part := range f.fields {
		fields = append(fields, fmt.Sprintf(`%s:%s,"aliases":[%q]`, part.name, part.avro(), cmp.Or(part.alias, part.name+"_")))
	}
	record := recordOf(fmt.Sprint("T", f.number), fields...)
	if f.wrapped {
		record = `["int","null",` + record + "]"
	}
	return f.within(`{"type":"array","items":@}`, `{"type":"map","values":@}`, record)
}

func (f *randomField) json() string {
	var properties []string
	for _, part := range f.fields {
		if !part.dropped {
			properties = append(properties, fmt.Sprintf("%q:%s", part.name, part.json()))
		}
	}
	record := `{"type":"object","properties":{` + strings.Join(properties, ",") + "}}"
	if f.wrapped {
		record = `{"type":"object","allOf":[{"properties":{` + strings.Join(properties, `}},{"properties":{`) + "}}]}"
	}
	return f.within(`{"type":"array","items":@}`, `{"type":"object","additionalProperties":@}`, record)
}

// value returns a value as JSON, and notes what the columns below path must have.
func (r *randomSchema) value(f *randomField, path string) string {
	if f.container == "" {
		return r.element(f, path)
	}
	var items []string
	count := r.IntN(3)
	if r.plain {
		count = 1
	}
	for _, key := range []string{"a", "b"}[:count] {
		if f.container == "list" {
			items = append(items, r.element(f, path+".list.element"))
			continue
		}
		r.leaves[path+".key_value.key"] = append(r.leaves[path+".key_value.key"], key)
		items = append(items, fmt.Sprintf("%q:%s", key, r.element(f, path+".key_value.value")))
	}
	if f.container == "list" {
		return "[" + strings.Join(items, ",") + "]"
	}
	return "{" + strings.Join(items, ",") + "}"
}

func (r *randomSchema) element(f *randomField, path string) string {
	var members []string
	for _, part := range f.fields {
		members = append(members, fmt.Sprintf("%q:%s", part.name, r.value(part, strings.TrimPrefix(path+"."+part.name, "."))))
	}
	if members != nil {
		return "{" + strings.Join(members, ",") + "}"
	}
	samples := strings.Fields(f.scalar.samples)
	if r.plain {
		samples = samples[:1]
	}
	json, want, differs := strings.Cut(pick(r.generator, samples[0], pick(r.generator, samples...)), "=")
	if !differs {
		want = json
	}
	want, rounded := strings.CutPrefix(want, "~")
	r.unfit, r.rounded = r.unfit || want == "!", r.rounded || rounded
	if want != "" && want != "!" {
		r.leaves[path] = append(r.leaves[path], want)
	}
	return json
}

func typedLeaves(row datafiletest.Row) map[string][]string {
	leaves := map[string][]string{}
	for path, entries := range row.Leaves {
		for _, v := range entries {
			if !v.IsNull() && !strings.HasPrefix(path, "kafka_") {
				leaves[path] = append(leaves[path], fmt.Sprint(modelOf(v)))
			}
		}
	}
	return leaves
}

func forRandomSchemas(t *testing.T, test func(*testing.T, *randomSchema, *testTable)) {
	for _, format := range []schema.Type{schema.Avro, schema.Protobuf, schema.JSON} {
		for seed := range uint64(suite.Size(t, 10, 500)) {
			t.Run(fmt.Sprint(format, "/", seed), func(t *testing.T) {
				r := &randomSchema{generator: generator{rand.New(rand.NewPCG(seed, 2))}, format: format, leaves: map[string][]string{}}
				r.newField(0)
				r.all[0].wrapped = seed%2 == 1
				x := newTable(t)
				x.register(format, r.text())
				test(t, r, x)
			})
		}
	}
}

// TestEveryValueArrives: the columns have each part that fits, and the raw value is kept unless they have all exactly.
func TestEveryValueArrives(t *testing.T) {
	forRandomSchemas(t, func(t *testing.T, r *randomSchema, x *testTable) {
		for range 5 {
			clear(r.leaves)
			r.unfit, r.rounded = false, false
			json := r.value(r.all[0], "")
			row := x.add(x.encode(json))
			if !reflect.DeepEqual(typedLeaves(row), r.leaves) || (row.Error != "") != r.unfit || (row.Value != nil) != (r.unfit || r.rounded) {
				t.Fatalf("%s\n%s\ngot  %s (%s)\nwant %v", r.text(), json, describe(row), row.Error, r.leaves)
			}
		}
	})
}

// TestOldQueriesFindNewRows: through any series of compatible changes, the same value fills the same columns.
func TestOldQueriesFindNewRows(t *testing.T) {
	suite.Require(t, suite.Integration)
	tried, compatible := map[schema.Type]int{}, map[schema.Type]int{}
	forRandomSchemas(t, func(t *testing.T, r *randomSchema, x *testTable) {
		r.plain = true
		tried[r.format]++
		old := typedLeaves(x.add(x.encode(r.value(r.all[0], ""))))
		for i := range 6 {
			r.change()
			x.register(r.format, r.text())
			accepts := func(l schema.Level) bool {
				return schema.Check(x.registry[i+1], x.registry[i], l, schema.Lenient).Compatible()
			}
			if !accepts(schema.Backward) && !accepts(schema.Forward) {
				return
			}
			compatible[r.format]++
			now := typedLeaves(x.add(x.encode(r.value(r.all[0], ""))))
			for path, want := range old {
				followsSchema := r.format == schema.JSON && now[path] != nil && strings.HasPrefix(want[0], "{") // JSON text has the new fields too
				named := now[path] == nil && slices.ContainsFunc(Splits(x.columns), func(s Split) bool { return needsMeaning(x, s, path) })
				if !slices.Equal(now[path], want) && !followsSchema && !named {
					t.Fatalf("%s\n%s\n%s has %v, not %v", x.registry[i].Canonical().Text, r.text(), path, now[path], want)
				}
			}
			old = now
		}
	})
	for format, n := range tried {
		if compatible[format] < 2*n {
			t.Errorf("%s: only %d compatible changes", format, compatible[format])
		}
	}
}

// needsMeaning reports whether path is the later column of a split and has times or enum names, for which a bare
// number is not enough.
func needsMeaning(x *testTable, s Split, path string) bool {
	path = strings.NewReplacer(".list.", ".", ".key_value.", ".").Replace(path)
	for name, f := range Fields(x.columns) {
		if name == path {
			kind := targetOf(f.Type).Kind
			isEnum := kind == schema.KindString && x.registry[0].Type() == schema.Protobuf
			return strings.HasPrefix(path, s.Next) && (kind.IsTime() || isEnum)
		}
	}
	return false
}
