package main

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path"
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
				if (!field.IsExported() && !field.Anonymous) || field.Tag.Get("json") == "-" { // not part of the JSON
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
	const released = `
		apis authorization autopilot benchmarks changelog cli cluster-file cluster-file-reference cluster-links
		code-map commands concepts conditions configuration console contributing dead-letters delay-reference
		delayed-topics deletion deployment design disaster-recovery getting-started glossary guarantee-tests
		guarantees index inprocess kubernetes limits link-reference listeners metrics moving-from-kafka object-store
		object-store-reference operations operations-reference partial-failures performance permissions placement
		production quotas recovery remedies rest-proxy retries schema-formats schema-reference schemas security
		security-reference table-reference tables teams tiered-storage topic-rules troubleshooting upgrades`
	for _, topic := range strings.Fields(released) {
		var page strings.Builder
		if err := printPage(&page, topic); err != nil || page.Len() == 0 {
			t.Errorf("%s: %v; add it to mergedPages", topic, err)
		}
		if mergedPages[topic] != "" && slices.Contains(manualTopics(), topic) {
			t.Errorf("mergedPages hides the page %s", topic)
		}
	}
	t.Run("a link as the topic", func(t *testing.T) {
		const link = "../reference/limits.md#groups"
		var byLink, byName strings.Builder
		err := errors.Join(printPage(&byLink, link), printPage(&byName, "limits"))
		if err != nil || byLink.String() != byName.String() || !asksForPage([]string{"chronik-server", "help", link}) {
			t.Errorf("help %s does not print the limits: %v", link, err)
		}
	})
	t.Run("names are unique across folders", func(t *testing.T) {
		files := manualFiles()
		err := fs.WalkDir(manual, "docs", func(file string, _ fs.DirEntry, err error) error {
			topic, isPage := strings.CutSuffix(path.Base(file), ".md")
			if isPage && files[topic] != file {
				t.Errorf("%s hides %s; rename one of them", files[topic], file)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	})
}
