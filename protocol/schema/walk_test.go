package schema

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"chronik/actors/actortest/suite"
	"chronik/protocol/schema/internal/jsontree"
)

// shapeText writes a shape in short, such as {a:int,b:[string]}.
func shapeText(s *Shape) string {
	switch s.Kind {
	case KindStruct:
		var fields []string
		for _, f := range s.Fields {
			fields = append(fields, strings.Join(append([]string{f.Name}, f.Aliases...), "|")+":"+shapeText(f.Shape))
		}
		return "{" + strings.Join(fields, ",") + "}"
	case KindList:
		return "[" + shapeText(s.Element) + "]"
	case KindMap:
		return "<" + shapeText(s.Key) + "," + shapeText(s.Element) + ">"
	case KindDecimal:
		return fmt.Sprintf("decimal(%d,%d)", s.Precision, s.Scale)
	}
	return string(s.Kind)
}

// visited is a value that a recorder has seen. Nil is null.
type visited struct {
	shape *Shape
	text  string     // of a leaf
	parts []*visited // a Struct has one for each field
	field int        // the last one
	due   bool       // its value has not come yet
}

func (v *visited) String() string {
	if v == nil {
		return "null"
	}
	var parts []string
	for i, p := range v.parts {
		switch {
		case v.shape.Kind != KindStruct:
			parts = append(parts, p.String())
		case p != nil:
			parts = append(parts, v.shape.Fields[i].Name+"="+p.String())
		}
	}
	if v.shape.Kind == KindStruct || v.shape.Element != nil {
		return "(" + strings.Join(parts, " ") + ")"
	}
	return v.text
}

// recorder is a Visitor that checks the contract.
type recorder struct {
	t       testing.TB
	open    []*visited // the first is a list for the root
	failure error
}

func (r *recorder) require(ok bool, what string) {
	if !ok {
		r.t.Fatalf("%s, after %s", what, r.open[0])
	}
}

// add places the next value, which must have one of the kinds; none means null.
func (r *recorder) add(text string, kinds ...Kind) *visited {
	parent := r.open[len(r.open)-1]
	v := &visited{shape: parent.shape.Element, text: text, field: -1}
	switch {
	case parent.shape.Kind == KindStruct:
		r.require(parent.due, "a value without a field")
		v.shape, parent.due = parent.shape.Fields[parent.field].Shape, false
	case parent.shape.Kind == KindMap && len(parent.parts)%2 == 0:
		v.shape = parent.shape.Key
		r.require(len(kinds) > 0, "a null key")
	}
	r.require(len(kinds) == 0 || slices.Contains(kinds, v.shape.Kind), fmt.Sprintf("%v for %s", kinds, v.shape.Kind))
	if len(kinds) == 0 {
		v = nil
	}
	if parent.shape.Kind == KindStruct {
		parent.parts[parent.field] = v
	} else {
		parent.parts = append(parent.parts, v)
	}
	return v
}

func (r *recorder) Fail(reason string) { r.failure = &PayloadError{Reason: reason} }
func (r *recorder) Null()              { r.add("") }
func (r *recorder) Bool(b bool)        { r.add(fmt.Sprint(b), KindBoolean) }

func (r *recorder) Int(x int64) {
	kind := r.add(fmt.Sprint(x), KindInt, KindLong, KindDate, KindTimestamp, KindLocalTimestamp).shape.Kind
	r.require(x == int64(int32(x)) || (kind != KindInt && kind != KindDate), "beyond 32 bits")
}

func (r *recorder) Float(x float64) {
	kind := r.add(fmt.Sprint(x), KindFloat, KindDouble).shape.Kind
	r.require(kind == KindDouble || x == float64(float32(x)) || math.IsNaN(x), "beyond 32 bits")
}

func (r *recorder) Bytes(b []byte) {
	switch v := r.add(string(b), KindDecimal, KindString, KindBinary, KindJSON); v.shape.Kind {
	case KindDecimal:
		r.require(len(b) > 0 && len(b) <= 16, "the size of a decimal")
		x := new(big.Int).SetBytes(b)
		x.Sub(x, new(big.Int).Lsh(big.NewInt(int64(b[0]>>7)), uint(8*len(b))))
		v.text = x.String()
		r.require(len(strings.TrimPrefix(v.text, "-")) <= v.shape.Precision, "beyond the precision")
	case KindString:
		r.require(utf8.Valid(b), "not UTF-8")
	case KindJSON:
		var compact bytes.Buffer
		r.require(utf8.Valid(b) && json.Compact(&compact, b) == nil && compact.Len() == len(b), "not compact JSON")
	}
}

