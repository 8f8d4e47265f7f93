package schema

import (
	"cmp"
	"errors"
	"strings"
	"sync"
	"testing"

	"chronik/actors/actortest/suite"
)

const (
	avroDecimal = `{"type":"bytes","logicalType":"decimal","precision":20,"scale":2}`
	avroOrder   = `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},{"name":"customer_name","type":"string"},
		{"name":"note","type":["null","string"],"default":null},
		{"name":"items","type":{"type":"array","items":{"type":"record","name":"Item","fields":[
			{"name":"sku","type":"string"},{"name":"count","type":"int"},{"name":"price","type":"double"}]}}},
		{"name":"totals","type":{"type":"map","values":"long"}},{"name":"status","type":{"type":"enum","name":"S","symbols":["NEW","PAID"]}},
		{"name":"at","type":{"type":"long","logicalType":"timestamp-millis"}},{"name":"parent","type":["null","Order"],"default":null}]}`
	jsonOrder = `{"type":"object","required":["id"],"properties":{"id":{"type":"integer"},"customer_name":{"type":"string","maxLength":99},
		"note":{"oneOf":[{"type":"null"},{"type":"string"}]},"items":{"items":{"additionalProperties":false,"properties":{
		"sku":{"pattern":"^SKU"},"count":{"type":"integer","minimum":1},"price":{"type":"number"}}}},"status":{"enum":["NEW","PAID"]}}}`
	order = `{"id":9007199254740993,"customer_name":"Ada Lovelace","note":"leave at the door","items":[{"sku":"SKU-10001","count":2,"price":9.5},
		{"sku":"SKU-10002","count":1,"price":120},{"sku":"SKU-10003","count":300,"price":0.25}],"totals":{"net":21400,"tax":4066},
		"status":"PAID","at":"2030-01-31T12:00:00Z"}`
)

func orderSchemas(t testing.TB) []*Schema {
	return []*Schema{mustParse(t, Avro, avroOrder), mustParse(t, Protobuf, readFile(t, "order.proto")), mustParse(t, JSON, jsonOrder)}
}

func TestJSONForms(t *testing.T) {
	for _, c := range []struct {
		typ                      Type
		schema, in, payload, out string // an empty payload is not compared; an empty out equals in
	}{
		{Avro, `"long"`, `-9223372036854775808`, "\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01", ""},
		{Avro, `{"type":"array","items":"int"}`, `[3,2.7e1]`, "\x04\x06\x36\x00", "[3,27]"},
		{Avro, `{"type":"map","values":"float"}`, `{"a":0.1,"b":"-Infinity"}`, "", ""},
		{Avro, `"bytes"`, `"\u0000ÿ"`, "\x00\xff", ""},
		{Avro, `["null","bytes"]`, `"a"`, "\x02\x02a", ""},
		{Avro, `{"type":"bytes","logicalType":"decimal","precision":4}`, `513`, "\x02\x01", ""},
		{Avro, avroDecimal, `-1.28`, "\x80", ""},
		{Avro, avroDecimal, `1.28`, "\x00\x80", ""},
		{Avro, avroDecimal, `123456789012345678.9`, "", "123456789012345678.90"},
		{Avro, `{"type":"fixed","name":"F","size":2,"logicalType":"decimal","precision":4}`, `-1`, "\xff\xff", ""},
		{Avro, `{"type":"int","logicalType":"date"}`, `"1969-12-31"`, "\x01", "-1"},
		{Avro, `["null","string"]`, `{"string":"a"}`, "\x02\x02a", `"a"`},
		{Avro, `["null",{"type":"map","values":"int"}]`, `{"map":1}`, "", ""},
		{Avro, `["int","long"]`, `{"long":1}`, "\x02\x02", ""},
		{Avro, `["int","float","double"]`, `0.123456789012`, "", `{"double":0.123456789012}`},
		{Avro, `["double","long"]`, `9007199254740993`, "", `{"long":9007199254740993}`},
		{Avro, record(`{"name":"a","type":` + avroDecimal + `,"default":"\u0001"}`), `{}`, "\x02\x01", `{"a":0.01}`},
		{Protobuf, proto3("int32 a_b = 1; string s = 2; M m = 3;"), `{"aB":150}`, "\x08\x96\x01", `{"a_b":150,"s":""}`},
		{Protobuf, readFile(t, "order.proto"), `{"id":-9007199254740993,"customer_name":"é","items":[],"totals":{"a":1,"b":2},"card":"","status":7,` +
			`"at":"2030-01-31T12:00:00Z","marks":[-1],"raw":"AP8=","extra":{"@type":"x/shop.v1.Order.Item","sku":"","count":1,"price":"NaN"},` +
			`"big":18446744073709551615}`, "", ""},
		{Protobuf, readFile(t, "legacy.proto"), `{"id":1,"Part":[{"name":"x"}],"codes":[1],"[more]":{"id":2,"Part":[],"codes":[]}}`, "", ""},
		{Protobuf, readFile(t, "editions.proto"), `{"next":{"id":0,"text":""},"text":""}`, "\x13\x08\x00\x14", ""},
		{Protobuf, `import "google/protobuf/struct.proto"; message M { optional google.protobuf.Struct s = 1; }`, `{"s":{"a":[1,null]}}`, "", ""},
		{JSON, `{}`, `{ "b": 9007199254740993, "a": 1.10 }`, "", `{"b":9007199254740993,"a":1.10}`},
	} {
		s, want := mustParse(t, c.typ, c.schema), cmp.Or(c.out, c.in)
		payload := mustEncode(t, s, c.in)
		out, err := s.Decode(nil, payload, len(want))
		if string(out) != want || (c.payload != "" && string(payload) != c.payload) {
			t.Errorf("%s: got %q, %s, %v", c.in, payload, out, err)
		}
		if _, err := s.Decode(nil, payload, len(want)-1); !errors.Is(err, ErrTooLarge) {
			t.Errorf("%s beyond the limit: got %v", c.in, err)
		}
	}
	if out, err := mustParse(t, Protobuf, proto3("")).Decode(nil, []byte{8, 1}, 100); string(out) != `{"@unknown":"CAE="}` {
		t.Errorf("unknown field: got %s, %v", out, err)
	}
}

