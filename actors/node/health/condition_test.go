package health

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
)

var updateManual = flag.Bool("update", false, "rewrite the manual's table of conditions")

func TestConditionsAreCountedAndReportedInPart(t *testing.T) {
	var g Gauges
	for i := range 2 * maxReported {
		c := Condition{Subject: fmt.Sprintf("%02d", i)}
		if first, again := g.Conditions.Raise(DataCorrupt, c), g.Conditions.Raise(DataCorrupt, c); !first || again {
			t.Fatalf("%d is new: %v, then %v", i, first, again)
		}
	}
	if g.Conditions.Clear(DataLost, "00") || !g.Conditions.Clear(DataCorrupt, "00") {
		t.Error("Clear does not go by kind and subject")
	}
	got := g.Report(0).Conditions
	if len(got) != 1 || got[0].Count != 2*maxReported-1 || len(got[0].First) != maxReported ||
		got[0].First[0].Subject != "01" {
		t.Errorf("reported %+v", got)
	}
	g.Conditions.Replace(DataCorrupt)
	if got := g.Report(0).Conditions; len(got) != 0 {
		t.Errorf("still reported: %+v", got)
	}
}

func TestManualListsTheKinds(t *testing.T) {
	const page, mark = "../../../cmd/chronik-server/docs/reference/conditions.md", "-update -->\n"
	have, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	want, _, _ := strings.Cut(string(have), mark)
	want += mark
	rows := map[string]string{}
	for i, k := range kinds {
		name := "`" + k.Name + "`"
		if Kind(i).Strict() {
			name += " †"
		}
		if k.Severity != "warning" {
			name += fmt.Sprintf(" (**%s**)", k.Severity)
		}
		rows[k.Check] += fmt.Sprintf("| %s | %s |\n", name, k.Meaning)
	}
	for _, check := range slices.Sorted(maps.Keys(rows)) {
		want += fmt.Sprintf("\n## `%s`\n\n| Kind | Meaning |\n|---|---|\n%s", check, rows[check])
	}
	if *updateManual {
		if err := os.WriteFile(page, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if string(have) != want {
		t.Error("conditions.md is out of date; run: go test ./actors/node/health -update")
	}
}
