package datafile

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"chronik/protocol/iceberg"
	"chronik/protocol/schema"
)

func columnsOf(fields []iceberg.Field) string {
	var parts []string
	for _, f := range fields {
		s := f.Name + ":" + string(f.Type.Kind)
		if f.Type.Fields != nil {
			s += "<" + columnsOf(f.Type.Fields) + ">"
		}
		if f.Type.Kind == iceberg.Decimal {
			s += fmt.Sprintf("(%d,%d)", f.Type.Precision, f.Type.Scale)
		}
		if f.Doc != "" {
			s += "[" + f.Doc + "]"
		}
		parts = append(parts, s)
	}
	return strings.Join(parts, " ")
}

// The expected columns are a stored format: a table of an earlier release must get the same ones.
func TestEvolve(t *testing.T) {
	type fields = []schema.Field
	of := func(kind schema.Kind) *schema.Shape { return &schema.Shape{Kind: kind} }
	integer := of(schema.KindInt)
	long := of(schema.KindLong)
	text := of(schema.KindString)
	decimal := func(p, s int) *schema.Shape { return &schema.Shape{Kind: schema.KindDecimal, Precision: p, Scale: s} }
	mapOf := func(k, v *schema.Shape) *schema.Shape { return &schema.Shape{Kind: schema.KindMap, Key: k, Element: v} }
	record := func(f ...schema.Field) *schema.Shape { return &schema.Shape{Kind: schema.KindStruct, Fields: f} }
	f := func(name string, s *schema.Shape, aliases ...string) schema.Field {
		return schema.Field{Name: name, Shape: s, Aliases: aliases}
	}
	for _, c := range []struct {
		versions []fields
		want     string
	}{
		{[]fields{{f("a", integer)}, {f("a", long)}, {f("a", integer)}}, "a:long"},
		{[]fields{{f("a", long)}, {f("a", text)}, {f("a_2", text)}, {f("a", text)}},
			`a:long a_2:string[Source field: "a"] a_2_2:string[Source field: "a_2"]`},
		{[]fields{{f("a", text)}, {f("a", of(schema.KindJSON))}}, `a:string a_2:string[JSON text. Source field: "a"]`},
		{[]fields{{f("a", decimal(5, 2))}, {f("a", decimal(20, 2))}, {f("a", decimal(5, 1))}},
			`a:decimal(20,2) a_2:decimal(5,1)[Source field: "a"]`},
		{[]fields{{f("s", record(f("a", integer)))}, {f("t", record(f("b", long, "a"), f("c", text)), "s")}}, "s:struct<a:long c:string>"},
		{[]fields{{f("a", long)}, {f("b", long, "a"), f("a", long)}}, "a:long b:long"},
		{[]fields{{f("m", mapOf(integer, integer))}, {f("m", mapOf(integer, long))}, {f("m", mapOf(long, long))}},
			`m:map<key:int value:long> m_2:map<key:long value:long>[Source field: "m"]`},
		{[]fields{{f("id", long), f("ID", long), f("Kafka_Offset", long), f("_pos", long)}},
			`id:long ID_2:long[Source field: "ID"] Kafka_Offset_2:long[Source field: "Kafka_Offset"] _pos_2:long[Source field: "_pos"]`},
		{[]fields{{f("a.b c", long), f("", long), f("1", long), f("größe", long)}},
			`a_b_c:long[Source field: "a.b c"] _:long[Source field: ""] _1:long[Source field: "1"] größe:long`},
	} {
		s := BaseSchema()
		for _, v := range c.versions {
			s, _ = Evolve(s, record(v...))
		}
		if got := columnsOf(s.Fields[baseFields:]); got != c.want {
			t.Errorf("got  %s\nwant %s", got, c.want)
		}
	}

	name := strings.Repeat("x", 100000)
	shape := record(f(name+"a", long), f(name+"b", long))
	s, _ := Evolve(BaseSchema(), shape)
	_, routes, changed, _ := match(s, record(shape.Fields[1]))
	if size := len(columnsOf(s.Fields[baseFields:])); changed || routes[0].at != 1 || size > 1000 {
		t.Errorf("long names: changed %v, routes %v, %d bytes", changed, routes, size)
	}
}

func TestEvolveIgnoresMalformedShapes(t *testing.T) {
	for _, text := range []string{
		`null`, `{}`, `{"kind":"time"}`, `{"kind":"struct"}`, `{"kind":"struct","fields":[{"name":"a"}]}`, `{"kind":"list"}`,
		`{"kind":"map","element":{"kind":"int"}}`, `{"kind":"map","key":{"kind":"int"}}`,
		`{"kind":"map","key":{"kind":"list","element":{"kind":"int"}},"element":{"kind":"int"}}`,
		`{"kind":"decimal"}`, `{"kind":"decimal","precision":39}`, `{"kind":"decimal","precision":3,"scale":-1}`,
		strings.Repeat(`{"kind":"list","element":`, 200) + `{"kind":"int"}` + strings.Repeat("}", 200),
	} {
		var shape *schema.Shape
		if err := json.Unmarshal([]byte(text), &shape); err != nil {
			t.Fatal(err)
		}
		if s, changed := Evolve(BaseSchema(), shape); changed || len(s.Fields) != baseFields {
			t.Errorf("%.80s changed the schema", text)
		}
	}
}
