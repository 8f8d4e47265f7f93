package schema

import (
	"crypto/md5"
	"encoding/base64"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/types/descriptorpb"
)

// checkInvariants checks that each printed form is the same schema again.
func checkInvariants(t *testing.T, s *Schema) {
	t.Helper()
	reparse := func(text string) *Schema {
		again, err := ParseLax(define(s.Type(), text), nil)
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		return again
	}
	for _, text := range slices.Compact([]string{s.Canonical().Text, s.Serialized(), s.Indented()}) {
		if got := reparse(text).Canonical().Text; got != s.Canonical().Text {
			t.Fatalf("%s\nbecame\n%s", s.Canonical().Text, got)
		}
	}
	if len(s.Normalized().Text) != len(s.Canonical().Text) {
		t.Fatalf("normalizing changes the length of %s", s.Canonical().Text)
	}
	normal := reparse(s.Normalized().Text)
	if want := s.Normalized().Text; normal.Normalized().Text != want || normal.Canonical().Text != want {
		t.Fatalf("normalized, %s\nbecame\n%s", want, normal.Canonical().Text)
	}
	for _, policy := range []Policy{Strict, Lenient} {
		r := Check(normal, s, Full, policy)
		if all := append(r.Problems, r.Warnings...); len(all) > 0 && all[0].Code != "AMBIGUOUS_ALIAS" && all[0].Code != "TOO_COMPLEX" {
			t.Fatalf("%s is incompatible with itself: %v", s.Canonical().Text, r)
		}
	}
}

func TestProtobufClientsFindOneIdentity(t *testing.T) {
	for _, name := range []string{"order", "legacy", "editions"} {
		want := define(Protobuf, readFile(t, name+".canonical.txt"))
		for _, form := range []string{".proto", ".python.txt", ".go.txt"} {
			s := mustParse(t, Protobuf, readFile(t, name+form))
			if !s.Canonical().Equal(want) {
				t.Errorf("%s%s:\n%s", name, form, s.Canonical().Text)
			}
			checkInvariants(t, s)
			b, err := base64.StdEncoding.DecodeString(s.Serialized())
			var file descriptorpb.FileDescriptorProto
			err = errors.Join(err, proto.Unmarshal(b, &file))
			_, invalid := protodesc.FileOptions{AllowUnresolvable: true}.New(&file, nil)
			wantError(t, name, errors.Join(err, invalid), "")
		}
	}
}

func TestIdentity(t *testing.T) {
	for _, c := range []struct {
		typ                   Type
		a, b                  string
		canonical, normalized bool
	}{
		{Avro, "\ufeff" + `{"type": "int"} // comment`, `"int"`, true, true},
		{Avro, `{"type":"int","a":1,"b":2}`, `{"type":"int","b":2,"a":1}`, false, true},
		{Avro, `{"type":"int","a":9007199254740993}`, `{"type":"int","a":9007199254740992}`, false, false},
		{JSON, `{ "title": "\u0041" }`, `{"title":"A"}`, true, true},
		{JSON, `{"title":"A","type":"null"}`, `{"type":"null","title":"A"}`, false, true},
		{Protobuf, proto3(`int32 a = 1; M b = 2;`), proto3(`.M b = 2; int32 a = 1;`), false, true},
		{Protobuf, `message A {} message B {}`, `message B {} message A {}`, false, false},
		{Protobuf, proto3(`map<string, M> my_map = 1;`),
			proto3(`repeated MyMapEntry my_map = 1; message MyMapEntry { option map_entry = true; string key = 1; M value = 2; }`), true, true},
		{Protobuf, proto3(`option (x.y).z = {a: "b" c {d: [1,-2]}}; int32 a = 1 [what = -1.5];`), proto3(`int32 a = 1;`), false, false},
		{Protobuf, proto3(`map<bool, M> m = 1; message A {} message B {}`), proto3(`message A {} message B {} map<bool, M> m = 1;`), false, true},
	} {
		a, b := mustParse(t, c.typ, c.a), mustParse(t, c.typ, c.b)
		checkInvariants(t, a)
		if (a.Canonical().GUID() == b.Canonical().GUID()) != c.canonical || a.Normalized().Equal(b.Normalized()) != c.normalized {
			t.Errorf("%+v:\n%s\n%s", c, a.Canonical().Text, b.Canonical().Text)
		}
	}
}

