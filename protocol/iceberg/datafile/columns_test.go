package datafile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"testing"

	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/iceberg"
	"chronik/protocol/iceberg/datafile/datafiletest"
	"chronik/protocol/schema"
)

// testTable gets columns as the records ask for them.
type testTable struct {
	t       *testing.T
	columns iceberg.Schema
	registry
	format    config.ValueFormat
	foreign   bool // the schemas are in other subjects
	noSubject bool
	reasons   map[string]int64 // of the last row
}

func newTable(t *testing.T) *testTable { return &testTable{t: t, columns: Upgrade(BaseSchema())} }

func (x *testTable) register(typ schema.Type, text string) {
	x.t.Helper()
	if typ == schema.Protobuf && !strings.HasPrefix(text, "syntax") {
		text = `syntax="proto3"; ` + text
	}
	x.registry = append(x.registry, parse(x.t, typ, text))
}

// encode uses the latest schema.
func (x *testTable) encode(json string, indexes ...int) []byte {
	x.t.Helper()
	s := x.registry[len(x.registry)-1]
	payload, err := s.Encode(indexes, []byte(json))
	if err != nil {
		x.t.Fatal(s.Canonical().Text, json, err)
	}
	return append(schema.AppendPrefix(nil, s.Type(), int32(len(x.registry)), indexes), payload...)
}

func (x *testTable) add(value []byte) datafiletest.Row {
	x.t.Helper()
	for range 2 {
		w := NewWriter(x.columns, func(ref Ref) (Known, bool) {
			if ref.Latest && x.noSubject {
				return Known{}, true
			}
			k, _ := x.lookUp(ref)
			k.Foreign = x.foreign
			return k, true
		}, 1<<20)
		w.SetFormat(x.format)
		lacking, ok := errors.AsType[*ColumnsError](w.Add(0, &batch.Record{Value: value}))
		switch {
		case !ok:
			row := readAll(x.t, closeFile(x.t, w).Data)[0]
			if (row.Value != nil || row.Error != "") && !bytes.Equal(row.Value, value) {
				x.t.Fatalf("%q is kept as %q", value, row.Value)
			}
			x.reasons = w.Reasons()
			delete(row.Leaves, "kafka_diverged")
			delete(row.Leaves, "kafka_schema_id")
			return row
		case lacking.Shape != nil:
			x.columns, _ = Evolve(x.columns, lacking.Shape)
		default:
			grown, _ := Grow(x.columns, lacking.Outline)
			checkEvolved(x.t, x.columns.Fields, grown.Fields, x.columns.LastID(), map[int]bool{})
			x.columns = viaJSON(x.t, grown)
		}
	}
	x.t.Fatal("the record still lacks columns")
	return datafiletest.Row{}
}

func (x *testTable) expect(value []byte, want string) {
	x.t.Helper()
	if row := x.add(value); describe(row) != want {
		x.t.Errorf("%q:\ngot  %s (%s)\nwant %s", value, describe(row), row.Error, want)
	}
}

func recordOf(name string, fields ...string) string {
	var parts []string
	for _, f := range fields {
		name, typ, _ := strings.Cut(f, ":")
		parts = append(parts, fmt.Sprintf(`{"name":%q,"type":%s}`, name, typ))
	}
	return fmt.Sprintf(`{"type":"record","name":%q,"fields":[%s]}`, name, strings.Join(parts, ","))
}

func debezium(typ, name string) string {
	return fmt.Sprintf(`{"type":%q,"connect.name":"io.debezium.time.%s"}`, typ, name)
}

