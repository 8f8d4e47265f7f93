package schema

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"chronik/actors/actortest/suite"
)

func nest(n int, before, inner, after string) string {
	return strings.Repeat(before, n) + inner + strings.Repeat(after, n)
}

func TestSchemaLimits(t *testing.T) {
	// Each subject references one with a longer name.
	endless := func(r Reference) (Definition, error) {
		if r.Subject[0] == 'L' {
			return define(JSON, "{}"+strings.Repeat(" ", MaxSize/2), r.Subject+"x"), nil
		}
		return define(JSON, "{}", r.Subject+"x"), nil
	}
	for _, c := range []struct {
		d    Definition
		want string
	}{
		{define(Avro, `"int"`+strings.Repeat(" ", MaxSize)), "the limit is"},
		{Definition{Text: `"int"`, Metadata: &Metadata{Sensitive: []string{strings.Repeat("x", MaxSize)}}}, "the limit is"},
		{define(JSON, "{}", "s"), "more than 256"},
		{define(JSON, "{}", "L"), "its references exceed"},
		{define(Avro, nest(500, `{"type":"array","items":`, `"int"`, "}")), "levels deep"},
		{define(JSON, nest(20_000, `{"not":`, `{}`, "}")), "levels deep"},
		{define(Avro, `{"type":"fixed","size":1,"name":"`+strings.Repeat("a.", 300)+`b"}`), "exceeds 512"},
		{define(Protobuf, nest(5000, "message M {", "", "}")), "levels deep"},
		{define(Protobuf, strings.Repeat(";", 300_000)), "tokens"},
		{define(Protobuf, chain(1001, "option a@ = 1;", "")), "options"},
		{define(JSON, `{"pattern":"`+strings.Repeat("a{1000}", 200)+`"}`), "instructions"},
		{define(JSON, `{"pattern":"(?i)`+strings.Repeat(`[B-\uffff]`, 200)+`"}`), "instructions"},
		{define(JSON, `{"pattern":"[`+strings.Repeat(`\\pL`, 4000)+`]"}`), "instructions"},
		{define(JSON, `{"pattern":"[`+strings.Repeat(`\\P{Alpha}`, 1000)+`]"}`), "instructions"},
		{define(JSON, `{"pattern":"a{999999999999}"}`), "when expanded"},
	} {
		_, err := Parse(c.d, endless)
		wantError(t, c.d.Text, err, c.want)
		if !errors.Is(err, ErrTooLarge) || errors.Is(err, ErrInvalid) {
			t.Errorf("%.60s: %v is of the wrong kind", c.d.Text, err)
		}
	}
}

// TestNoExponentialCost would not end if any of its 2^60 paths were walked.
func TestNoExponentialCost(t *testing.T) {
	doubling := `{"type":"record","name":"T0","fields":[{"name":"x","type":"null","default":null}]}`
	for i := range 60 {
		doubling = fmt.Sprintf(`{"type":"record","name":"T%d","fields":[{"name":"a","type":%s,"default":{}},{"name":"b","type":"T%d","default":{}}]}`, i+1, doubling, i)
	}
	for _, c := range []struct {
		typ            Type
		text, from, to string
	}{
		{Avro, doubling, `"null"`, `"int"`},
		{JSON, `{"$ref":"#/$defs/1","$defs":{` + chain(60, `"@":{"anyOf":[{"$ref":"#/$defs/^"},{"$ref":"#/$defs/^"}]}`, ",") + `,"61":{"type":"null"}}}`, "null", "string"},
		{Protobuf, chain(60, "message M@ { required M^ a = 1; required M^ b = 2; }", "") + "message M61 { optional bool x = 1; }", "bool", "float"},
	} {
		a, errA := ParseLax(define(c.typ, c.text), nil)
		b, errB := ParseLax(define(c.typ, strings.Replace(c.text, c.from, c.to, 1)), nil)
		if err := errors.Join(errA, errB); err != nil {
			t.Fatal(err)
		}
		if r := Check(a, b, Full, Strict); r.Compatible() || r.Problems[0].Code == "TOO_COMPLEX" || !Check(a, a, Full, Strict).Compatible() {
			t.Errorf("%s: got %v", c.typ, r)
		}
		if _, err := a.Encode(nil, []byte("{}")); err == nil || a.Validate(nil, []byte("1")) == nil {
			t.Errorf("%s: an invalid value passed", c.typ)
		}
	}
	diamonds := func(r Reference) (Definition, error) {
		a, b := "ax"+r.Name[1:], "bx"+r.Name[1:]
		if len(a) > 60 {
			return define(Protobuf, "package p;"), nil
		}
		return define(Protobuf, fmt.Sprintf("import public %q; import public %q;", a, b), a, b), nil
	}
	_, err := Parse(define(Protobuf, `import "a"; message M { optional X x = 1; }`, "a"), diamonds)
	wantError(t, "diamonds", err, "public imports")
}

