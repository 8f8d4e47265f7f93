package main

import (
	"bufio"
	"bytes"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/cmd/chronik-server/admin"
)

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
