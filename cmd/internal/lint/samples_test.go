package lint

import (
	"encoding/json"
	"flag"
	"fmt"
	"go/types"
	"maps"
	"math"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

var recordSamples = flag.String("record-json", "", "write a sample of each format to a file, for a release")

// checkSamples decodes the releases' sample of each format, and expects to encode the same bytes again.
func checkSamples(t *testing.T, structs map[string]*types.Struct) {
	if *recordSamples != "" {
		var out []byte
		for _, name := range slices.Sorted(maps.Keys(structs)) {
			out = fmt.Appendf(out, "%s %s\n", name, encoded(t, sample(structs[name], nil).Interface()))
		}
		if err := os.WriteFile(*recordSamples, out, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	files, _ := filepath.Glob("../../../testdata/formats/*/json.txt")
	if len(files) == 0 {
		t.Fatal("no release is recorded")
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(text)) {
			name, want, _ := strings.Cut(strings.TrimSpace(line), " ")
			if structs[name] == nil {
				t.Errorf("%s: %s is gone", file, name)
				continue
			}
			v := reflect.New(sample(structs[name], nil).Type()).Interface()
			err := json.Unmarshal([]byte(want), v)
			if got := encoded(t, v); err != nil || got != want {
				t.Errorf("%s: %s: %v\ngot  %s\nwant %s", file, name, err, got, want)
			}
		}
	}
}

func encoded[T any](t *testing.T, v T) string {
	t.Helper()
	text, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

var basicSamples = map[types.BasicKind]any{
	types.Bool: true, types.String: "<\"\\/\b\x00\x7f\u2028\ufffd😀", types.Float64: 1e-7,
	types.Int: math.MinInt, types.Int8: int8(math.MinInt8), types.Int16: int16(math.MinInt16),
	types.Int32: int32(math.MinInt32), types.Int64: int64(math.MinInt64),
	types.Uint: uint(math.MaxUint), types.Uint8: uint8(math.MaxUint8), types.Uint16: uint16(math.MaxUint16),
	types.Uint32: uint32(math.MaxUint32), types.Uint64: uint64(math.MaxUint64),
}

// sample returns a filled value of a type that has the fields and tags of t. Most formats cannot be imported, since they
// are not exported. outer lists the structs that contain t. A nested struct is left zero, since it has its own sample.
func sample(t types.Type, outer []types.Type) reflect.Value {
	switch methods := types.NewMethodSet(types.NewPointer(t)); {
	case t.String() == "time.Time":
		return reflect.ValueOf(time.Unix(1, 20).In(time.FixedZone("", -90*60)))
	case methods.Lookup(nil, "MarshalJSON") != nil, slices.Contains(outer, t.Underlying()):
		return reflect.ValueOf(json.RawMessage(`{"b": 1.0E2, "a": "\u0041<"}`))
	case methods.Lookup(nil, "MarshalText") != nil:
		return reflect.ValueOf(netip.IPv6Loopback())
	}
	switch u := t.Underlying().(type) {
	case *types.Basic:
		return reflect.ValueOf(basicSamples[u.Kind()])
	case *types.Pointer:
		elem := sample(u.Elem(), outer)
		v := reflect.New(elem.Type())
		v.Elem().Set(elem)
		return v
	case *types.Slice:
		elem := sample(u.Elem(), outer)
		return reflect.Append(reflect.Zero(reflect.SliceOf(elem.Type())), elem)
	case *types.Array:
		elem := sample(u.Elem(), outer)
		v := reflect.New(reflect.ArrayOf(int(u.Len()), elem.Type())).Elem()
		v.Index(0).Set(elem)
		return v
	case *types.Map:
		key, elem := sample(u.Key(), outer), sample(u.Elem(), outer)
		v := reflect.MakeMap(reflect.MapOf(key.Type(), elem.Type()))
		v.SetMapIndex(key, elem)
		v.SetMapIndex(reflect.Zero(key.Type()), reflect.Zero(elem.Type()))
		return v
	case *types.Struct:
		return structSample(u, outer)
	}
	panic("no sample for " + t.String())
}

func structSample(s *types.Struct, outer []types.Type) reflect.Value {
	var fields []reflect.StructField
	var values []reflect.Value
	for i := range s.NumFields() {
		f, tag := s.Field(i), reflect.StructTag(s.Tag(i))
		if (f.Exported() || f.Embedded()) && tag.Get("json") != "-" {
			values = append(values, sample(f.Type(), append(outer, s)))
			fields = append(fields, reflect.StructField{Name: fmt.Sprint("F", i), Type: values[len(values)-1].Type(), Tag: tag,
				Anonymous: f.Embedded() && tag == ""})
		}
	}
	v := reflect.New(reflect.StructOf(fields)).Elem()
	if len(outer) == 0 {
		for i, value := range values {
			v.Field(i).Set(value)
		}
	}
	return v
}

// TestJSONEdgeCases pins what the samples lack. Checksums and fingerprints of JSON are stored, so every Go release must
// encode the same bytes.
func TestJSONEdgeCases(t *testing.T) {
	type value struct {
		Text   string           `json:"text,omitempty"`
		Small  int8             `json:"small,omitempty"`
		Quoted int64            `json:"quoted,string,omitempty"`
		Floats []float64        `json:"floats,omitzero"`
		Bytes  []byte           `json:"bytes,omitempty"`
		Pair   [2]byte          `json:"pair,omitzero"`
		IDs    map[int32]bool   `json:"ids,omitempty"`
		Names  map[string]*bool `json:"names,omitempty"`
		Raw    json.RawMessage  `json:"raw,omitempty"`
	}
	for in, want := range map[string]string{
		`{"text":"a","TEXT":"b","unknown":[1]}`:       `{"text":"b"}`,
		"{\"text\":\"\xff\\ud800\\ud83d\\ude00\"}":    "{\"text\":\"\ufffd\ufffd😀\"}",
		`{"floats":[-0,1e20,1e21,1e-6,5e-324,0.10]}`:  `{"floats":[-0,100000000000000000000,1e+21,0.000001,5e-324,0.1]}`,
		`{"floats":[],"bytes":"","raw":null}`:         `{"floats":[],"raw":null}`,
		`{"quoted":"-1","bytes":"YQ\n==","pair":[1]}`: `{"quoted":"-1","bytes":"YQ==","pair":[1,0]}`,
		`{"ids":{"2":true,"10":true,"-1":true}}`:      `{"ids":{"-1":true,"10":true,"2":true}}`,
		`{"names":{"😀":null,"\uffff":null}}`:          "{\"names\":{\"\uffff\":null,\"😀\":null}}",
		`{"small":128}`:                               "error", `{"small":1.0}`: "error", `{"quoted":1}`: "error",
		`{"bytes":"YQ"}`: "error", `{} {}`: "error",
	} {
		var v value
		got := "error"
		if json.Unmarshal([]byte(in), &v) == nil {
			got = encoded(t, v)
		}
		if got != want {
			t.Errorf("%q: got %q, want %q", in, got, want)
		}
	}
	// The one exception: Go 1.26 escapes the replacement for invalid UTF-8, and later releases do not. So only text that
	// is valid, as all decoded JSON is, may go into a stored hash.
	if got := encoded(t, "\xff"); got != `"\ufffd"` && got != "\"\ufffd\"" {
		t.Errorf("invalid UTF-8 is encoded as %q", got)
	}
}