func TestExhaustedWorkNeverPasses(t *testing.T) {
	for _, text := range []string{`{"not":{"$ref":"#/not"}}`, `{"not":{"pattern":"^(a*)*\\1b"}}`} {
		wantError(t, text, mustParse(t, JSON, text).Validate(nil, []byte(`"`+strings.Repeat("a", 60)+`"`)), "too many steps")
	}
	deep := `{"$ref":"#/$defs/1","$defs":{` + chain(2100, `"@":{"items":{"$ref":"#/$defs/^"}}`, ",") + `,"2101":%v}}`
	r := Check(mustParse(t, JSON, fmt.Sprintf(deep, false)), mustParse(t, JSON, fmt.Sprintf(deep, true)), Backward, Strict)
	if len(r.Problems) != 1 || r.Problems[0].Code != "TOO_COMPLEX" {
		t.Errorf("got %v", r)
	}
}

func TestProtobufDecodingIsBounded(t *testing.T) {
	s := mustParse(t, Protobuf, proto3(chain(500, "repeated M f@ = @;", "")))
	_, err := s.Decode(nil, []byte(strings.Repeat("\x0a\x00", 100_000)), MaxSize)
	wantError(t, "empty messages", err, "more than 100000 messages")
	_, err = s.Decode(nil, []byte(strings.Repeat("\xf8\x7f\x00", 300_000)), MaxSize)
	wantError(t, "unknown fields", err, "too many values")
}

func TestLargeSchemasFit(t *testing.T) {
	suite.Require(t, suite.Integration)
	for _, d := range []Definition{
		define(Avro, record(chain(5000, `{"name":"f@","type":["null","string"]}`, ","))),
		define(Avro, "["+chain(1000, `{"name":"E@","type":"record","fields":[]}`, ",")+"]"),
		define(Protobuf, proto3(chain(2000, "map<string, M> f@ = @;", ""))),
		define(JSON, `{"properties":{`+chain(5000, `"f@":{"oneOf":[{"type":"null"},{"type":"string"}]}`, ",")+`}}`),
		define(JSON, `{"$schema":"https://json-schema.org/draft/2020-12/schema","unevaluatedProperties":false,"properties":{`+chain(20, `"base@":{"type":"string"}`, ",")+
			`},"oneOf":[`+chain(200, `{"required":["kind"],"properties":{"kind":{"const":"c@"},"f@":{"type":"string"}}}`, ",")+`]}`),
		define(JSON, `{"allOf":[`+chain(100, `{"if":{"properties":{"kind":{"const":"c@"}}},"then":{"required":["f@"]}}`, ",")+`]}`),
		define(JSON, `{"oneOf":[`+chain(1000, `{"const":"c@"}`, ",")+`]}`),
		define(JSON, `{"oneOf":[`+chain(200, `{"type":"object","properties":{"kind":{"const":"c@"},"f@":{"type":"string"}}}`, ",")+`]}`),
	} {
		s := mustParse(t, d.Type, d.Text)
		for _, policy := range []Policy{Strict, Lenient} {
			if r := Check(s, s, Backward, policy); len(r.Problems)+len(r.Warnings) > 0 {
				t.Errorf("%.80s: %v", d.Text, r)
			}
		}
	}
}