func (r *recorder) Begin() {
	v := r.add("", KindStruct, KindList, KindMap)
	v.parts = make([]*visited, len(v.shape.Fields))
	r.open = append(r.open, v)
}

func (r *recorder) Field(i int) {
	v := r.open[len(r.open)-1]
	r.require(!v.due && v.field < i && i < len(v.shape.Fields), "a field out of order")
	v.field, v.due = i, true
}

func (r *recorder) End() {
	v := r.open[len(r.open)-1]
	r.require(len(r.open) > 1 && !v.due, "an early end")
	keys := map[string]bool{}
	for i := 0; v.shape.Kind == KindMap && i < len(v.parts); i += 2 {
		r.require(!keys[v.parts[i].text] && i+1 < len(v.parts), "a repeated key, or one without a value")
		keys[v.parts[i].text] = true
	}
	r.open = r.open[:len(r.open)-1]
}

// walk runs Walk, and checks what holds for every payload. It also returns the failure of a part as an error.
func walk(t testing.TB, s *Schema, indexes []int, payload []byte) (_ *visited, undeclared bool, err error) {
	t.Helper()
	shape, err := s.Shape(indexes, payload)
	if err != nil {
		return nil, false, err
	}
	root := &visited{shape: &Shape{Kind: KindList, Element: shape}}
	r := recorder{t: t, open: []*visited{root}}
	loss, err := s.Walk(indexes, payload, shape.Target(), &r)
	if _, ok := errors.AsType[*PayloadError](err); err != nil && !ok && !errors.Is(err, ErrTooLarge) {
		t.Fatalf("%q: %v is of the wrong kind", payload, err)
	}
	if err != nil {
		return nil, false, err
	}
	if err := s.Validate(indexes, payload); err != nil {
		t.Fatalf("%q was walked despite: %v", payload, err)
	}
	r.require(len(r.open) == 1 && len(root.parts) == 1, "not one value")
	return root.parts[0], loss.Undeclared, r.failure
}

func logical(typ, name string) string { return `{"type":"` + typ + `","logicalType":"` + name + `"}` }

func withImports(text string) string {
	for _, name := range wellKnownFiles {
		text += `import "google/protobuf/` + name + `.proto";`
	}
	return strings.ReplaceAll(text, "G.", "google.protobuf.")
}

