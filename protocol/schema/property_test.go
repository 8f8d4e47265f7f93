package schema

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"

	"chronik/actors/actortest/suite"
)

// generator makes the schemas of a format, and payloads for them without the package's encoder.
type generator struct {
	name     string
	typ      Type
	seeds    int // in the quick suite
	schema   func(dice) string
	payloads func(*testing.T, *Schema) func(dice) []byte
}

var generators = []generator{
	{"Avro", Avro, 1500, randomAvroSchema, avroPayloads},
	{"Protobuf", Protobuf, 400, randomProto, protoPayloads},
	{"JSON", JSON, 2000, func(d dice) string { return randomJSONSchema(d, allKeywords, 0) }, jsonPayloads},
	{"Protobuf field", Protobuf, 2500, randomOneFieldProto, protoPayloads},
	{"JSON objects", JSON, 2000, func(d dice) string { return randomJSONSchema(d, objectKeywords, 0) }, jsonPayloads},
	{"JSON arrays", JSON, 1000, func(d dice) string { return randomJSONSchema(d, arrayKeywords, 0) }, jsonPayloads},
}

func TestCompatibleChangeReadsOldRecords(t *testing.T) {
	suite.Require(t, suite.Integration)
	for _, g := range generators {
		t.Run(g.name, func(t *testing.T) {
			seeds, changes := suite.Size(t, g.seeds, 10*g.seeds), 0
			for seed := range seeds {
				a, b := g.schema(newDice(seed, false)), g.schema(newDice(seed, true))
				old, errA := Parse(define(g.typ, a), nil)
				next, errB := Parse(define(g.typ, b), nil)
				if errA != nil || errB != nil || a == b {
					continue
				}
				if seed%2 == 0 { // noise favors neither side
					old, next = next, old
				}
				if r := Check(next, old, Backward, Strict); len(r.Problems)+len(r.Warnings) > 0 {
					continue
				}
				d := newDice(seed, false)
				generate := g.payloads(t, old)
				tried := 0
				for range 60 {
					payload := generate(d)
					if old.Validate(nil, payload) != nil {
						continue
					}
					tried = 1
					if err := next.CanRead(old, nil, payload); err != nil {
						t.Fatalf("seed %d\nold %s\nnew %s\n%q: %v", seed, old.Canonical().Text, next.Canonical().Text, payload, err)
					}
				}
				changes += tried
			}
			if changes < seeds/40 {
				t.Errorf("only %d compatible changes", changes)
			}
		})
	}
}

func TestShownRecordIsProducedAgain(t *testing.T) {
	for _, g := range generators[:3] {
		t.Run(g.name, func(t *testing.T) {
			seeds, records := suite.Size(t, g.seeds/5, 3*g.seeds), 0
			for seed := range seeds {
				d := newDice(seed, false)
				if s, err := Parse(define(g.typ, g.schema(d)), nil); err == nil {
					records += checkShown(t, s, nil, g.payloads(t, s), d)
				}
			}
			if records < 5*seeds {
				t.Errorf("only %d records", records)
			}
		})
	}
}

// checkShown shows some records and produces them again. It returns how many.
func checkShown(t *testing.T, s *Schema, indexes []int, generate func(dice) []byte, d dice) (records int) {
	t.Helper()
	for range 30 {
		payload := generate(d)
		shown, err := s.Decode(indexes, payload, MaxSize)
		if err != nil || s.Validate(indexes, payload) != nil {
			continue
		}
		records++
		if again, err := s.Encode(indexes, shown); err != nil || !bytes.Equal(again, payload) {
			t.Fatalf("%s\n%q is shown as %s, which gives\n%q, %v", s.Canonical().Text, payload, shown, again, err)
		}
	}
	return records
}