func TestEncodeLosesNothingSilently(t *testing.T) {
	for _, s := range orderSchemas(t) {
		for _, c := range [][3]string{
			{`"count":1`, `"count":1.5`, "count"}, {`"count":1`, `"count":1,"cuont":1`, "cuont"}, {`"count":1`, `"count":1,"count":2`, "duplicate key"},
			{"PAID", "LOST", "status"}, {"Ada", "\xe9", "UTF-8"}, {"Ada", `\ud800`, "surrogate"}, {`Z"}`, `Z"} {}`, "invalid JSON"},
		} {
			_, err := s.Encode(nil, []byte(strings.Replace(order, c[0], c[1], 1)))
			wantError(t, string(s.Type())+c[1], err, c[2])
		}
	}
	for _, c := range [][3]string{
		{`"int"`, "2147483648", "range of int"}, {`"long"`, "1e999999999999", "range of long"}, {`"float"`, "1e39", "range of float"},
		{avroDecimal, "0.001", "does not fit"}, {avroDecimal, `"1.5"`, "expected a number"}, {`"bytes"`, `"€"`, "not a byte"},
		{record(`{"name":"f","type":"string","default":null}`), "{}", `"f": missing, and its default is invalid`},
		{avroOrder, "{}", `"id": missing`}, {avroOrder, strings.Replace(order, "00Z", "00.0001Z", 1), "more precise"},
	} {
		_, err := mustParse(t, Avro, c[0]).Encode(nil, []byte(c[1]))
		wantError(t, c[1], err, c[2])
	}
}

func TestEncodeStandard(t *testing.T) {
	const (
		decimal = `{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}`
		maps    = `["null",{"type":"map","values":{"type":"map","values":"int"}}]`
	)
	for _, c := range [][3]string{ // no payload means a refusal
		{decimal, "12.34", "\x04\xd2"}, {decimal, `"12.34"`}, {decimal, `"\u0004\u00d2"`},
		{`[` + decimal + `,"string"]`, `"a"`, "\x02\x02a"}, {maps, `{"map":{}}`, "\x02\x00"},
		{`["null",{"type":"map","values":"string"}]`, `{"map":"x"}`, "\x02\x02\x06map\x02x\x00"},
	} {
		got, err := mustParse(t, Avro, c[0]).EncodeStandard(nil, []byte(c[1]))
		if string(got) != c[2] || (err != nil) != (c[2] == "") {
			t.Errorf("%s as %s: %q, %v", c[1], c[0], got, err)
		}
	}
}