// The expected columns are a stored format.
func TestColumns(t *testing.T) {
	const release, upgrade = "release", "upgrade"
	const dateTime = `{"properties":{"n":{"type":"integer"},"at":{"type":"string","format":"date-time"}}}`
	const derived = `{"allOf":[{"$ref":"#/$defs/base"},{"properties":{"b":{"type":"string"},"a":{"minimum":0}}}],
		"$defs":{"base":{"properties":{"a":{"type":"integer"}}}}}`
	const models = `"$defs":{"A":{"title":"Paid","properties":{"a":{"type":"integer"}},"required":["a"]},
		"B":{"properties":{"b":{"type":"integer"}},"required":["b"]}}}`
	paid, cancelled := recordOf("Paid", `id:"int"`), recordOf("Cancelled", `id:"int"`)
	decimal := func(scale int) string {
		return recordOf("R", fmt.Sprintf(`a:{"type":"bytes","logicalType":"decimal","precision":3,"scale":%d}`, scale))
	}
	type steps = [][3]string // a new schema if any, a value, and its row
	for name, c := range map[string]struct {
		typ             schema.Type
		steps           steps
		columns, splits string
	}{
		"time without a zone": {typ: schema.JSON, steps: steps{{release},
			{dateTime, `{"n":1,"at":"2026-03-01T12:00:00"}`, "error n=[1] value_bytes"},
			{"", `{"at":"1970-01-01T01:00:00+01:00"}`, "at=[0]"}, {upgrade},
			{"", `{"n":1,"at":"2026-03-01T12:00:00"}`, "error n=[1] value_bytes"},
			{"", `{"at":"1970-01-01T01:00:00+01:00"}`, "at=[0] value_bytes"}}},
		"times of Python and Java": {typ: schema.JSON, steps: steps{
			{dateTime, `{"at":"1970-01-01 00:00:01.000002+00:00"}`, "at=[1000002]"},
			{"", `{"at":"1970-01-01T00:00:01.000+0000"}`, "at=[1000000]"},
			{"", `{"at":"1970-01-01 02:00:00+02"}`, "at=[0] value_bytes"},
			{"", `{"at":"1970-01-01T00:01Z"}`, "at=[60000000]"},
			{"", `{"at":"1970-01-01T00:00Z[UTC]"}`, "at=[0] value_bytes"},
			{"", `{"at":"1970-01-01 00:00:00"}`, "error value_bytes"}}},
		"names of JSON types": {typ: schema.JSON, steps: steps{
			{`{"$ref":"#/$defs/A",` + models, `{"a":1}`, "a=[1] type=[Paid]"},
			{`{"allOf":[{"$ref":"#/$defs/B"}],` + models, `{"b":1}`, "b=[1] type=[B]"},
			{`{"oneOf":[{"$ref":"#/$defs/A"},{"$ref":"#/$defs/B"}],` + models, `{"a":1}`, "a=[1] type=[Paid]"},
			{"", `{"b":1}`, "b=[1] type=[B]"},
			{`{"title":"Event","anyOf":[{"$ref":"#/$defs/A"},{"oneOf":[{"$ref":"#/$defs/B"}]}],` + models, `{"b":1}`, "b=[1] type=[B]"},
			{"", `{"a":1,"b":1}`, "a=[1] b=[1] type=[Event]"}}},
		"infinity": {typ: schema.Avro, steps: steps{{release},
			{recordOf("R", `n:"int"`, `at:{"type":"long","logicalType":"timestamp-micros"}`), `{"n":1,"at":9223372036825200000}`, "error n=[1] value_bytes"}}},
		"renamed and swapped": {typ: schema.Protobuf, columns: `a:int[Filled from: "M#1" "M#1 as a in schema 1" "M#1 as c in schema 2" ` +
			`"M#1 as b in schema 3"] b:int[Filled from: "M#2" "M#2 as b in schema 1" "M#2 as a in schema 3"]`, steps: steps{
			{"message M { int32 a = 1; int32 b = 2; }", `{"a":1,"b":2}`, "a=[1] b=[2] type=[M]"},
			{"message M { int32 c = 1; int32 b = 2; }", `{"c":1,"b":2}`, "a=[1] b=[2] type=[M]"},
			{"message M { int32 b = 1; int32 a = 2; }", `{"b":1,"a":2}`, "a=[1] b=[2] type=[M]"}}},
		"name used again": {typ: schema.Protobuf, splits: "a continues in a_2", steps: steps{
			{"message M { int32 a = 1; }", `{"a":1}`, "a=[1] type=[M]"},
			{"message M { int32 old = 1; int32 a = 2; }", `{"old":1,"a":2}`, "a=[1] a_2=[2] type=[M]"},
			{"message M { int32 a = 1; }", `{"a":1}`, "a=[1] type=[M]"}}},
		"renumbered, then renamed": {typ: schema.Protobuf, steps: steps{
			{"message M { int32 a = 1; }", `{"a":1}`, "a=[1] type=[M]"},
			{"message M { int32 a = 2; }", `{"a":2}`, "a=[2] type=[M]"},
			{"message M { int32 z = 1; int32 b = 2; }", `{"z":1,"b":2}`, "a=[2] type=[M] z=[1]"}}},
		"renamed before the upgrade": {typ: schema.Protobuf, steps: steps{{release},
			{"message M { int32 a = 1; }", `{"a":1}`, "a=[1]"},
			{"message M { int32 b = 1; }", `{"b":1}`, "b=[1]"}, {upgrade},
			{"message M { int32 a = 1; }", `{"a":1}`, "a=[1] type=[M]"},
			{"message M { int32 b = 1; }", `{"b":1}`, "a=[1] b=[1] type=[M]"}}},
		"renamed like another message's field": {typ: schema.Protobuf, steps: steps{
			{"message M { int32 a = 1; }", `{"a":1}`, "a=[1] type=[M]"},
			{"message N { int32 b = 1; }", `{"b":1}`, "b=[1] type=[N]"},
			{"message M { int32 b = 1; }", `{"b":1}`, "a=[1] b=[1] type=[M]"}}},
		"alias used again": {typ: schema.Avro, splits: "a continues in a_2", steps: steps{
			{recordOf("R", `a:"int"`), `{"a":1}`, "a=[1] type=[R]"},
			{recordOf("R", `b:"int","aliases":["a"]`), `{"b":1}`, "a=[1] type=[R]"},
			{recordOf("R", `b:"int"`, `a:"int"`), `{"b":1,"a":2}`, "a=[1] a_2=[2] type=[R]"}}},
		"alias from before the table used again": {typ: schema.Avro, steps: steps{
			{recordOf("R", `b:"int","aliases":["a"]`), `{"b":1}`, "b=[1] type=[R]"},
			{recordOf("R", `b:"int"`, `a:"int"`), `{"b":1,"a":2}`, "a=[2] b=[1] type=[R]"}}},
		"another unit": {typ: schema.Avro, splits: "a continues in a_2", steps: steps{
			{recordOf("R", "a:"+debezium("int", "Time")), `{"a":1}`, "a=[1] type=[R]"},
			{recordOf("R", `a:{"type":"long","logicalType":"time-micros"}`), `{"a":1000}`, "a_2=[1000] type=[R]"}}},
		"another scale": {typ: schema.Avro, splits: "a continues in a_2", steps: steps{
			{decimal(1), `{"a":1.5}`, "a=[15] type=[R]"},
			{decimal(2), `{"a":-1.5}`, "a=[-15] a_2=[-150] type=[R]"}, {"", `{"a":1.55}`, "a_2=[155] type=[R]"},
			{decimal(1), `{"a":1.5}`, "a=[15] a_2=[150] type=[R]"}, {"", `{"a":10}`, "a=[100] type=[R]"}}},
		"repeated": {typ: schema.Protobuf, splits: "a continues in a_3 a continues in a_2", steps: steps{
			{"message M { int32 a = 1; }", `{"a":1}`, "a=[1] type=[M]"},
			{"message M { repeated int32 a = 1; }", `{"a":[1,2]}`, "a_2=[1 2] type=[M]"},
			{"message M { repeated uint64 a = 1; }", `{"a":[1,18446744073709551615]}`, "a_2=[1 <nil>] a_3=[1 18446744073709551615] type=[M]"}}},
		"empty messages": {typ: schema.Protobuf, steps: steps{
			{"message M {}", `{}`, "type=[M]"},
			{"message M { E e = 1; } message E {}", `{"e":{}}`, "e=[{}] type=[M]"},
			{"message M { E e = 1; } message E { int32 n = 1; }", `{"e":{"n":1}}`, `e=[{"n":1}] type=[M]`}}},
		"alias dropped": {typ: schema.Avro, columns: `a:int[Filled from: "R.b" "R.c"]`, steps: steps{
			{recordOf("R", `a:"int"`), `{"a":1}`, "a=[1] type=[R]"},
			{recordOf("R", `b:"int","aliases":["a"]`), `{"b":1}`, "a=[1] type=[R]"},
			{recordOf("R", `c:"int","aliases":["b"]`), `{"c":1}`, "a=[1] type=[R]"},
			{recordOf("R", `c:"int"`), `{"c":1}`, "a=[1] type=[R]"}}},
		"renamed after a split": {typ: schema.Avro, splits: "s continues in s_2", steps: steps{
			{recordOf("R", "s:"+paid), `{"s":{"id":1}}`, "s.id=[1] type=[R]"},
			{recordOf("R", `s:["int",`+recordOf("Paid", `n:"int","aliases":["id"]`)+"]"), `{"s":{"n":1}}`, "s.id=[1] s_2.Paid.n=[1] type=[R]"},
			{recordOf("R", `s:["int",`+recordOf("Paid", `n:"int"`)+"]"), `{"s":{"n":1}}`, "s.id=[1] s_2.Paid.n=[1] type=[R]"}}},
		"JSON text is repeated": {typ: schema.Protobuf, splits: "e continues in e_2", steps: steps{
			{"message M { E e = 1; } message E {}", `{"e":{}}`, "e=[{}] type=[M]"},
			{"message M { repeated E e = 1; } message E {}", `{"e":[{}]}`, "e=[{}] e_2=[{}] type=[M]"}}},
		"union gains a type": {typ: schema.Avro, splits: "a continues in a_2",
			columns: `a:string a_2:struct<string:string int:int long:long>[Union. Source field: "a"]`, steps: steps{
				{recordOf("R", `a:["null","string"]`), `{"a":"x"}`, "a=[x] type=[R]"},
				{recordOf("R", `a:["null","string","int"]`), `{"a":"x"}`, "a=[x] a_2.string=[x] type=[R]"},
				{"", `{"a":1}`, "a_2.int=[1] type=[R]"},
				{recordOf("R", `a:["null","string","long"]`), `{"a":1}`, "a_2.int=[1] a_2.long=[1] type=[R]"},
				{recordOf("R", `a:"string"`), `{"a":"x"}`, "a=[x] a_2.string=[x] type=[R]"}}},
		"top-level union": {typ: schema.Avro, columns: "id:int", steps: steps{
			{"[" + paid + "]", `{"id":1}`, "id=[1] type=[Paid]"},
			{`["null",` + cancelled + "," + paid + "]", `{"Paid":{"id":1}}`, "id=[1] type=[Paid]"},
			{"", `{"Cancelled":{"id":1}}`, "id=[1] type=[Cancelled]"}, {"", "null", ""}}},
		"released unions": {typ: schema.Avro, steps: steps{{release},
			{recordOf("R", `a:["string","int"]`), `{"a":1}`, "a.int=[1]"},
			{"[" + cancelled + "," + paid + "]", `{"Paid":{"id":1}}`, "Paid.id=[1]"}, {upgrade},
			{"", `{"Paid":{"id":1}}`, "Paid.id=[1] id=[1] type=[Paid]"},
			{recordOf("R", `a:["string","int"]`), `{"a":1}`, "a.int=[1] type=[R]"}}},
		"allOf": {typ: schema.JSON, columns: "b:string a:long", steps: steps{{derived, `{"a":1,"b":"x"}`, "a=[1] b=[x]"}}},
		"released allOf": {typ: schema.JSON, steps: steps{{release},
			{derived, `{"a":1}`, `typed=[{"a":1}]`}, {upgrade}, {"", `{"a":1}`, `a=[1] typed=[{"a":1}]`}}},
		"oneOf and recursion": {typ: schema.JSON, columns: "a:string[JSON text.] next:string[JSON text.]", steps: steps{
			{`{"title":"T","oneOf":[{"properties":{"a":{"type":"integer"}}},{"properties":{"a":{"type":"string"},"next":{"$ref":"#"}}}]}`,
				`{"a":"x","next":{"a":1}}`, `a=["x"] next=[{"a":1}] type=[T]`}}},
		"properties come and go": {typ: schema.JSON, steps: steps{
			{`{"type":"object"}`, `{"n":1}`, `typed=[{"n":1}]`}, {dateTime, `{"n":1}`, `n=[1] typed=[{"n":1}]`}, {`{}`, `{"n":1}`, `n=[1] typed=[{"n":1}]`}}},
		"Debezium": {typ: schema.Avro, columns: `d:date t:timestamp z:timestamptz o:long[Source unit: "1µs"]`, steps: steps{
			{recordOf("R", "d:"+debezium("int", "Date"), "t:"+debezium("long", "Timestamp"), "z:"+debezium("string", "ZonedTimestamp"), "o:"+debezium("long", "MicroTime")),
				`{"d":1,"t":2,"z":"1970-01-01T00:00:03Z","o":4}`, "d=[1] o=[4] t=[2000] type=[R] z=[3000000]"}}},
		"released Debezium": {typ: schema.Avro, splits: "t continues in t_2", steps: steps{{release},
			{recordOf("R", "t:"+debezium("long", "Timestamp")), `{"t":2}`, "t=[2]"}, {upgrade}, {"", `{"t":2}`, "t=[2] t_2=[2000] type=[R]"}}},
		"a field named like ours": {typ: schema.Avro, steps: steps{{release},
			{recordOf("R", `kafka_type:"string"`), `{"kafka_type":"x"}`, "type=[x]"}, {upgrade}, {"", `{"kafka_type":"x"}`, "type=[x] type_2=[R]"}}},
	} {
		t.Run(name, func(t *testing.T) {
			x := newTable(t)
			for _, step := range c.steps {
				switch step[0] {
				case release:
					x.columns = BaseSchema()
				case upgrade:
					x.columns = Upgrade(x.columns)
				default:
					if step[0] != "" {
						x.register(c.typ, step[0])
					}
					x.expect(x.encode(step[1]), step[2])
				}
			}
			if got := columnsOf(x.columns.Fields[baseFields+2:]); c.columns != "" && got != c.columns {
				t.Errorf("columns: %s", got)
			}
			if got := fmt.Sprint(Splits(x.columns)); got != "["+c.splits+"]" {
				t.Errorf("splits: %s", got)
			}
		})
	}
}