func TestWalk(t *testing.T) {
	decimal := func(precision int) string {
		return fmt.Sprintf(`{"type":"bytes","logicalType":"decimal","precision":%d,"scale":1}`, precision)
	}
	nines, _ := new(big.Int).SetString(strings.Repeat("9", 38), 10)
	fixed := func(name string) string { return `{"type":"fixed","size":1,"name":"` + name + `"}` }
	for _, c := range []struct {
		typ                        Type
		schema, shape, input, want string // input is JSON, or a payload after "=". Want ends in "+" if undeclared, or is "!" and an error.
	}{
		{Avro, avroOrder, "{id:long,customer_name:string,note:string,items:[{sku:string,count:int,price:double}],totals:<string,long>," +
			"status:string,at:timestamp,parent:json}", order, "(id=9007199254740993 customer_name=Ada Lovelace note=leave at the door items=(" +
			"(sku=SKU-10001 count=2 price=9.5) (sku=SKU-10002 count=1 price=120) (sku=SKU-10003 count=300 price=0.25)) " +
			"totals=(net 21400 tax 4066) status=PAID at=1896091200000000)"},
		{Avro, record(`{"name":"r","aliases":["q"],"type":["R","null"]}`), "{r|q:json}", `{"r":{"r":null}}`, `(r={"r":null})`},
		{Avro, record(""), "json", "{}", "{}"},
		{Avro, `"null"`, "json", "null", "null"},
		{Avro, `"bytes"`, "binary", "=abc", "abc"},
		{Avro, `["int"]`, "int", "1", "1"},
		{Avro, `["int","null","string"]`, "{int:int,string:string}", `"a"`, "(string=a)"},
		{Avro, `["int","null","string"]`, "", "null", "null"},
		{Avro, "[" + fixed("a.F") + "," + fixed("b.F") + "," + fixed("b.G") + "]", "{a.F:binary,b.F:binary,G:binary}", "=\x02x", "(b.F=x)"},
		{Avro, `{"type":"map","values":"int"}`, "<string,int>", "=\x04\x02b\x02\x02a\x04\x02\x02b\x06\x00", "(a 2 b 3)"},
		{Avro, logical("int", "date"), "date", "-1", "-1"},
		{Avro, logical("int", "time-millis"), "long", "5", "5"},
		{Avro, logical("long", "time-micros"), "long", "5", "5"},
		{Avro, logical("long", "timestamp-nanos"), "long", "5", "5"},
		{Avro, logical("long", "timestamp-micros"), "timestamp", "5", "5"},
		{Avro, logical("long", "local-timestamp-millis"), "local", "-62135596800000", "-62135596800000000"},
		{Avro, logical("long", "local-timestamp-millis"), "", "-62135596800001", "!out of range"},
		{Avro, logical("long", "timestamp-micros"), "", "253402300799999999", "253402300799999999"},
		{Avro, logical("long", "timestamp-micros"), "", "253402300800000000", "!out of range"},
		{Avro, logical("int", "date"), "", "2932896", "2932896"},
		{Avro, logical("int", "date"), "", "2932897", "!out of range"},
		{Avro, logical("long", "timestamp-millis"), "timestamp", "9223372036854776", "!out of range"},
		{Avro, logical("long", "timestamp-millis"), "", "-9223372036854776", "!out of range"},
		{Avro, logical("int", "timestamp-millis"), "int", "5", "5"},
		{Avro, `{"type":"fixed","name":"U","size":16,"logicalType":"uuid"}`, "string", "=0123456789abcdef", "30313233-3435-3637-3839-616263646566"},
		{Avro, decimal(2), "decimal(2,1)", "=" + strings.Repeat("\xff", 20) + "\x9d", "-99"},
		{Avro, decimal(2), "", "=\x9c", "!more than 2 digits"},
		{Avro, decimal(2), "", "=\x64", "!more than 2 digits"},
		{Avro, decimal(3), "", "=\x00\x80", "128"},
		{Avro, decimal(2), "", "=", "!0 bytes"},
		{Avro, decimal(38), "", "=" + string(nines.Bytes()), nines.String()},
		{Avro, decimal(38), "", "=" + string(new(big.Int).Add(nines, big.NewInt(1)).Bytes()), "!more than 38"},
		{Avro, decimal(38), "", "=\x01" + strings.Repeat("\x00", 16), "!more than 38"},
		{Avro, decimal(39), "json", "1.5", "1.5"},

		{Protobuf, proto3("uint64 b = 2; uint32 a = 1; sint32 c = 3; optional bool d = 4; M m = 5; repeated float f = 6;"),
			"{a:long,b:decimal(20,0),c:int,d:boolean,m:json,f:[float]}", `{"a":4294967295,"b":18446744073709551615}`,
			"(a=4294967295 b=18446744073709551615 c=0 f=())"},
		{Protobuf, proto3("enum E { A = 0; } repeated E e = 1;"), "{e:[string]}", "=\x08\x00\x0a\x02\x07\x00\x10\x01", "(e=(A 7 A))+"},
		{Protobuf, proto3("map<fixed64, bool> m = 1;"), "{m:<decimal(20,0),boolean>}", "=\x0a\x00\x0a\x02\x10\x01", "(m=(0 true))"},
		{Protobuf, proto3("message N { int32 x = 1; int32 y = 2; } oneof o { N n = 1; int32 i = 2; }"), "",
			"=\x0a\x02\x08\x01\x10\x01\x0a\x02\x10\x02\x0a\x00", "(n=(x=0 y=2))"},
		{Protobuf, withImports(proto3("G.Timestamp t = 1; G.Int32Value w = 2; G.Struct s = 3; G.Any a = 4; G.Duration d = 5; G.Empty e = 6;")),
			"{t:timestamp,w:int,s:json,a:json,d:{seconds:long,nanos:int},e:json}",
			`{"t":"1969-12-31T23:59:59.0000019Z","w":0,"s":{"a":[1e20]},"a":{"@type":"x/M"},"d":"1.5s","e":{}}`,
			`(t=-999999 w=0 s={"a":[100000000000000000000]} a={"@type":"x/M"} d=(seconds=1 nanos=500000000) e={})`},
		{Protobuf, withImports(proto3("G.Timestamp t = 1;")), "", `{"t":{"nanos":-1}}`, `!the timestamp is out of range`},
		{Protobuf, proto2("enum E { A = 3; } map<int32, E> m = 1;"), "", "=\x0a\x00", "(m=(0 A))"},
		{Protobuf, proto2("repeated string s = 1;"), "", "=\x0a\x00\x0a\x01\xff", `!the string is not UTF-8`},
		{Protobuf, proto2("map<string, int32> m = 1;"), "", "=\x0a\x03\x0a\x01\xff", `!key is not UTF-8`},
		{Protobuf, readFile(t, "legacy.proto"), "{id:int,ratio:float,far:double,raw:binary,Part:[{name:string}],codes:[long],[more]:json}",
			`{"id":1,"Part":[{"name":"x"},{}]}`, "(id=1 Part=((name=x) ()) codes=())"},

		{JSON, jsonOrder, "{id:long,customer_name:string,note:string,items:[{sku:json,count:long,price:double}],status:string}",
			`{"note":null,"id":1e3,"items":[{"count":1.0,"sku":[ 1 ]}]}`, "(id=1000 items=((sku=[1] count=1)))"},
		{JSON, jsonOrder, "", `{"id":1,"more":2}`, "(id=1)+"},
		{JSON, jsonOrder, "", `{"id":1,"items":7}`, "(id=1)+"},
		{JSON, jsonOrder, "", `={}`, "!required"},
		{JSON, jsonOrder, "", `{"id":9223372036854775808}`, `!the integer is out`},
		{JSON, jsonOrder, "", `{"id":1e99}`, "!the integer is out"},
		{JSON, `{"type":["number","null"]}`, "double", "1e999", "!out of the range"},
		{JSON, `{"type":["number","string"]}`, "json", "1.10", "1.10"},
		{JSON, `{"type":"string","format":"date"}`, "date", `"1969-12-30"`, "-2"},
		{JSON, `{"type":"string","format":"date"}`, "", `"soon"`, "!expected a date"},
		{JSON, `{"type":"string","format":"date-time"}`, "timestamp", `"1970-01-01t00:59:60.5+01:00"`, "500000"},
		{JSON, `{"type":"string","format":"date-time"}`, "", `"1970-01-01"`, "!expected a date-time"},
		{JSON, `{"type":"object","additionalProperties":{"type":"boolean"}}`, "<string,boolean>", `={"a":true,"a":false}`, "(a false)"},
		{JSON, `{"type":"object","additionalProperties":false}`, "json", "{}", "{}"},
		{JSON, `{"type":"array","items":[{"type":"string"}]}`, "json", "[]", "[]"},
		{JSON, `{"anyOf":[{"$ref":"#/$defs/a"},{"type":"null"}],"$defs":{"a":{"properties":{"next":{"$ref":"#"}}}}}`, "{next:json}", `{"next":{}}`, "(next={})"},
		{JSON, `{"$ref":"#"}`, "json", "=1", "!too many steps"},
	} {
		s := mustParse(t, c.typ, c.schema)
		payload, raw := bytes.CutPrefix([]byte(c.input), []byte("="))
		if !raw {
			payload = mustEncode(t, s, c.input)
		}
		if shape, err := s.Shape(nil, payload); err != nil || (c.shape != "" && shapeText(shape) != c.shape) {
			t.Errorf("%s: got shape %s, %v", c.schema, shapeText(shape), err)
		}
		v, undeclared, err := walk(t, s, nil, payload)
		want, wantUndeclared := strings.CutSuffix(c.want, "+")
		if reason, fails := strings.CutPrefix(want, "!"); fails {
			wantError(t, c.input, err, reason)
		} else if err != nil || v.String() != want || undeclared != wantUndeclared {
			t.Errorf("%s\n%q: got %s, %t, %v", c.schema, c.input, v, undeclared, err)
		}
	}
}