func TestEncodeLenient(t *testing.T) {
	const decimal = `{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}`
	fields := record(`{"name":"n","aliases":["old"],"type":"int","default":0}`)
	for _, c := range [][3]string{ // no payload means a refusal
		{decimal, "12.34", "\x04\xd2"}, {decimal, `"\u0004\u00d2"`, "\x04\xd2"}, {decimal, `"12.34"`}, {decimal, `""`},
		{`[` + decimal + `,"string"]`, `"a"`, "\x02\x02a"}, {`["null",` + decimal + `]`, `{"bytes":"\u00ff"}`, "\x02\x02\xff"},
		{`{"type":"fixed","name":"F","size":2,"logicalType":"decimal","precision":4}`, `"\u0004\u00d2"`, "\x04\xd2"},
		{fields, `{"n":1,"extra":{}}`, "\x02"}, {fields, `{"old":1}`, "\x02"}, {fields, `{}`, "\x00"}, {fields, `{"m":1}`},
	} {
		got, err := mustParse(t, Avro, c[0]).EncodeLenient(nil, []byte(c[1]))
		if string(got) != c[2] || (err != nil) != (c[2] == "") {
			t.Errorf("%s as %s: %q, %v", c[1], c[0], got, err)
		}
	}
}

func TestEncodeLenientNamesMissingField(t *testing.T) {
	_, err := mustParse(t, Avro, record(`{"name":"count","type":"int","default":0}`)).EncodeLenient(nil, []byte(`{"extra":1}`))
	if err == nil || !strings.Contains(err.Error(), `"count": missing`) || !strings.Contains(err.Error(), `"extra"`) {
		t.Error(err)
	}
}

func TestValidate(t *testing.T) {
	const ints, nulls = `{"type":"array","items":"int"}`, `{"type":"array","items":"null"}`
	for _, c := range []struct {
		typ                   Type
		schema, payload, want string
	}{
		{Avro, `"int"`, "\x00\x00", "ends at byte 1 of 2"},
		{Avro, `"int"`, "\x80\x80\x80\x80\x10", "invalid int"},
		{Avro, `"boolean"`, "\x02", "invalid boolean"},
		{Avro, `["bytes"]`, "\x00\x01", "invalid bytes"},
		{Avro, `"bytes"`, "hello", ""},
		{Avro, avroDecimal, "\x01", ""},
		{Avro, `["null"]`, "\x02", "no branch"},
		{Avro, `{"type":"enum","name":"E","symbols":["A"]}`, "\x01", "no symbol"},
		{Avro, ints, "\x01\x02\x00\x02\x00\x00", ""},
		{Avro, ints, "\x01\x04\x00\x00", "declares 2 bytes"},
		{Avro, nulls, "\xfe\xff\xff\x0f\x00", "too many values"},
		{Avro, `{"type":"array","items":{"type":"map","values":` + nulls + `}}`, "\x04" + strings.Repeat("\x02\x00\xd0\x0f\x00\x00", 2) + "\x00", "too many values"},
		{Avro, record(`{"name":"r","type":["null","R"]}`), strings.Repeat("\x02", MaxDepth) + "\x00", "levels deep"},
		{Protobuf, proto3("int32 a = 1;"), "\x10\x01", ""},
		{Protobuf, proto3("int32 a = 1;"), "\x0a\x00", `"a": has wire type 2`},
		{Protobuf, proto3("repeated fixed32 a = 1;"), "\x0a\x01x", `"a": truncated`},
		{Protobuf, proto3(""), "\x00", "field tag"},
		{Protobuf, proto3(""), "\x0b", "does not end"},
		{Protobuf, proto3(""), strings.Repeat("\x0b", 200) + strings.Repeat("\x0c", 200), "levels deep"},
		{Protobuf, proto2("required int32 a = 1;"), "", `"a": required`},
		{Protobuf, proto2("optional string a = 1;"), "\x0a\x01\xff", ""},
		{Protobuf, readFile(t, "editions.proto"), "\x1a\x01\xff", ""},
		{JSON, jsonOrder, `{"id":1,"items":[{},{"count":0}]}`, `"items[1].count": violates minimum 1`},
		{JSON, jsonOrder, `{"id":1,"note":1}`, `"note": expected null or string, got integer`},
		{JSON, `{"minimum":1,"exclusiveMinimum":true}`, `1`, "exclusiveMinimum"},
		{JSON, `{"multipleOf":0.01,"minimum":1}`, `1e999999999`, ""},
	} {
		s := mustParse(t, c.typ, c.schema)
		wantError(t, c.payload, s.Validate(nil, []byte(c.payload)), c.want)
		if _, _, err := walk(t, s, nil, []byte(c.payload)); c.want != "" {
			wantError(t, c.payload, err, c.want)
		}
	}
	for _, s := range orderSchemas(t)[:2] {
		payload := mustEncode(t, s, order)
		wantError(t, string(s.Type()), s.Validate(nil, []byte(strings.Replace(string(payload), "10002", "1000\xff", 1))), `"items[1].sku"`)
		if n := testing.AllocsPerRun(10, func() { _ = s.Validate(nil, payload) }); n != 0 {
			t.Errorf("%s: %v allocations", s.Type(), n)
		}
	}
}