// Serializers register the file of a record's type, so a well-known file can be the schema itself.
func TestWellKnownTypesAreProducedAgain(t *testing.T) {
	forms := map[string]struct{ input, shown string }{
		"any":        {`{"@type":"x/google.protobuf.Any","value":{}}`, `{"type_url":"x/google.protobuf.Any","value":""}`},
		"duration":   {`"1.5s"`, `{"seconds":1,"nanos":500000000}`},
		"field_mask": {`"a,b"`, `{"paths":["a","b"]}`},
		"struct":     {`{"fields":true}`, `{"fields":true}`},
		"timestamp":  {`"1970-01-01T00:01:00Z"`, `{"seconds":60,"nanos":0}`},
		"wrappers":   {`1.5`, `{"value":1.5}`},
	}
	for _, name := range wellKnownFiles {
		file, err := protoregistry.GlobalFiles.FindFileByPath("google/protobuf/" + name + ".proto")
		if err != nil {
			t.Fatal(err)
		}
		s := mustParse(t, Protobuf, serialize(t, protodesc.ToFileDescriptorProto(file)))
		for i := range file.Messages().Len() {
			m := file.Messages().Get(i)
			generate := func(d dice) []byte { return randomProtoPayload(t, d, m, 0) }
			if checkShown(t, s, []int{i}, generate, newDice(i, false)) < 5 {
				t.Errorf("%s: too few records", m.Name())
			}
		}
		if c, ok := forms[name]; ok {
			if out, err := s.Decode(nil, mustEncode(t, s, c.input), MaxSize); string(out) != c.shown {
				t.Errorf("%s is shown as %s, %v; want %s", c.input, out, err, c.shown)
			}
		}
	}
}

func jsonPayloads(*testing.T, *Schema) func(dice) []byte {
	return func(d dice) []byte { return []byte(randomDocument(d, 0)) }
}

func randomAvroSchema(d dice) string {
	if d.roll(10) == 0 {
		return d.pick(`"bytes"`, `"string"`, avroDecimal, `["null",`+avroDecimal+`]`, `["null",{"type":"map","values":["int","string"]}]`)
	}
	text, _ := randomAvro(d, "T", nil, 0)
	return text
}

// avroWriter writes values of the canonical text of a schema.
type avroWriter struct {
	dice
	named map[string]map[string]any
	out   []byte
}

func avroPayloads(t *testing.T, s *Schema) func(dice) []byte {
	var root any
	if err := json.Unmarshal([]byte(s.Canonical().Text), &root); err != nil {
		t.Fatal(err)
	}
	named := map[string]map[string]any{}
	collectAvroNames(root, "", named)
	return func(d dice) []byte {
		w := avroWriter{dice: d, named: named}
		w.value(root, "", 0)
		if text := s.Canonical().Text; text == `"bytes"` || strings.HasPrefix(text, `{"type":"bytes"`) {
			return w.out[1:]
		}
		return w.out
	}
}

func collectAvroNames(typ any, space string, named map[string]map[string]any) {
	switch x := typ.(type) {
	case []any:
		for _, item := range x {
			collectAvroNames(item, space, named)
		}
	case map[string]any:
		if kind := x["type"]; kind == "record" || kind == "enum" || kind == "fixed" {
			if own, ok := x["namespace"].(string); ok {
				space = own
			}
			x["namespace"] = space
			named[strings.TrimPrefix(space+"."+x["name"].(string), ".")] = x
		}
		for _, key := range []string{"type", "fields", "items", "values"} {
			collectAvroNames(x[key], space, named)
		}
	}
}

func (w *avroWriter) long(n int) { w.out = binary.AppendVarint(w.out, int64(n)) }

func (w *avroWriter) text(s string) {
	w.long(len(s))
	w.out = append(w.out, s...)
}

func (w *avroWriter) value(typ any, space string, depth int) {
	x, _ := typ.(map[string]any)
	if branches, ok := typ.([]any); ok {
		i := w.roll(len(branches)) * min(1, max(0, 5-depth))
		w.long(i)
		w.value(branches[i], space, depth+1)
		return
	}
	if name, ok := typ.(string); ok {
		x = map[string]any{"type": name}
		for _, full := range []string{name, space + "." + name} {
			if w.named[full] != nil {
				x = w.named[full]
			}
		}
	}
	floats := []float64{0, math.Copysign(0, -1), 0.1, 1e30, math.Inf(-1), math.SmallestNonzeroFloat32}
	switch x["type"] {
	case "boolean":
		w.out = append(w.out, byte(w.roll(2)))
	case "int":
		w.long([]int{0, -1, math.MaxInt32}[w.roll(3)])
	case "long":
		w.long([]int{0, 1<<53 + 1, math.MinInt64}[w.roll(3)])
	case "float":
		w.out = binary.LittleEndian.AppendUint32(w.out, math.Float32bits(float32(floats[w.roll(len(floats))])))
	case "double":
		w.out = binary.LittleEndian.AppendUint64(w.out, math.Float64bits(floats[w.roll(len(floats))]))
	case "string":
		w.text(w.pick("", "é\"\x00😀", "NaN", "2030-01-31"))
	case "bytes":
		w.text(w.pick("\x00", "\x02\x01", "\x80", "\xff"))
	case "fixed":
		w.out = append(w.out, "\xff\x00"[:int(x["size"].(float64))]...)
	case "enum":
		w.long(w.roll(len(x["symbols"].([]any))))
	case "record":
		for _, f := range x["fields"].([]any) {
			w.value(f.(map[string]any)["type"], x["namespace"].(string), depth+1)
		}
	case "array", "map":
		w.items(x, space, depth)
	}
}

