package schema

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

// exercise runs every operation, with data as both a payload and JSON.
func exercise(t *testing.T, s *Schema, data []byte) {
	invalid := s.Validate(nil, data)
	_ = s.CanRead(s, nil, data)
	_, _, _ = walk(t, s, nil, data)
	if out, err := s.Decode(nil, data, 1<<16); err == nil && (!json.Valid(out) || (invalid != nil && s.Type() != JSON)) {
		t.Fatalf("decoded to %s; validation: %v", out, invalid)
	}
	if payload, err := s.Encode(nil, data); err == nil {
		wantError(t, string(data), s.Validate(nil, payload), "")
	}
}

func fuzzSchemas(f *testing.F, typ Type, seeds ...string) {
	for _, text := range seeds {
		f.Add(text, []byte(order))
		f.Add(text, []byte(`"abab"`))
	}
	other := mustParse(f, typ, seeds[0])
	f.Fuzz(func(t *testing.T, text string, data []byte) {
		if typ == Protobuf && text != "" && text[0] == '\n' { // a descriptor
			text = base64.StdEncoding.EncodeToString([]byte(text))
		}
		_, strict := Parse(define(typ, text), nil)
		s, err := ParseLax(define(typ, text), nil)
		if err != nil {
			if strict == nil {
				t.Fatalf("only lax parsing fails: %v", err)
			}
			return
		}
		if strict == nil {
			checkInvariants(t, s)
		}
		Check(s, other, Full, Strict)
		exercise(t, s, data)
	})
}

func FuzzAvroSchema(f *testing.F) {
	fuzzSchemas(f, Avro, append([]string{avroOrder, avroDecimal}, avroCorners...)...)
}

func FuzzProtobufSchema(f *testing.F) {
	seeds := []string{proto3(`map<string, M> m = 1 [(x) = {a: 1}]; oneof o { int32 a = 2; } message N {}`)}
	for _, name := range []string{"order", "legacy", "editions"} {
		descriptor, _ := base64.StdEncoding.DecodeString(readFile(f, name+".python.txt"))
		seeds = append(seeds, readFile(f, name+".proto"), string(descriptor), strings.Replace(string(descriptor), `\377`, `\37?`, 1))
	}
	fuzzSchemas(f, Protobuf, seeds...)
}

func FuzzJSONSchema(f *testing.F) {
	seeds := []string{jsonOrder, fmt.Sprintf(`{"pattern":%q}`, `^(?=a)(?<n>[\u0061\s]|b)+(?<!c)\1\k<n>\p{L}{0,1001}[\P{IsAlpha}-]`)}
	for seed := range 20 {
		seeds = append(seeds, randomJSONSchema(newDice(seed, false), allKeywords, 0))
	}
	fuzzSchemas(f, JSON, seeds...)
}

func FuzzRecord(f *testing.F) {
	schemas := orderSchemas(f)
	for _, s := range schemas {
		f.Add(append(AppendPrefix(nil, s.Type(), 1, nil), mustEncode(f, s, order)...))
	}
	schemas = append(schemas, mustParse(f, Protobuf, readFile(f, "legacy.proto")), mustParse(f, Avro, `["int",`+avroDecimal+`]`))
	f.Fuzz(func(t *testing.T, data []byte) {
		frame, err := ParseFrame(nil, data)
		if err != nil {
			return
		}
		for _, s := range schemas {
			if indexes, payload, err := frame.Payload(s.Type()); err == nil {
				s.RecordName(indexes)
				_, _, _ = walk(t, s, indexes, payload)
				exercise(t, s, payload)
			}
			exercise(t, s, data[5:])
		}
	})
}