func TestReusedNumber(t *testing.T) {
	for _, c := range []struct {
		names   []string // of field 2 in each schema
		order   []int    // the schema ids of the records
		columns []string // that get the field
		renames string
	}{
		{[]string{"a", "", "b", "c"}, []int{1, 2, 3, 1, 4, 3}, []string{"a", "", "b", "a", "b", "b"},
			"column b gets M#2 as c in schema 4 column b, not a, gets M#2 as b in schema 3"},
		{[]string{"a", "", "b"}, []int{2, 1, 2, 3}, []string{"", "a", "", "b"}, "column b, not a, gets M#2 as b in schema 3"},
		{[]string{"", "a", "b"}, []int{2, 1, 3}, []string{"a", "", "a"}, "column a gets M#2 as b in schema 3"},
		{[]string{"a", "b", ""}, []int{1, 3, 2}, []string{"a", "", "a"}, "column a gets M#2 as b in schema 2"},
		{[]string{"a", "", "b"}, []int{1, 3, 2, 3}, []string{"a", "a", "", "a"}, "column a gets M#2 as b in schema 3"},
		{[]string{"a", "", "a", "b"}, []int{1, 2, 3, 4}, []string{"a", "", "a", "a"}, "column a gets M#2 as b in schema 4"},
	} {
		x := newTable(t)
		var values [][]byte
		for _, name := range c.names {
			field, value := "", "{}"
			if name != "" {
				field, value = "int32 "+name+" = 2;", `{"`+name+`":7}`
			}
			x.register(schema.Protobuf, "message M { optional int32 id = 1; "+field+" }")
			values = append(values, x.encode(value))
		}
		for i, id := range c.order {
			want := "type=[M]"
			if c.columns[i] != "" {
				want = c.columns[i] + "=[7] " + want
			}
			x.expect(values[id-1], want)
		}
		if got := fmt.Sprint(Renames(x.columns)); got != "["+c.renames+"]" {
			t.Errorf("%q: renames: %s", c.names, got)
		}
	}
}