func TestLargeUnions(t *testing.T) {
	for _, c := range []struct {
		branch, item string
		steps        int // for each item, at most
	}{
		{`{"type":"object","properties":{"id":{"type":"integer"},"kind":{"const":"k@"},"f@":{"type":"string"}}}`, `{"id":1,"kind":"k@","f@":"abc"}`, 50},
		{`{"allOf":[{"required":["id"]},{"required":["f@"]}]}`, `{"id":1,"f@":"abc"}`, 50},
		{`{"const":"k@"}`, `"k@"`, 50},
		{`{"properties":{"id":{"type":"integer"},"head":{"properties":{"kind":{"const":"k@"}}}}}`, `{"id":1,"head":{"kind":"k@"}}`, 5000},
	} {
		s := mustParse(t, JSON, `{"items":{"oneOf":[`+chain(200, c.branch, ",")+`]}}`)
		document, steps := "["+chain(5, chain(200, c.item, ","), ",")+"]", 1000*c.steps
		wantError(t, c.branch, s.ValidateWithin(nil, []byte(document), &steps), "")
		if s.Validate(nil, []byte("["+strings.ReplaceAll(c.item, "@", "0")+"]")) == nil {
			t.Errorf("%s: an unknown kind passed", c.branch)
		}
	}
	enum, constants := mustParse(t, JSON, `{"enum":[`+chain(1000, `"c@"`, ",")+`]}`), mustParse(t, JSON, `{"oneOf":[`+chain(1000, `{"const":"c@"}`, ",")+`]}`)
	if r := Check(constants, enum, Full, Strict); len(r.Problems)+len(r.Warnings) > 0 {
		t.Errorf("an enum as oneOf: %v", r)
	}
}

func TestUnionOfConstantsAndNestedObjects(t *testing.T) {
	s := mustParse(t, JSON, `{"anyOf":[`+chain(8, `{"const":@}`, ",")+`,{"type":"object","properties":{"next":{"$ref":"#"}}}]}`)
	document := nest(200, `{"next":`, `{"text":"`+strings.Repeat("a", 100_000)+`"}`, "}")
	wantError(t, "a valid document", s.Validate(nil, []byte(document)), "")
}

func TestMemoryEstimate(t *testing.T) {
	suite.Require(t, suite.Integration)
	heap := func() int {
		var stats runtime.MemStats
		runtime.GC()
		runtime.GC() // empties pools
		runtime.ReadMemStats(&stats)
		return int(stats.HeapAlloc)
	}
	for _, s := range append(orderSchemas(t), mustParse(t, Protobuf, proto3(chain(100, "int32 f@ = @;", ""))),
		mustParse(t, Protobuf, proto3("")), mustParse(t, JSON, `{"pattern":"^\\p{L}{1,300}$"}`)) {
		var kept [30]*Schema
		before := heap()
		for i := range kept {
			kept[i] = mustParse(t, s.Type(), s.Canonical().Text)
		}
		actual := (heap() - before) / len(kept)
		t.Logf("%s: %d bytes, estimated %d", s.Type(), actual, s.Memory())
		if s.Memory() < actual*3/4 || s.Memory() > 4*actual {
			t.Error("the estimate is far off")
		}
		runtime.KeepAlive(&kept)
	}
}

func TestPaddedNumbersCostSteps(t *testing.T) {
	padded := "[1." + strings.Repeat("0", 100_000) + "]"
	s := mustParse(t, JSON, `{"allOf":[`+chain(2000, `{"const":[1]}`, ",")+`]}`)
	wantError(t, "short", s.Validate(nil, []byte("[1.0]")), "")
	wantError(t, "padded", s.Validate(nil, []byte(padded)), "too many steps")
}
