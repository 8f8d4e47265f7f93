package term

import (
	"bytes"
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

func TestEveryFormatIsTextAndLossless(t *testing.T) {
	for _, text := range []string{"", "plain", "null", "true", "no", "012", "1e3", "2026-01-31", "a: b", " a ",
		"a\nb\n",
		"a\tb", "\x1b[2J", "a\x7f", "a\u009b", "a\u202e", "a\u2028", "a\U000e0001", "😀", `a\u202e`, "- a", "<<"} {
		want := map[string][]string{"k" + text: {text}}
		var table, indented, asYAML bytes.Buffer
		line, err := AppendJSONLine(nil, want)
		var fromLine, fromIndented, fromYAML map[string][]string
		var untyped map[string][]any
		for _, err := range []error{err, WriteSheet(&table, func(s *Sheet) { s.Line("%s", text); s.Row(text, text) }),
			WritePrintableJSON(&indented, want), writeJSONAsYAML(&asYAML, want), json.Unmarshal(line, &fromLine),
			json.Unmarshal(indented.Bytes(), &fromIndented), yaml.Unmarshal(asYAML.Bytes(), &fromYAML),
			yaml.Unmarshal(asYAML.Bytes(), &untyped)} {
			if err != nil {
				t.Fatalf("%q: %v", text, err)
			}
		}
		for _, got := range []map[string][]string{fromLine, fromIndented, fromYAML} {
			if !reflect.DeepEqual(got, want) || untyped["k"+text][0] != text {
				t.Errorf("%q was read back as %q and %#v", text, got, untyped)
			}
		}
		all := table.String() + string(line) + indented.String() + asYAML.String()
		if PrintableLines(all) != all || strings.Count(table.String(), "\n") != 2 {
			t.Errorf("%q was printed as %q", text, all)
		}
	}
}