func TestMessagesOfOneFile(t *testing.T) {
	x := newTable(t)
	x.register(schema.Protobuf, "package shop; message OrderPaid { int32 order_id = 1; } message OrderCancelled { int32 why = 1; int32 order_id = 2; }")
	x.expect(x.encode(`{"order_id":7}`), "order_id=[7] type=[shop.OrderPaid]")
	x.expect(x.encode(`{"order_id":7}`, 1), "order_id=[7] type=[shop.OrderCancelled] why=[0]")

	var text, links string
	for i := range 6 {
		links += fmt.Sprintf("M%d m%[1]d = %d;", i, i+2)
	}
	for i := range 6 {
		text += fmt.Sprintf("message M%d { optional int32 n%[1]d = 1; %s }", i, links)
	}
	x.register(schema.Protobuf, text)
	x.expect(x.encode(`{"m1":{"n1":1,"m0":{"n0":2}}}`), `m1.m0=[{"n0":2}] m1.n1=[1] type=[M0]`)
	x.expect(x.encode(`{"n5":3}`, 5), `n5=[3] type=[M5]`)
}

func TestDivergedNameIsTaken(t *testing.T) {
	x := &testTable{t: t, columns: BaseSchema()}
	x.register(schema.Avro, recordOf("R", `kafka_diverged:"long"`))
	x.add(x.encode(`{"kafka_diverged":1}`))
	if before, after := DivergedName(x.columns), DivergedName(Upgrade(x.columns)); before != "" || after != "kafka_diverged_2" {
		t.Errorf("got %q, then %q", before, after)
	}
}

