package restproxy

import (
	"bytes"
	"encoding/json"
	"testing"
)

func TestJSONKeepsItsBytes(t *testing.T) {
	for _, c := range []struct {
		isKey    bool
		in, want string
	}{
		{false, "{ \"n\": 12345678901234567890.10e+3,\n\"n\": \"a b\\u00fc\" }", `{"n":12345678901234567890.10e+3,"n":"a b\u00fc"}`},
		{true, `[ "\ud83d" ]`, `["\ud83d"]`},
		{false, "[ \"\xff\" ]", "[\"\xff\"]"},
		{true, `"M\u00fcller\/\u003c"`, `"Müller/<"`},
		{true, `{"b": 1.50, "a": "\u0041"}`, `{"b":1.50,"a":"A"}`},
	} {
		if got, err := compact([]byte(c.in), c.isKey); string(got) != c.want || err != nil {
			t.Errorf("%s became %s, %v", c.in, got, err)
		}
	}
}

func TestBase64(t *testing.T) {
	for in, want := range map[string]string{`""`: "", `"YQ=="`: "a", `"YQ"`: "a", `"Pz8\/"`: "???"} {
		if got, err := decodeBase64([]byte(in)); string(got) != want || got == nil || err != nil {
			t.Errorf("%s became %#v, %v", in, got, err)
		}
	}
}

// FuzzParsers checks that only JSON is accepted, and that values are the ones that encoding/json finds.
func FuzzParsers(f *testing.F) {
	for _, seed := range []string{``, `null`, `{"records":[{"key":null,"value":{"a": [1]},"partition":"1"}]}`, `{"records":[{]}`,
		`{"records":[{"value":1}]} x`, `{"records":[1`, `{"headers":[{"name":"a","value":"YQ=="}],"value":{"data":1}}`,
		`{"entries":[{"id":"a","timestamp":"2025-01-31T12:00:00Z","key":null}]}`} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		count := func(int) error { return nil }
		req := requestV2{key: schemaChoice{format: formatJSON}, value: schemaChoice{format: formatJSON}}
		_, batchErr := parseBatch(text, count)
		v2Err := req.parse(text, count)
		accepted := v2Err == nil || batchErr == nil || parseEntry(&parser{}, text).failure == nil
		if accepted && !json.Valid(text) {
			t.Fatal("invalid JSON was accepted")
		}
		var want struct{ Records []map[string]json.RawMessage }
		if v2Err != nil || json.Unmarshal(text, &want) != nil || bytes.Count(text, []byte("[{")) != 1 || len(want.Records) != len(req.records) {
			return
		}
		for i, r := range req.records {
			if r.value != nil && !bytes.Equal(r.value, want.Records[i]["value"]) {
				t.Fatalf("record %d has the value %s", i, r.value)
			}
		}
	})
}