func TestShapeFollowsThePayload(t *testing.T) {
	s := mustParse(t, Protobuf, proto3("map<int32, int32> m = 1; message A { int32 a = 1; } message B { string b = 1; }"))
	for payload, want := range map[string]string{"\x08\x01": "{a:int}", "\x0a\x01x": "{b:string}"} {
		v, _, err := walk(t, s, []int{0, 1}, []byte(payload))
		if again, _ := s.Shape([]int{0, 1}, []byte(payload)); err != nil || again != v.shape || shapeText(again) != want {
			t.Errorf("%q: got %s, %v", payload, v, err)
		}
	}
	_, _, err := walk(t, s, []int{0, 1}, nil)
	wantError(t, "ambiguous", err, "may be M.A or M.B")
}

func TestShapeLimits(t *testing.T) {
	wide := func(n int) string { return proto3(chain(n, "int32 f@ = @;", "")) }
	for text, want := range map[string]string{
		wide(MaxLeaves): "", wide(MaxLeaves + 1): "more than 1000",
		proto3(chain(501, "map<int32, int32> f@ = @;", "")):                                                          "more than 1000",
		chain(60, "message M@ { optional M^ a = 1; optional M^ b = 2; }", "") + "message M61 {}":                     "more than 1000",
		chain(60, "message M@ { optional M^ a = 1; optional M^ b = 2; }", "") + "message M61 { optional M1 m = 1; }": "more than 1000",
	} {
		_, _, err := walk(t, mustParse(t, Protobuf, text), nil, nil)
		wantError(t, text, err, want)
		if err != nil && !errors.Is(err, ErrTooLarge) {
			t.Errorf("%v is of the wrong kind", err)
		}
	}
	// A part that was cut short in one message is whole in the next.
	s := mustParse(t, Protobuf, `syntax = "proto3"; message A { M a = 1; N b = 2; } message N {`+chain(600, "int32 f@ = @;", "")+"} message M {"+
		chain(600, "int32 f@ = @;", "")+"}")
	if shape, err := s.Shape([]int{1}, nil); err != nil || len(shape.Fields) != 600 {
		t.Errorf("after a message that is too large: %v", err)
	}
	// The shared part fits at the top, but not further down.
	s = mustParse(t, Protobuf, `syntax = "proto3"; message M { M20 a = 1; M1 b = 2; }`+chain(40, "message M@ { M^ n = 1; }", "")+"message M41 { bool x = 1; }")
	want := "{a:" + nest(21, "{n:", "{x:boolean}", "}") + ",b:" + nest(31, "{n:", "json", "}") + "}"
	if shape, _ := s.Shape(nil, nil); shapeText(shape) != want {
		t.Errorf("got %s", shapeText(shape))
	}
	s = mustParse(t, Avro, nest(32, `{"type":"array","items":`, `["int","string"]`, "}"))
	if v, _, err := walk(t, s, nil, mustEncode(t, s, nest(32, "[", "1", "]"))); v.String() != nest(32, "(", `{"int":1}`, ")") {
		t.Errorf("got %s, %v", v, err)
	}
	s = mustParse(t, Protobuf, `syntax = "proto3"; message R { R r = 999;`+chain(900, "int32 f@ = @;", "")+"}"+chain(400, "message M@ { R r = 1; }", ""))
	if _, err := s.Shape([]int{400}, nil); !errors.Is(err, ErrTooLarge) || s.Memory() > 16<<20 {
		t.Errorf("many recursive messages: %v, with %d bytes", err, s.Memory())
	}
}