func TestWideSchemas(t *testing.T) {
	row := func(n int) string {
		return `{"type":"record","name":"Row","fields":[` + wideFields("c", n, `["null","int"],"default":null`) + `]}`
	}
	x := newTable(t)
	x.register(schema.Avro, recordOf("Envelope", `before:["null",`+row(495)+`]`, `after:["null","Row"]`, `op:"string"`))
	got := describe(x.add(x.encode(`{"before":{"c0":1},"after":{"c494":2},"op":"u"}`)))
	if !strings.HasPrefix(got, `after.c494=[2] before=[{"c0":1,`) || !strings.HasSuffix(got, "null}] op=[u] type=[Envelope]") {
		t.Errorf("change event: %.100s", got)
	}

	x = &testTable{t: t, columns: BaseSchema()}
	x.register(schema.Avro, row(1100))
	value := x.encode(`{"c0":1,"c1099":2}`)
	x.expect(value, "error value_bytes")
	if !strings.Contains(fmt.Sprint(x.reasons), config.TableUpgrade) {
		t.Errorf("reasons: %v", x.reasons)
	}
	x.columns = Upgrade(x.columns)
	got = describe(x.add(value))
	if !strings.HasPrefix(got, `c0=[1] type=[Row] value=[{"c0":1,`) || !strings.HasSuffix(got, `"c1099":2}] value_bytes`) ||
		countLeaves(x.columns.Fields) != maxColumns {
		t.Errorf("flat record: %.100s", got)
	}
}