func TestGUID(t *testing.T) {
	d := Definition{Text: `"int"`, References: []Reference{{"n", "s", 258}}, Metadata: &Metadata{Properties: map[string]string{"b": "2", "a": "1"}}}
	if d.GUID() != md5.Sum([]byte("\"int\"ns\x00\x00\x01\x02a1b2")) {
		t.Errorf("got %s", d.GUID())
	}
	if g, err := ParseGUID(strings.ToUpper(d.GUID().String())); err != nil || g != d.GUID() {
		t.Errorf("got %s, %v", g, err)
	}
	_, err := ParseGUID("12-34")
	wantError(t, "12-34", err, "invalid GUID")
	other := d
	other.Metadata = &Metadata{Properties: map[string]string{"a": "1b2"}}
	if other.GUID() != d.GUID() || other.Equal(d) {
		t.Error("Equal must tell apart definitions that share a GUID")
	}
	if !define("", "x").Equal(Definition{Type: Avro, Text: "x", RuleSet: &RuleSet{}}) || define("", "x").Equal(define(JSON, "x")) {
		t.Error("Equal must ignore what is empty, but not the type")
	}
}

func TestMerge(t *testing.T) {
	base := &Metadata{Properties: map[string]string{"a": "1", "b": "1"}}
	merged := MergeMetadata(base, &Metadata{Properties: map[string]string{"b": "2"}})
	if !reflect.DeepEqual(merged.Properties, map[string]string{"a": "1", "b": "2"}) || base.Properties["b"] != "1" {
		t.Errorf("got %v from %v", merged, base)
	}
	rules := MergeRuleSets(&RuleSet{DomainRules: []Rule{{Name: "a"}, {Name: "b"}}}, &RuleSet{DomainRules: []Rule{{Name: "a", Expr: "x"}}})
	if !reflect.DeepEqual(rules.DomainRules, []Rule{{Name: "b"}, {Name: "a", Expr: "x"}}) {
		t.Errorf("got %v", rules)
	}
}

func TestInvalidSchemas(t *testing.T) {
	for _, c := range []struct {
		typ        Type
		text, want string
		laxAccepts bool
	}{
		{"XML", "x", "unknown schema type", false},
		{Protobuf, " ", "empty", false},
		{Avro, `{"type":`, "invalid JSON at byte 8", false},
		{Avro, record(`{"name":"a","type":"X"}`), `unknown type "X"`, false},
		{Avro, record(`{"name":"a-b","type":"int"}`), "invalid name", true},
		{Avro, `{"type":"enum","name":"E","symbols":["A"],"default":"B"}`, `the default "B" is not a symbol`, true},
		{Protobuf, proto3("\nX a = 1;"), "line 2, column 1: field M.a: unknown type X", false},
		{Protobuf, proto3(`int32 map_entry = 1; int32 b = 1;`), "same tag", false},
		{Protobuf, proto3(`int32 a = 1 [deprecated = 7];`), "deprecated", true},
		{Protobuf, "abcd", "neither Protobuf text nor", false},
		{JSON, `[]`, "object or a boolean", false},
		{JSON, `{"properties":{"a":{"type":"int"}}}`, `#/properties/a/type: unknown type "int"`, true},
		{JSON, `{"required":true}`, "expected array", true},
		{JSON, `{"pattern":"("}`, "missing closing )", true},
		{JSON, `{"pattern":"\\p{Alfa}"}`, `unknown property "Alfa"`, true},
		{JSON, `{"$ref":"#/nothing"}`, "does not resolve", true},
	} {
		_, err := Parse(define(c.typ, c.text), nil)
		wantError(t, c.text, err, c.want)
		if _, lax := ParseLax(define(c.typ, c.text), nil); !errors.Is(err, ErrInvalid) || (lax == nil) != c.laxAccepts {
			t.Errorf("%s: strict %v, lax %v", c.text, err, lax)
		}
	}
}

func TestFilesAreNeverLoaded(t *testing.T) {
	name := filepath.Join(t.TempDir(), "other.json")
	if err := os.WriteFile(name, []byte(`false`), 0o600); err != nil {
		t.Fatal(err)
	}
	d := define(JSON, `{"not":{"$ref":"file://`+name+`"}}`)
	_, err := Parse(d, nil)
	wantError(t, d.Text, err, "never loaded")
	s, err := ParseLax(d, nil)
	if err != nil {
		t.Fatal(err)
	}
	wantError(t, d.Text, s.Validate(nil, []byte("1")), "never loaded")
	_, err = Parse(define(Protobuf, `import "testdata/legacy.proto";`), nil)
	wantError(t, "import", err, "not found")
}

func TestBuiltinImports(t *testing.T) {
	err := fs.WalkDir(os.DirFS("internal/protobuf/builtin"), ".", func(name string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(name, ".proto") {
			mustParse(t, Protobuf, `import "`+name+`";`)
		}
		return err
	})
	wantError(t, "builtin", err, "")
	mustParse(t, Protobuf, `import "confluent/type/decimal.proto"; message M { optional confluent.type.Decimal d = 1; }`)
}