func TestWalkIsBounded(t *testing.T) {
	long := strings.Repeat("x", 400)
	for _, c := range []struct {
		typ             Type
		schema, payload string
	}{
		{Protobuf, proto3("repeated N n = 1; message N {" + chain(900, "int32 f@ = @;", "") + "}"), strings.Repeat("\x0a\x00", 2000)},
		{Protobuf, proto3("repeated M m = 1;" + chain(900, "int32 f@ = 1@;", "")), strings.Repeat("\x0a\x00", 2000)},
		{Protobuf, proto3("repeated E e = 1; enum E { " + long + " = 0; }"), strings.Repeat("\x08\x00", 8000)},
		{Avro, `{"type":"array","items":{"type":"enum","name":"E","symbols":["` + long + `"]}}`, "\x80\x7d" + strings.Repeat("\x00", 8001)},
		{Avro, record(`{"name":"` + long + `","type":{"type":"array","items":"R"}}`), "\x02\x80\x7d" + strings.Repeat("\x00", 8002)},
		{JSON, `{"items":{"properties":{` + chain(900, `"f@":{}`, ",") + `}}}`, "[" + chain(2000, "{}", ",") + "]"},
	} {
		s := mustParse(t, c.typ, c.schema)
		if _, err := s.Walk(nil, []byte(c.payload), targetOf(t, s), discard{}); !errors.Is(err, ErrTooLarge) {
			t.Errorf("%.60s: got %v", c.schema, err)
		}
	}
}