func TestCanRead(t *testing.T) {
	nullable, enum := record(`{"name":"x","type":"string","default":"y"},{"name":"a","type":["null","int"]}`), `{"type":"enum","name":"E","symbols":`
	for _, c := range []struct {
		typ                         Type
		writer, reader, value, want string
	}{
		{Avro, nullable, record(`{"name":"b","aliases":["a"],"type":["string","long"]}`), `{"a":1}`, ""},
		{Avro, nullable, record(`{"name":"a","type":"int"}`), `{"a":null}`, `"a": written as null`},
		{Avro, nullable, record(`{"name":"b","type":"int"}`), `{"a":1}`, `"b": missing`},
		{Avro, enum + `["A","B"]}`, enum + `["B"]}`, `"B"`, ""},
		{Avro, enum + `["A","B"]}`, enum + `["B"]}`, `"A"`, `symbol "A"`},
		{Avro, `"bytes"`, `"string"`, `"ÿ"`, "UTF-8"},
		{Avro, `"bytes"`, `["null","string"]`, `"hello"`, ""},
		{Avro, record(""), record(`{"name":"f","type":"string","default":null}`), `{}`, "its default is not a valid string"},
		{Protobuf, proto3("int32 a = 1; M m = 2;"), proto3("sint32 a = 1; M m = 2;"), `{"m":{}}`, ""},
		{Protobuf, proto3("int32 a = 1; M m = 2;"), proto3("sint32 a = 1; M m = 2;"), `{"m":{"a":1}}`, `"m.a": written as int32`},
		{Protobuf, proto3(""), "message N {}", `{}`, "written as message M"},
		{JSON, `{}`, jsonOrder, `{}`, `"id": required`},
	} {
		writer := mustParse(t, c.typ, c.writer)
		wantError(t, c.reader, mustParse(t, c.typ, c.reader).CanRead(writer, nil, mustEncode(t, writer, c.value)), c.want)
	}
}

func TestConcurrentUse(t *testing.T) {
	var group sync.WaitGroup
	for _, s := range orderSchemas(t) {
		for range 4 {
			group.Go(func() {
				payload, encodeErr := s.Encode(nil, []byte(order))
				_, decodeErr := s.Decode(nil, payload, MaxSize)
				_, walkErr := s.Walk(nil, payload, targetOf(t, s), discard{})
				_, parseErr := Parse(s.Normalized(), nil)
				wantError(t, string(s.Type()), errors.Join(encodeErr, decodeErr, walkErr, parseErr, s.CanRead(s, nil, payload)), "")
			})
		}
	}
	group.Wait()
}

func validating(s *Schema) func(*testing.B) {
	return func(b *testing.B) {
		payload := mustEncode(b, s, order)
		b.SetBytes(int64(len(payload)))
		b.ReportAllocs()
		for b.Loop() {
			if err := s.Validate(nil, payload); err != nil {
				b.Fatal(err)
			}
		}
	}
}

func BenchmarkValidate(b *testing.B) {
	for _, s := range orderSchemas(b) {
		b.Run(string(s.Type()), validating(s))
	}
}

func TestValidationRate(t *testing.T) {
	suite.Require(t, suite.Benchmark)
	for _, s := range orderSchemas(t) {
		r := testing.Benchmark(validating(s))
		rate := float64(r.Bytes) * float64(r.N) / 1e6 / r.T.Seconds()
		t.Logf("%s: %.0f MB/s with records of %d bytes", s.Type(), rate, r.Bytes)
		if s.Type() != JSON && rate < 100 {
			t.Errorf("%s: below 100 MB/s", s.Type())
		}
	}
}
