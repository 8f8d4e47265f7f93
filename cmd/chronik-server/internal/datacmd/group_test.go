package datacmd

import (
	"encoding/json"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"chronik/actors/message"
	"chronik/cmd/chronik-server/internal/term"
)

func TestGroupWhyPrintsNoTerminalEscapes(t *testing.T) {
	const text = "é\x1b[2J\r\n\t\x7f\u009b\u202e\U000e0001"
	f := &rebalanceReport{}
	f.Flight = message.Flight{Group: text, Waiting: []string{text + "\x9b"},
		Episodes: []message.Episode{{Why: text, Also: []string{text}}}}
	var table, encoded strings.Builder
	if err := term.WriteSheet(&table, f.table); err != nil {
		t.Fatal(err)
	}
	if err := term.WritePrintableJSON(&encoded, f); err != nil {
		t.Fatal(err)
	}
	for _, out := range []string{table.String(), encoded.String(), term.PrintableLines(text)} {
		if !utf8.ValidString(out) ||
			strings.ContainsFunc(out, func(r rune) bool { return r != '\n' && !unicode.IsGraphic(r) }) {
			t.Errorf("unprintable output: %q", out)
		}
	}
	if n := strings.Count(table.String(), `é\x1b[2J\r\n\t\x7f\u009b\u202e\U000e0001`); n != 4 {
		t.Errorf("the text is shown %d times, want 4:\n%s", n, &table)
	}
	var decoded rebalanceReport
	if err := json.Unmarshal([]byte(encoded.String()), &decoded); err != nil || decoded.Group != text {
		t.Errorf("JSON decodes to %q: %v", decoded.Group, err)
	}
}