// agrees reports whether a visited value equals the one that Decode shows.
func agrees(typ Type, v *visited, shown json.RawMessage) bool {
	if v == nil {
		return shown == nil || string(shown) == "null"
	}
	var members map[string]json.RawMessage
	var items []json.RawMessage
	text := string(shown)
	_, _, _ = json.Unmarshal(shown, &members), json.Unmarshal(shown, &items), json.Unmarshal(shown, &text) // at most one fits
	ok := true
	switch v.shape.Kind {
	case KindStruct:
		if typ == Protobuf && shown[0] == '"' { // a Duration or FieldMask
			return true
		}
		for name, member := range members {
			i := slices.IndexFunc(v.shape.Fields, func(f Field) bool { return f.Name == name || strings.HasSuffix(name, "."+f.Name) })
			ok = ok && i >= 0 && agrees(typ, v.parts[i], member)
		}
		return ok && len(slices.DeleteFunc(slices.Clone(v.parts), func(p *visited) bool { return p == nil })) <= len(members)
	case KindList:
		return slices.EqualFunc(v.parts, items, func(p *visited, item json.RawMessage) bool { return agrees(typ, p, item) })
	case KindMap:
		for pair := range slices.Chunk(v.parts, 2) {
			ok = ok && agrees(typ, pair[1], members[pair[0].text])
		}
		return ok && len(v.parts) == 2*len(members)
	case KindJSON:
		tree, err := jsontree.Parse(shown) // evens out the escapes
		return err == nil && v.text == string(jsontree.Style{}.Append(nil, tree))
	case KindFloat, KindDouble:
		x, _ := strconv.ParseFloat(text, map[Kind]int{KindFloat: 32, KindDouble: 64}[v.shape.Kind])
		return v.text == fmt.Sprint(x)
	case KindInt, KindLong, KindDecimal:
		x, _ := new(big.Rat).SetString(fmt.Sprintf("%se-%d", v.text, v.shape.Scale))
		y, isNumber := new(big.Rat).SetString(text)
		return isNumber && x.Cmp(y) == 0
	case KindTimestamp:
		at, err := time.Parse(time.RFC3339, text)
		return err == nil && v.text == fmt.Sprint(at.UnixMicro())
	case KindBinary:
		if typ == Protobuf {
			return base64.StdEncoding.EncodeToString([]byte(v.text)) == text
		}
		return slices.EqualFunc([]byte(v.text), []rune(text), func(b byte, r rune) bool { return rune(b) == r })
	}
	return v.text == text
}

func TestWalkAgreesWithDecode(t *testing.T) {
	suite.Require(t, suite.Integration)
	for _, g := range generators[:3] {
		t.Run(g.name, func(t *testing.T) {
			seeds, records := suite.Size(t, g.seeds/5, 3*g.seeds), 0
			for seed := range seeds {
				d := newDice(seed, false)
				s, err := Parse(define(g.typ, g.schema(d)), nil)
				if err != nil {
					continue
				}
				generate := g.payloads(t, s)
				for range 20 {
					payload := generate(d)
					if g.typ != JSON {
						payload = disturb(d, payload, generate)
					}
					v, undeclared, err := walk(t, s, nil, payload)
					shown, decodeErr := s.Decode(nil, payload, MaxSize)
					if err != nil || undeclared {
						continue
					}
					records++
					if decodeErr != nil || !agrees(g.typ, v, shown) {
						t.Fatalf("seed %d: %s\n%q is shown as %s, %v, but walked as %s", seed, s.Canonical().Text, payload, shown, decodeErr, v)
					}
				}
			}
			if records < 2*seeds {
				t.Errorf("only %d records", records)
			}
		})
	}
}

func targetOf(t testing.TB, s *Schema) *Target {
	shape, err := s.Shape(nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	return shape.Target()
}

type discard struct{}

func (discard) Fail(string)   {}
func (discard) Null()         {}
func (discard) Bool(bool)     {}
func (discard) Int(int64)     {}
func (discard) Float(float64) {}
func (discard) Bytes([]byte)  {}
func (discard) Begin()        {}
func (discard) Field(int)     {}
func (discard) End()          {}

func TestWalkDoesNotAllocate(t *testing.T) {
	for _, s := range orderSchemas(t)[:2] {
		payload, least := mustEncode(t, s, order), math.Inf(1)
		target := targetOf(t, s)
		for range 20 { // with the race detector, a pool drops some of what it is given
			least = min(least, testing.AllocsPerRun(1, func() { _, _ = s.Walk(nil, payload, target, discard{}) }))
		}
		if least != 0 {
			t.Errorf("%s: %v allocations", s.Type(), least)
		}
	}
}