func TestSchemaOfAnotherTopic(t *testing.T) {
	number := binary.BigEndian.AppendUint64(nil, 17056066)
	for _, columns := range []iceberg.Schema{BaseSchema(), Upgrade(BaseSchema())} {
		for _, text := range []string{`"string"`, `"bytes"`, `"long"`, recordOf("R", `s:"string"`)} {
			x := &testTable{t: t, columns: columns, foreign: true, noSubject: true}
			x.register(schema.Avro, text)
			x.expect(number, "value_bytes")
			if text != `"bytes"` { // for which any data is valid
				x.expect(append(bytes.Clone(number), number...), "value_bytes")
			}
		}
	}
	// A copy of a topic has no subject either.
	x := newTable(t)
	x.foreign, x.noSubject = true, true
	x.register(schema.Avro, `"string"`)
	x.expect(x.encode(`"hello"`), "typed=[hello] value_bytes")
	x = newTable(t)
	x.foreign, x.noSubject = true, true
	x.register(schema.Avro, recordOf("R", `s:"string"`))
	long := strings.Repeat("x", 30)
	x.expect(x.encode(`{"s":"`+long+`"}`), "s=["+long+"] type=[R]")
	x.expect(number, "s=[AB] type=[R] value_bytes")
}

func TestEightBytesAreReportedOrDecoded(t *testing.T) {
	x := newTable(t)
	x.foreign, x.noSubject = true, true
	x.register(schema.Avro, recordOf("R", `s:"string"`))
	x.expect(x.encode(`{"s":"AB"}`), "value_bytes")
	if x.reasons[maybeNumber] != 1 {
		t.Errorf("reasons: %v", x.reasons)
	}
	x.noSubject = false
	x.expect(x.encode(`{"s":"ABC"}`)[:8], "error value_bytes")
	x.expect(x.encode(`{"s":"AB"}`), "s=[AB] type=[R] value_bytes")
}

