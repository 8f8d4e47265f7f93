package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"chronik/cmd/chronik-server/admin"
)

func TestEveryFormatIsTextAndLossless(t *testing.T) {
	for _, text := range []string{"", "plain", "null", "true", "no", "012", "1e3", "2026-01-31", "a: b", " a ",
		"a\nb\n",
		"a\tb", "\x1b[2J", "a\x7f", "a\u009b", "a\u202e", "a\u2028", "a\U000e0001", "😀", `a\u202e`, "- a", "<<"} {
		want := map[string][]string{"k" + text: {text}}
		var table, indented, asYAML bytes.Buffer
		line, err := appendJSONLine(nil, want)
		var fromLine, fromIndented, fromYAML map[string][]string
		var untyped map[string][]any
		for _, err := range []error{err, writeSheet(&table, func(s *sheet) { s.line("%s", text); s.row(text, text) }),
			writePrintableJSON(&indented, want), writeJSONAsYAML(&asYAML, want), json.Unmarshal(line, &fromLine),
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
		if printableLines(all) != all || strings.Count(table.String(), "\n") != 2 {
			t.Errorf("%q was printed as %q", text, all)
		}
	}
}

// TestManualNamesEveryJSONField makes renaming a field of the stable output a visible change.
func TestManualNamesEveryJSONField(t *testing.T) {
	page, err := os.ReadFile("docs/cli.md")
	if err != nil {
		t.Fatal(err)
	}
	var check func(reflect.Type)
	check = func(typ reflect.Type) {
		switch {
		case typ.Kind() == reflect.Slice || typ.Kind() == reflect.Pointer:
			check(typ.Elem())
		case typ.Kind() == reflect.Struct && typ != reflect.TypeFor[time.Time]():
			for field := range typ.Fields() {
				name := field.Tag.Get("json")
				if !field.Anonymous && (name == "" || !bytes.Contains(page, []byte("`"+name+"`"))) {
					t.Errorf("%v.%s: the manual lacks the field %q", typ, field.Name, name)
				}
				check(field.Type)
			}
		}
	}
	for _, result := range []any{admin.TopicDescription{}, admin.Record{}, admin.GroupDescription{}, admin.ResetPlan{},
		admin.Transaction{}, admin.HangingTransaction{}, admin.Report{}} {
		check(reflect.TypeOf(result))
	}
}

func TestParseTime(t *testing.T) {
	now := time.Date(2026, 2, 10, 12, 0, 0, 0, time.FixedZone("", 3600))
	for text, want := range map[string]string{
		"10m": "2026-02-10 10:50:00", "7d": "2026-02-03 11:00:00", "2026-01-31": "2026-01-30 23:00:00",
		"2026-01-31 14:00": "2026-01-31 13:00:00", "2026-01-31T14:00:05Z": "2026-01-31 14:00:05",
		"-10m": "", "10": "", "": "", "d": "", "999999d": "", "2026-02-30": "",
	} {
		if got, ok := parseTime(text, now); ok != (want != "") || ok && got.UTC().Format(time.DateTime) != want {
			t.Errorf("%q: got %v, %v; want %q", text, got, ok, want)
		}
	}
}

func TestReadLineIsBounded(t *testing.T) {
	in := bufio.NewReaderSize(strings.NewReader(strings.Repeat("a", 40)+"\n"+strings.Repeat("b", 41)), 16)
	if line, err := readLine(in, nil, 40); len(line) != 40 || err != nil {
		t.Errorf("got %q, %v", line, err)
	}
	if _, err := readLine(in, nil, 40); err == nil || !strings.Contains(err.Error(), "longer than") {
		t.Errorf("got %v for a line over the limit", err)
	}
}

func TestOptionsOfNestedCommands(t *testing.T) {
	for line, want := range map[string]string{
		"x cluster config set a=1 --node 2 b=2": "x cluster config set --node 2 a=1 b=2",
		"x topic delete -y a -o json":           "x topic delete -y -o json a",
		"x topic consume a --offset -5":         "x topic consume --offset -5 a",
		"x topic consume a --filter":            "x topic consume --filter",
	} {
		if got := flagsFirst(strings.Fields(line)); !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("%s: got %q", line, got)
		}
	}
}

func TestPagesHideTheirTests(t *testing.T) {
	for _, topic := range manualTopics() {
		var page strings.Builder
		if err := printPage(&page, topic); err != nil || !strings.HasPrefix(page.String(), "# ") ||
			strings.Contains(page.String(), "\n<!-- test") || known(topic) {
			t.Errorf("%s: %v; it must have a title, no hidden commands, and not the name of a command", topic, err)
		}
	}
}
