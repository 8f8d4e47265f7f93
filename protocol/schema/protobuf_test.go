package schema

import (
	"encoding/base64"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	pb "google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

// The registered text need not have the map where the producer's code has it.
func TestMessagesBesideMap(t *testing.T) {
	const a, b, m = "message A { int32 a = 1; int32 x = 2; }", "message B { int32 b = 1; string y = 2; bool z = 3; }", "map<bool, M> m = 1;"
	for _, body := range []string{m + a + b, a + m + b, a + b + m} {
		s := mustParse(t, Protobuf, proto3(body))
		for _, c := range []struct {
			index               int
			payload, name, want string
		}{
			{0, "\x08\x07", "M.A", `{"a":7,"x":0}`},
			{2, "\x08\x07", "M.B", `{"b":7,"y":"","z":false}`},
			{1, "\x10\x07", "M.A", `{"a":0,"x":7}`},
			{1, "\x12\x01y", "M.B", `{"b":0,"y":"y","z":false}`},
			{1, "\x18\x01", "M.B", `{"b":0,"y":"","z":true}`},
			{1, "\x08\x07", "", ""},
		} {
			indexes, payload := []int{0, c.index}, []byte(c.payload)
			out, err := s.Decode(indexes, payload, MaxSize)
			if string(out) != c.want || s.PayloadName(indexes, payload) != c.name {
				t.Errorf("%s, %+v: got %s, %v", body, c, out, err)
			}
			if c.want == "" {
				wantError(t, body, err, "M.A or M.B")
			}
			wantError(t, body, errors.Join(s.Validate(indexes, payload), s.CanRead(s, indexes, payload)), "")
		}
		wantError(t, body, s.Validate([]int{0, 1}, []byte("\x0a\x00")), "wire type")
		wantError(t, body, s.Validate([]int{0, 3}, nil), "no message")
		if got := s.RecordNames([]int{0, 1}); !slices.Equal(got, []string{"M.A", "M.B"}) {
			t.Errorf("%s: got %v", body, got)
		}
		indexes, _ := s.MessageIndexes("M.B")
		_, err := s.Encode(indexes, []byte(`{"b":7}`))
		wantError(t, body, err, "")
	}
	s := mustParse(t, Protobuf, proto3(chain(20, "map<bool, M> m@ = @; message N@ {}", "")))
	wantError(t, "many maps", s.Validate([]int{0, 20}, nil), "more than 16 messages")
}

func TestRedeclaredWellKnownType(t *testing.T) {
	s := mustParse(t, Protobuf, "package google.protobuf; message Duration {}")
	_, err := s.Encode(nil, []byte(`"1s"`))
	wantError(t, "Duration", err, "expected an object")
	mustEncode(t, s, `{}`)
}

func wantCheapRefusal(t *testing.T, name string, run func() error) {
	t.Helper()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	err := run()
	runtime.ReadMemStats(&after)
	if mib := (after.TotalAlloc - before.TotalAlloc) >> 20; !errors.Is(err, ErrTooLarge) || mib > 48 {
		t.Errorf("%s: allocated %d MiB, and got %.200v", name, mib, err)
	}
}

func TestPackedValuesAreBounded(t *testing.T) {
	s := mustParse(t, Protobuf, proto3("repeated bool a = 1;"))
	payload := protowire.AppendBytes([]byte{0x0a}, make([]byte, 1<<20))
	wantCheapRefusal(t, "packed", func() error {
		_, err := s.Decode(nil, payload, 1<<17)
		return err
	})
}

func TestDescriptorOptionsAreBounded(t *testing.T) {
	long := strings.Repeat("x", 500)
	known := subjects{"o": define(Protobuf, `import "google/protobuf/descriptor.proto"; message M { optional M m = 1; }
		extend google.protobuf.FileOptions { optional M m = 5000; repeated bool `+long+` = 5001; }`)}
	repeated := &pb.FileOptions{}
	repeated.ProtoReflect().SetUnknown(protowire.AppendBytes(protowire.AppendTag(nil, 5001, protowire.BytesType), make([]byte, 50_000)))
	deep := &pb.FileOptions{UninterpretedOption: []*pb.UninterpretedOption{{
		Name:           []*pb.UninterpretedOption_NamePart{{NamePart: new("m"), IsExtension: new(true)}},
		AggregateValue: new(nest(5000, "m{", "", "}")),
	}}}
	path := &pb.FileOptions{UninterpretedOption: []*pb.UninterpretedOption{{AggregateValue: new("")}}}
	for i := range 5000 {
		o := path.UninterpretedOption[0]
		o.Name = append(o.Name, &pb.UninterpretedOption_NamePart{NamePart: new("m"), IsExtension: new(i == 0)})
	}
	for name, options := range map[string]*pb.FileOptions{"repeated": repeated, "deep value": deep, "deep name": path} {
		b, err := proto.Marshal(&pb.FileDescriptorProto{Dependency: []string{"o"}, Options: options})
		wantError(t, name, err, "")
		wantCheapRefusal(t, name, func() error {
			_, err := Parse(define(Protobuf, base64.StdEncoding.EncodeToString(b), "o"), known.resolve)
			return err
		})
	}
}

func serialize(t *testing.T, file *pb.FileDescriptorProto) string {
	return base64.StdEncoding.EncodeToString(marshalProto(t, file))
}

// describe returns a schema as the Protobuf library sees it.
func describe(t *testing.T, s *Schema) protoreflect.FileDescriptor {
	t.Helper()
	var source pb.FileDescriptorProto
	b, err := base64.StdEncoding.DecodeString(s.Serialized())
	if err := errors.Join(err, proto.Unmarshal(b, &source)); err != nil {
		t.Fatal(err)
	}
	file, err := protodesc.NewFile(&source, protoregistry.GlobalFiles)
	if err != nil {
		t.Fatal(err)
	}
	return file
}

func TestProtobufInputEqualsProtojson(t *testing.T) {
	s := mustParse(t, Protobuf, `syntax = "proto3"; import "google/protobuf/any.proto"; import "google/protobuf/struct.proto";
		import "google/protobuf/empty.proto"; import "google/protobuf/duration.proto"; import "google/protobuf/wrappers.proto";
		enum E { A = 0; B = 1; } message M { int32 a_b = 1; uint64 u = 2; float f = 3; bytes b = 4; E e = 5; repeated M list = 6;
		map<int32, bool> ints = 7; map<bool, E> flags = 8; oneof o { string x = 9; M y = 10; google.protobuf.NullValue z = 11; }
		google.protobuf.Any any = 12; google.protobuf.Value v = 13; repeated google.protobuf.Value vs = 14; google.protobuf.BoolValue w = 15; }`)
	m := describe(t, s).Messages().Get(0)
	documents := []string{`{"a_b":1,"aB":2}`, `{"x":"","y":{}}`, `{"x":null,"y":{}}`, `{"ints":{"1":true,"01":true}}`, `[]`, `null`}
	for _, key := range []string{"aB", "a_b", "u", "f", "b", "e", "list", "ints", "flags", "x", "y", "z", "any", "v", "w", "[x]", "no"} {
		for _, value := range []string{`null`, `true`, `1`, `-1`, `1.5`, `1e2`, `1e39`, `4294967296`, `"1"`, `" 1"`, `"B"`, `"NaN"`, `"_-8"`, `"AP8="`, `[]`,
			`[{}]`, `[null]`, `{}`, `{"-1":true}`, `{"1":null}`, `{"true":"B"}`, `{"@type":"x/no"}`, `{"@type":1}`,
			`{"@type":"x/google.protobuf.Duration","value":"1.5s"}`, `{"@type":"x/google.protobuf.Duration"}`,
			`{"@type":"x/google.protobuf.Empty"}`, `{"@type":"x/google.protobuf.Empty","value":{}}`} {
			documents = append(documents, fmt.Sprintf("{%q:%s}", key, value))
		}
	}
	for _, document := range documents {
		want := dynamicpb.NewMessage(m)
		refusal := protojson.Unmarshal([]byte(document), want)
		got, err := s.Encode(nil, []byte(document))
		if document == `{"w":{}}` { // a wrapper by its fields
			continue
		}
		if (err == nil) != (refusal == nil) || (err == nil && !slices.Equal(got, marshalProto(t, want))) {
			t.Errorf("%s: got %q, %v; want %v, %v", document, got, err, want, refusal)
		}
	}
}