func TestUnknownIDIsBadOnceTheTopicHasASubject(t *testing.T) {
	x, value := newTable(t), []byte{0, 0, 0, 0, 9, 2}
	x.expect(value, "value_bytes")
	x.register(schema.Avro, `"int"`)
	x.expect(value, "error value_bytes")
}

func TestValueFormats(t *testing.T) {
	x := newTable(t)
	x.foreign = true
	x.register(schema.Protobuf, "message M { int32 n = 1; }")
	framed := x.encode(`{"n":1}`)
	bare := framed[6:]
	x.expect(bare, "value=[\x08\x01]")
	x.format = config.SchemaIDValues
	x.expect(framed, "n=[1] type=[M]")
	x.expect(bare, "error value=[\x08\x01]")
	x.format = config.RawValues
	x.expect(framed, "value_bytes")
	x.format = config.LatestValues
	x.expect(bare, "n=[1] type=[M]")
	x.expect(framed, "n=[1] type=[M]")
	x.expect(nil, "")
	if row := x.add([]byte{}); row.SchemaID != 1 {
		t.Errorf("an empty message looks like a tombstone: %+v", row)
	}
	x.register(schema.Avro, recordOf("R", `n:"int"`, `f:"float"`))
	x.expect(make([]byte, 5), "f=[0] n=[0] type=[R] value_bytes")
}

func TestReasonsHaveNoContent(t *testing.T) {
	x := newTable(t)
	x.register(schema.JSON, `{"properties":{"m":{"additionalProperties":{"type":"string","format":"date"}}}}`)
	for _, c := range [][2]string{
		{`{"m":{"secret":"secret"}}`, "column m.value: expected a date such as 2030-01-31"},
		{`{"m":{"secret":1}}`, "the value does not match schema id 1"},
		{"\x00secret", "unknown schema id"},
	} {
		x.add([]byte(c[0]))
		if len(x.reasons) != 1 || x.reasons[c[1]] != 1 {
			t.Errorf("%q: %v", c[0], x.reasons)
		}
	}
}

func TestInexactJSONIsKept(t *testing.T) {
	x := newTable(t)
	x.register(schema.JSON, `{"properties":{"s":{"type":"string"}}}`)
	x.expect([]byte(`{"s":"a","s":"b"}`), `s=[b] value=[{"s":"a","s":"b"}]`)
	x.expect([]byte(`{"s":"\ud83d"}`), "s=[\uFFFD] "+`value=[{"s":"\ud83d"}]`)
}

// By default, Kafka Connect's converter declares a decimal as a number, and writes it in base64.
func TestJSONThatBreaksItsSchema(t *testing.T) {
	const order = `{"type":"object","required":["id"],"properties":{"id":{"type":"integer"},"price":{"type":"number"}}}`
	const prefix = "\x00\x00\x00\x00\x01"
	const base64Price = `{"id":1,"price":"fQ=="}`
	x := newTable(t)
	x.register(schema.JSON, order)
	x.expect([]byte(prefix+`{"id":`), "error value_bytes")
	if x.columns.ID != Upgrade(BaseSchema()).ID {
		t.Error("a malformed document has added columns")
	}
	x.expect([]byte(prefix+base64Price), "error id=[1] value_bytes")
	x.expect([]byte(`{"price":2}`), `error price=[2] value=[{"price":2}]`)
	x.expect([]byte(prefix+`[1]`), "error value_bytes")
	x.expect([]byte(prefix+`{"id":1}`), "id=[1]")

	x.foreign = true
	x.expect([]byte(prefix+base64Price), "error value_bytes")

	x.foreign, x.columns = false, BaseSchema()
	x.expect([]byte(prefix+`{"id":1}`), "id=[1]")
	x.expect([]byte(prefix+base64Price), "error value_bytes")
}
