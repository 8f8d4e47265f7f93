//go:build e2e

package admin

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestSearchReadsJSONEscapes(t *testing.T) {
	for _, x := range []struct {
		data, text string
		want       bool
	}{
		{`{"name":"M\u00fcller"}`, "Müller", true},
		{`{"name":"M\u00FCller"}`, `{"name":"Müller"}`, true},
		{`{"name":"M\u00fcller"}`, `M\u00fc`, true},
		{"\x00\x00\x00\x00\x5c" + `"\ud83d\ude00 a\/b \u003c \"c\""`, `😀 a/b < "c"`, true},
		{`{"name":"M\u00fcller","cut":"\u00`, "Müller", true},
		{`{"name":"M\\u00fcller"}`, "Müller", false},
		{`{"name":"M\u00fdller"}`, "Müller", false},
		{`M\u00fcller`, "Müller", false},
	} {
		for _, r := range []Record{{Key: Bytes(x.data)}, {Value: Bytes(x.data)}, {Headers: []Header{{Value: Bytes(x.data)}}}} {
			if r.Contains([]byte(x.text)) != x.want {
				t.Errorf("%q in %+v: want %v", x.text, r, x.want)
			}
		}
	}
}

// FuzzContainsText expects to find whatever a JSON parser reads from a string.
func FuzzContainsText(f *testing.F) {
	for _, seed := range []string{`"\ud83d\ud83d\ude00\ude00"`, `"\b\f\n\r\t\\\u0000"`, `"\`, `"\u12`, `"\ud83d\u0041"`} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, data string) {
		var text string
		data = strings.ToValidUTF8(data, "")
		if json.Unmarshal([]byte(data), &text) != nil {
			ContainsText([]byte(data), []byte("absent")) // it must not panic
		} else if !ContainsText([]byte(data), []byte(text)) {
			t.Errorf("%q is not found in %s", text, data)
		}
	})
}
