package schema

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"fmt"
	"maps"
	"math"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"

	"chronik/actors/actortest/suite"
	"chronik/protocol/schema/internal/jsontree"
	"chronik/protocol/schema/internal/verdict"
)

// libraryDecoder writes what Decode should, from the messages that the Protobuf library reads.
type libraryDecoder struct {
	schema   *Schema
	types    *dynamicpb.Types
	root     protoreflect.MessageDescriptor
	out      []byte
	anyDepth int
}

func newLibraryDecoder(t *testing.T, s *Schema) *libraryDecoder {
	file, files := describe(t, s), new(protoregistry.Files)
	err := files.RegisterFile(file)
	for i := range file.Imports().Len() {
		err = cmp.Or(err, files.RegisterFile(file.Imports().Get(i).FileDescriptor))
	}
	if err != nil {
		t.Fatal(err)
	}
	return &libraryDecoder{schema: s, types: dynamicpb.NewTypes(files), root: file.Messages().Get(0)}
}

func (d *libraryDecoder) unmarshal(desc protoreflect.MessageDescriptor, payload []byte) (protoreflect.Message, error) {
	m := dynamicpb.NewMessage(desc)
	return m, proto.UnmarshalOptions{Resolver: d.types, AllowPartial: true}.Unmarshal(payload, m)
}

func (d *libraryDecoder) decode(payload []byte) (string, error) {
	if err := d.schema.Validate(nil, payload); err != nil {
		return "", err
	}
	m, err := d.unmarshal(d.root, payload)
	if err != nil {
		return "", err
	}
	d.out = nil
	if err := d.message(m); err != nil {
		return "", err
	}
	return string(d.out), nil
}

func wellKnownFile(m protoreflect.Message) string {
	name, _ := strings.CutPrefix(m.Descriptor().ParentFile().Path(), "google/protobuf/")
	return strings.TrimSuffix(name, ".proto")
}

func (d *libraryDecoder) message(m protoreflect.Message) *PayloadError {
	fields := m.Descriptor().Fields()
	switch file := wellKnownFile(m); {
	case file == "struct":
		text, err := protojson.Marshal(m.Interface())
		if again := m.New().Interface(); err != nil || protojson.Unmarshal(text, again) != nil || !proto.Equal(again, m.Interface()) {
			return verdict.Errorf("the %s is not valid JSON", m.Descriptor().FullName())
		}
		v, _ := jsontree.Parse(text)
		d.out = jsontree.Style{}.Append(d.out, v)
		return nil
	case len(m.GetUnknown()) > 0:
	case file == "wrappers":
		return d.value(fields.Get(0), m.Get(fields.Get(0)))
	case file == "any":
		url, value := m.Get(fields.Get(0)).String(), m.Get(fields.Get(1)).Bytes()
		if t, err := d.types.FindMessageByURL(url); err == nil && d.anyDepth < 8 && d.valid(t.Descriptor(), value) {
			content, _ := d.unmarshal(t.Descriptor(), value)
			return d.packed(url, content)
		}
	case file == "timestamp" || file == "duration" || file == "field_mask":
		if text, err := protojson.Marshal(m.Interface()); err == nil {
			d.out = append(d.out, text...)
			return nil
		}
	}
	d.out = append(d.out, '{')
	return d.members(m)
}

func (d *libraryDecoder) packed(url string, m protoreflect.Message) *PayloadError {
	d.anyDepth++
	defer func() { d.anyDepth-- }()
	d.out = jsontree.AppendString(append(d.out, `{"@type":`...), url)
	if file := wellKnownFile(m); file == "empty" || !slices.Contains(wellKnownFiles, file) {
		return d.members(m)
	}
	d.out = jsontree.AppendKey(d.out, "value")
	err := d.message(m)
	d.out = append(d.out, '}')
	return err
}

func (d *libraryDecoder) members(m protoreflect.Message) *PayloadError {
	fields := map[protoreflect.FieldNumber]protoreflect.FieldDescriptor{}
	for f := range m.Range {
		fields[f.Number()] = f
	}
	for i := range m.Descriptor().Fields().Len() {
		if f := m.Descriptor().Fields().Get(i); !f.HasPresence() {
			fields[f.Number()] = f
		}
	}
	for _, number := range slices.Sorted(maps.Keys(fields)) {
		f := fields[number]
		d.out = jsontree.AppendKey(d.out, f.TextName())
		if err := d.field(f, m.Get(f)); err != nil {
			return err.In(f.TextName())
		}
	}
	if unknown := m.GetUnknown(); len(unknown) > 0 {
		d.out = jsontree.AppendString(jsontree.AppendKey(d.out, "@unknown"), base64.StdEncoding.EncodeToString(unknown))
	}
	d.out = append(d.out, '}')
	return nil
}