func (w *avroWriter) items(x map[string]any, space string, depth int) {
	keys := []string{"map", "int"}[:w.roll(3)] // like the names of branches
	if len(keys) > 0 {
		w.long(len(keys))
	}
	for _, key := range keys {
		if x["type"] == "map" {
			w.text(key)
			w.value(x["values"], space, depth+1)
		} else {
			w.value(x["items"], space, depth+1)
		}
	}
	w.long(0)
}

var wellKnownFiles = []string{"any", "duration", "empty", "field_mask", "struct", "timestamp", "wrappers"}

func randomProto(d dice) string {
	syntax := d.pick("proto2", "proto2", "proto3", "proto3", "2023")
	var text strings.Builder
	if syntax == "2023" {
		text.WriteString(`edition = "2023"; option features.utf8_validation = ` + d.pick("VERIFY", "NONE") + ";")
	} else {
		fmt.Fprintf(&text, "syntax = %q;", syntax)
	}
	for _, name := range wellKnownFiles {
		fmt.Fprintf(&text, `import "google/protobuf/%s.proto";`, name)
	}
	text.WriteString("enum E { A = 0; " + d.pick("", "B = 1;") + "}")
	for _, name := range []string{"M", "N"} {
		var fields, extensions string
		for i := 1; i <= 3; i++ {
			switch f := d.fork(); {
			case f.roll(6) == 0:
			case syntax == "proto2" && f.roll(6) == 0:
				fields += fmt.Sprintf("extensions %d;", i)
				extensions += fmt.Sprintf("extend %s { %s %s x%[1]s%[4]d = %[4]d; }", name, f.pick("optional", "repeated"), randomProtoType(f), i)
			default:
				fields += randomProtoField(f, syntax, randomProtoType(f), i)
			}
		}
		fmt.Fprintf(&text, "message %s { %s } %s", name, fields, extensions)
	}
	return text.String()
}

// randomOneFieldProto is so small that a rare change seldom comes with an incompatible one.
func randomOneFieldProto(d dice) string {
	syntax := d.pick("proto2", "proto3")
	field := randomProtoField(d, syntax, d.pick("string", "string", "bytes", "int32", "bool", "fixed32", "M"), 1)
	return fmt.Sprintf("syntax = %q; message M { %s }", syntax, field)
}

func randomProtoType(d dice) string {
	d = d.fork()
	return d.pick(d.pick("int32", "int64", "uint32", "uint64", "bool", "E"), d.pick("string", "string", "bytes"), d.pick("M", "N", "N"),
		d.pick("sint32", "sint64", "fixed32", "sfixed32", "fixed64", "float", "double"),
		"google.protobuf."+d.pick("Any", "Any", "Duration", "Empty", "FieldMask", "Struct", "Value", "ListValue", "NullValue", "Timestamp", "Int64Value", "BytesValue"))
}

func randomProtoField(d dice, syntax, typ string, number int) string {
	// Its JSON name may be the next field's own name.
	rest := fmt.Sprintf("f%d = %[1]d%s;", number, d.pick("", "", fmt.Sprintf(` [json_name = "f%d"]`, number%3+1)))
	switch d.roll(6) {
	case 0:
		return fmt.Sprintf("map<%s, %s> %s", d.pick("string", "int64", "bool", "uint32"), typ, rest)
	case 1:
		return fmt.Sprintf("oneof o%d { %s %s int32 other%[1]d = 1%[1]d; }", number, typ, rest)
	case 2:
		return "repeated " + typ + " " + rest
	}
	labels := map[string][]string{"proto2": {"optional", "optional", "required"}, "proto3": {"", "", "optional"}, "2023": {"", "", ""}}
	return d.pick(labels[syntax]...) + " " + typ + " " + rest
}

