package main

import (
	"bytes"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/cmd/chronik-server/admin"
)

// TestManualNamesEveryJSONField makes renaming a field of the stable output a visible change.
func TestManualNamesEveryJSONField(t *testing.T) {
	page, err := os.ReadFile("docs/reference/commands.md")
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
				if !field.IsExported() && !field.Anonymous { // not part of the JSON
					continue
				}
				name := strings.TrimSuffix(field.Tag.Get("json"), ",omitempty")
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

func TestOptionsOfNestedCommands(t *testing.T) {
	for line, want := range map[string]string{
		"x cluster config set a=1 --node 2 b=2": "x cluster config set --node 2 a=1 b=2",
		"x topic delete -y a -o json":           "x topic delete -y -o json a",
		"x topic consume a --offset -5":         "x topic consume --offset -5 a",
		"x topic consume a --filter":            "x topic consume --filter",
	} {
		if got := commands().FlagsFirst(strings.Fields(line)); !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("%s: got %q", line, got)
		}
	}
}

func TestPagesHideTheirTests(t *testing.T) {
	hidden := regexp.MustCompile(`\n *(<!-- test|# not tested)`) // indented in a list of steps
	for _, topic := range manualTopics() {
		var page strings.Builder
		if err := printPage(&page, topic); err != nil || !strings.HasPrefix(page.String(), "# ") ||
			hidden.MatchString(page.String()) || known(topic) {
			t.Errorf("%s: %v; it must have a title, no hidden commands, and not the name of a command", topic, err)
		}
	}
}

func TestReleasedPagesStillPrint(t *testing.T) {
	const released = `apis authorization autopilot changelog cli cluster-links commands conditions configuration console
		contributing dead-letters deletion deployment disaster-recovery guarantees inprocess kubernetes limits listeners
		metrics moving-from-kafka object-store operations partial-failures performance placement quotas recovery remedies
		schema-formats schemas security tiered-storage upgrades`
	for _, topic := range strings.Fields(released) {
		var page strings.Builder
		if err := printPage(&page, topic); err != nil || page.Len() == 0 {
			t.Errorf("%s: %v; add it to mergedPages", topic, err)
		}
		if mergedPages[topic] != "" && slices.Contains(manualTopics(), topic) {
			t.Errorf("mergedPages hides the page %s", topic)
		}
	}
}