func (d *libraryDecoder) field(f protoreflect.FieldDescriptor, v protoreflect.Value) *PayloadError {
	switch {
	case f.IsMap():
		values := map[string]protoreflect.Value{}
		for key, value := range v.Map().Range {
			values[key.String()] = value
		}
		d.out = append(d.out, '{')
		for _, key := range slices.Sorted(maps.Keys(values)) {
			if !utf8.ValidString(key) {
				return verdict.Errorf("a map key is not UTF-8")
			}
			d.out = jsontree.AppendKey(d.out, key)
			if err := d.value(f.MapValue(), values[key]); err != nil {
				return err.In(key)
			}
		}
		d.out = append(d.out, '}')
	case f.IsList():
		d.out = append(d.out, '[')
		for i := range v.List().Len() {
			d.out = jsontree.AppendComma(d.out)
			if err := d.value(f, v.List().Get(i)); err != nil {
				return err.At(i)
			}
		}
		d.out = append(d.out, ']')
	default:
		return d.value(f, v)
	}
	return nil
}

func (d *libraryDecoder) value(f protoreflect.FieldDescriptor, v protoreflect.Value) *PayloadError {
	switch x := v.Interface().(type) {
	case protoreflect.Message:
		return d.message(x)
	case string:
		if !utf8.ValidString(x) {
			return verdict.Errorf("the string is not UTF-8")
		}
		d.out = jsontree.AppendString(d.out, x)
	case []byte:
		d.out = jsontree.AppendString(d.out, base64.StdEncoding.EncodeToString(x))
	case float32:
		d.out = jsontree.AppendFloat(d.out, v.Float(), 32)
	case float64:
		d.out = jsontree.AppendFloat(d.out, x, 64)
	default:
		if f.Enum() != nil && f.Enum().Values().ByNumber(v.Enum()) != nil {
			d.out = jsontree.AppendString(d.out, string(f.Enum().Values().ByNumber(v.Enum()).Name()))
		} else {
			d.out = fmt.Append(d.out, x)
		}
	}
	return nil
}

// valid is Validate for any message: the library accepts a wrong wire type, as an unknown field.
func (d *libraryDecoder) valid(desc protoreflect.MessageDescriptor, payload []byte) bool {
	s := d.schema
	if desc.ParentFile() != d.root.ParentFile() {
		s = wellKnownSchemas()[desc.ParentFile().Path()]
	}
	indexes, err := s.MessageIndexes(string(desc.FullName()))
	return err == nil && s.Validate(indexes, payload) == nil
}

var wellKnownSchemas = sync.OnceValue(func() map[string]*Schema {
	schemas := map[string]*Schema{}
	for file := range protoregistry.GlobalFiles.RangeFiles {
		if slices.Contains(wellKnownFiles, strings.TrimSuffix(path.Base(file.Path()), ".proto")) {
			b, _ := proto.Marshal(protodesc.ToFileDescriptorProto(file))
			schemas[file.Path()], _ = Parse(define(Protobuf, base64.StdEncoding.EncodeToString(b)), nil)
		}
	}
	return schemas
})

func (d *libraryDecoder) compare(t *testing.T, payload []byte) (decoded bool) {
	t.Helper()
	want, wantErr := d.decode(payload)
	got, err := d.schema.Decode(nil, payload, 16*MaxSize)
	if string(got) != want || fmt.Sprint(err) != fmt.Sprint(wantErr) {
		t.Fatalf("%s\n%q\ngot  %s, %v\nwant %s, %v", d.schema.Canonical().Text, payload, got, err, want, wantErr)
	}
	return err == nil
}

// disturb returns what no serializer writes: messages to merge, and changed bytes.
func disturb(d dice, payload []byte, generate func(dice) []byte) []byte {
	for d.roll(3) == 0 {
		payload = append(payload, generate(d)...)
	}
	for len(payload) > 0 && d.roll(3) == 0 {
		payload[d.roll(len(payload))] ^= 1 << d.roll(8)
	}
	return payload
}