func protoPayloads(t *testing.T, s *Schema) func(dice) []byte {
	file := describe(t, s)
	return func(d dice) []byte { return randomProtoPayload(t, d, file.Messages().Get(0), 0) }
}

func randomProtoPayload(t *testing.T, d dice, m protoreflect.MessageDescriptor, depth int) []byte {
	value := dynamicpb.NewMessage(m)
	fillProto(t, d, value, m.ParentFile(), depth)
	return marshalProto(t, value)
}

func marshalProto(t *testing.T, m proto.Message) []byte {
	payload, err := proto.MarshalOptions{Deterministic: true, AllowPartial: true}.Marshal(m)
	if err != nil {
		t.Fatal(err)
	}
	return payload
}

func fillProto(t *testing.T, d dice, m protoreflect.Message, file protoreflect.FileDescriptor, depth int) {
	desc := m.Descriptor()
	fields := map[protoreflect.FieldNumber]protoreflect.FieldDescriptor{}
	for i := range desc.Fields().Len() {
		fields[desc.Fields().Get(i).Number()] = desc.Fields().Get(i)
	}
	for i := range file.Extensions().Len() {
		if x := file.Extensions().Get(i); x.ContainingMessage() == desc {
			fields[x.Number()] = dynamicpb.NewExtensionType(x).TypeDescriptor()
		}
	}
	value := func(f protoreflect.FieldDescriptor, empty protoreflect.Value) protoreflect.Value {
		if f.Message() == nil {
			return randomScalar(d, f, empty)
		}
		fillProto(t, d, empty.Message(), file, depth+1)
		return empty
	}
	for _, number := range slices.Sorted(maps.Keys(fields)) {
		switch f := fields[number]; {
		case depth > 3 && f.Message() != nil, f.Cardinality() != protoreflect.Required && d.roll(3) == 0:
		case f.IsMap():
			entries := m.Mutable(f).Map()
			entries.Set(value(f.MapKey(), f.MapKey().Default()).MapKey(), value(f.MapValue(), entries.NewValue()))
		case f.IsList():
			for list := m.Mutable(f).List(); list.Len() == 0 || d.roll(3) == 0; {
				list.Append(value(f, list.NewElement()))
			}
		default:
			m.Set(f, value(f, m.NewField(f)))
		}
	}
	if desc.FullName() == "google.protobuf.Any" && d.roll(4) > 0 && depth < 4 {
		home := file
		if n := file.Imports().Len(); n > 0 && d.roll(2) == 0 {
			home = file.Imports().Get(d.roll(n))
		}
		content := dynamicpb.NewMessage(home.Messages().Get(d.roll(home.Messages().Len())))
		fillProto(t, d, content, file, depth+1)
		m.Set(fields[1], protoreflect.ValueOfString("x/"+string(content.Descriptor().FullName())))
		m.Set(fields[2], protoreflect.ValueOfBytes(marshalProto(t, content)))
	}
	if d.roll(12) == 0 {
		m.SetUnknown(protowire.AppendString(protowire.AppendTag(nil, 99, protowire.BytesType), "?"))
	}
}

func randomScalar(d dice, f protoreflect.FieldDescriptor, empty protoreflect.Value) protoreflect.Value {
	n, x := []int64{0, 1, -1, 1<<53 + 1}[d.roll(4)], []float64{0, math.Copysign(0, -1), 0.1, 1e30, math.Inf(1)}[d.roll(5)]
	switch empty.Interface().(type) {
	case bool:
		return protoreflect.ValueOfBool(n > 0)
	case protoreflect.EnumNumber:
		return protoreflect.ValueOfEnum(protoreflect.EnumNumber(max(n, 0)))
	case int32:
		return protoreflect.ValueOfInt32(int32(n))
	case int64:
		return protoreflect.ValueOfInt64(n)
	case uint32:
		return protoreflect.ValueOfUint32(uint32(n))
	case uint64:
		return protoreflect.ValueOfUint64(uint64(n))
	case float32:
		return protoreflect.ValueOfFloat32(float32(x))
	case float64:
		return protoreflect.ValueOfFloat64(x)
	case string:
		if f.Syntax() == protoreflect.Proto2 && d.roll(4) == 0 {
			return protoreflect.ValueOfString("\xff")
		}
		return protoreflect.ValueOfString(d.pick("", "a_b", "fields", "é\"", "@type"))
	}
	return protoreflect.ValueOfBytes([]byte(d.pick("", "\xff\xfe", "a")))
}