func TestReferencesAreFollowed(t *testing.T) {
	for typ, c := range map[Type]struct{ root, middle, leaf, other, path string }{
		Avro: {record(`{"name":"b","type":"B"}`), `{"type":"record","name":"B","fields":[{"name":"c","type":"C"}]}`,
			`{"type":"record","name":"C","fields":[{"name":"x","type":"string"}]}`, "int", "b.c.x"},
		Protobuf: {`import "B"; message A { optional B b = 1; }`, `import "C"; message B { optional C c = 1; }`,
			`message C { optional string x = 1; }`, "int32", "C.x"},
		JSON: {`{"properties":{"b":{"$ref":"B"}}}`, `{"properties":{"c":{"$ref":"C"}}}`, `{"properties":{"x":{"type":"string"}}}`, "null", "b.c.x"},
	} {
		root, known := define(typ, c.root, "B"), subjects{"B": define(typ, c.middle, "C")}
		if _, err := Parse(root, known.resolve); !errors.Is(err, errNoSubject) {
			t.Errorf("%s: got %v", typ, err)
		}
		known["C"] = define(typ, c.leaf)
		old := known.parse(t, root)
		mustEncode(t, known.parse(t, old.Canonical()), `{"b":{"c":{"x":"y"}}}`)
		known["C"] = define(typ, strings.Replace(c.leaf, "string", c.other, 1))
		if r := Check(known.parse(t, root), old, Backward, Strict); len(r.Problems) != 1 || r.Problems[0].Path != c.path {
			t.Errorf("%s: got %v", typ, r)
		}
	}
	loop := define(Protobuf, `import "a";`, "a")
	_, err := Parse(loop, subjects{"a": loop}.resolve)
	wantError(t, loop.Text, err, "import cycle")
}

func TestMessageIndexes(t *testing.T) {
	s := mustParse(t, Protobuf, `package p; message A { message B {} map<bool, A> m = 1; message C {} } message D { map<bool, A> m = 1; message E {} }`)
	for name, want := range map[string][]int{"A": {0}, "A.B": {0, 0}, "A.C": {0, 2}, "D.E": {1, 0}} {
		if got, err := s.MessageIndexes(name); err != nil || !slices.Equal(got, want) || s.RecordName(want) != "p."+name {
			t.Errorf("%s: got %v, %v, %s", name, got, err, s.RecordName(want))
		}
	}
	if got := s.RecordName([]int{1, 1}); got != "p.D.E" {
		t.Errorf("by the producer's index: got %q", got)
	}
	_, err := s.MessageIndexes("X")
	wantError(t, "X", err, "available: p.A, p.D")
	wantError(t, "[2]", s.Validate([]int{2}, nil), "no message at indexes [2]")
}

func TestFrames(t *testing.T) {
	if got := string(AppendPrefix(AppendPrefix(nil, Protobuf, 258, []int{0}), Protobuf, 1, []int{1, 0})); got != "\x00\x00\x00\x01\x02\x00"+"\x00\x00\x00\x00\x01\x04\x02\x00" {
		t.Errorf("got %q", got)
	}
	data := []byte("\x00\x00\x00\x00\x07\x02\x06x")
	f, _ := ParseFrame(nil, data)
	if indexes, payload, err := f.Payload(Protobuf); f.ID != 7 || !slices.Equal(indexes, []int{3}) || string(payload) != "x" {
		t.Errorf("got %v, %v, %q, %v", f, indexes, payload, err)
	}
	f, _ = ParseFrame(AppendHeader(nil, Protobuf, GUID{9}, []int{2}), data)
	if indexes, payload, err := f.Payload(Protobuf); !f.HasGUID || f.GUID != (GUID{9}) || !slices.Equal(indexes, []int{2}) || !slices.Equal(payload, data) {
		t.Errorf("got %v, %v, %q, %v", f, indexes, payload, err)
	}
	for _, c := range [][2][]byte{{nil, nil}, {nil, data[:4]}, {nil, []byte("plain text")}, {{1, 2}, data}} {
		if _, err := ParseFrame(c[0], c[1]); !errors.Is(err, ErrNotFramed) {
			t.Errorf("%q: got %v", c, err)
		}
	}
}

func TestAvroCanonicalKeepsShadowedName(t *testing.T) {
	s := mustParse(t, Avro, `{"type":"record","name":"a.R","fields":[
		{"name":"x","type":{"type":"enum","name":"E","namespace":"","symbols":["OUTER"]}},
		{"name":"y","type":{"type":"enum","name":"E","symbols":["INNER"]}},{"name":"z","type":".E"}]}`)
	out, err := mustParse(t, Avro, s.Canonical().Text).Decode(nil, []byte{0, 0, 0}, MaxSize)
	if string(out) != `{"x":"OUTER","y":"INNER","z":"OUTER"}` {
		t.Errorf("got %s, %v", out, err)
	}
	checkInvariants(t, s)
}