// randomWire writes the fields of m in any order and number, packed or not, with numbers of any size.
func randomWire(d dice, m protoreflect.MessageDescriptor, depth int) (b []byte) {
	for m.Fields().Len() > 0 && depth < 5 && d.roll(4+m.Fields().Len()/4) > 0 {
		f := m.Fields().Get(d.roll(m.Fields().Len()))
		x := []uint64{0, 1, 2, 1000, 1e6, 1 << 31, 1 << 32, 1 << 63, math.MaxUint64, math.Float64bits(1e-7), d.base.Uint64()}[d.roll(11)]
		wire, value := protowire.VarintType, protowire.AppendVarint(nil, x)
		switch kind := f.Kind().String(); {
		case kind == "group":
			wire, value = protowire.StartGroupType, protowire.AppendTag(randomWire(d, f.Message(), depth+2), f.Number(), protowire.EndGroupType)
		case kind == "message":
			wire, value = protowire.BytesType, protowire.AppendBytes(nil, randomWire(d, f.Message(), depth+1+d.roll(2)))
		case kind == "string" || kind == "bytes":
			wire, value = protowire.BytesType, protowire.AppendString(nil, d.pick("", "a", "a_b", "é\n", "x/M"))
		case kind == "float" || strings.HasSuffix(kind, "fixed32"):
			wire, value = protowire.Fixed32Type, protowire.AppendFixed32(nil, uint32(x))
		case kind == "double" || strings.HasSuffix(kind, "fixed64"):
			wire, value = protowire.Fixed64Type, protowire.AppendFixed64(nil, x)
		}
		if f.IsList() && f.Message() == nil && wire != protowire.BytesType && d.roll(2) == 0 {
			wire, value = protowire.BytesType, protowire.AppendBytes(nil, bytes.Repeat(value, d.roll(3)))
		}
		b = append(protowire.AppendTag(b, f.Number(), wire), value...)
	}
	return b
}

// protoCorners has what randomProto lacks.
var protoCorners = withImports(`syntax = "proto2"; enum E { option allow_alias = true; A = 0; B = 1; C = 1; }
	message M { optional group Part = 3 { optional sfixed64 x = 1 [default = 5]; optional M m = 2; } repeated group List = 1 { repeated E e = 1; }
		oneof o { M a = 2; G.Value v = 4; sint32 i = 900; } map<sint32, E> ints = 5; map<string, M> all = 6; optional G.Timestamp t = 7;
		optional G.Any any = 8; extensions 9; } extend M { repeated bool flags = 9; }`)

func TestDecodeEqualsLibrary(t *testing.T) {
	suite.Require(t, suite.Integration)
	seeds, records := suite.Size(t, 150, 5000), 0
	for seed := range seeds {
		d, text := newDice(seed, false), protoCorners
		if seed%10 != 0 {
			text = randomProto(d)
		}
		s, err := Parse(define(Protobuf, text), nil)
		if err != nil {
			continue
		}
		library := newLibraryDecoder(t, s)
		generate := func(d dice) []byte {
			if d.roll(2) == 0 {
				return randomWire(d, library.root, 0)
			}
			return randomProtoPayload(t, d, library.root, 0)
		}
		for range 40 {
			if library.compare(t, disturb(d, generate(d), generate)) {
				records++
			}
		}
	}
	if records < 10*seeds {
		t.Errorf("only %d records", records)
	}
}

func FuzzProtobufDecode(f *testing.F) {
	s := mustParse(f, Protobuf, protoCorners)
	f.Add(mustEncode(f, s, `{"Part":{"x":1,"m":{"v":{"a":[null,1,"b"]}}},"List":[{"e":[1]}],"ints":{"1":"B"},"all":{"":{"i":1}},
		"t":"2030-01-31T12:00:00.5Z","any":{"@type":"x/M","[flags]":[true]}}`))
	f.Add([]byte("\x4a\x00"))
	var library *libraryDecoder
	f.Fuzz(func(t *testing.T, payload []byte) {
		if library == nil {
			library = newLibraryDecoder(t, s)
		}
		if !bytes.Contains(payload, []byte("Entry")) { // Validate cannot name a map's entry, as an Any can
			library.compare(t, payload)
		}
		exercise(t, s, payload)
	})
}
