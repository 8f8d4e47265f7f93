package lint

import (
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

var pinFormats = flag.Bool("pin", false, "add new fields to "+pinnedFormats)

const pinnedFormats = "../../../testdata/formats/fields.txt"

// TestFormats fails when a stored or transmitted field has no explicit name, differs from the pinned one, or is
// encoded differently than in a release.
func TestFormats(t *testing.T) {
	t.Parallel()
	found, err := FindFormats("../../..", "./actors/...", "./wal/...", "./raftnode/...", "./protocol/provision", "./protocol/must")
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(pinnedFormats)
	if err != nil {
		t.Fatal(err)
	}
	pinned := strings.FieldsFunc(string(text), func(r rune) bool { return r == '\n' })
	for _, field := range found.Unnamed {
		t.Error(field)
	}
	changed, added := found.Compare(pinned)
	for _, line := range changed {
		t.Errorf("%q was changed or removed, but existing data and older nodes use it; add a new field instead", line)
	}
	checkSamples(t, found.structs)
	if *pinFormats && !t.Failed() {
		pinned = slices.Sorted(slices.Values(append(pinned, added...)))
		if err := os.WriteFile(pinnedFormats, []byte(strings.Join(pinned, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	for _, line := range added {
		t.Errorf("%q is new; guard it by a feature level, and run: go test ./cmd/internal/lint -run TestFormats -pin", line)
	}
}

// TestFormatChangesAreFound plants changes in a small module.
func TestFormatChangesAreFound(t *testing.T) {
	t.Parallel()
	const source = `package m
import "encoding/json"
type outer struct { Rows []*inner ~json:"Rows"~; hidden int }
type inner struct { Count int32 ~json:"Count,omitempty"~ }
func encode(v any) { _, _ = json.Marshal(v) }
func send(_ int, v any) { encode(v) }
func use() { send(1, &outer{}) }
`
	find := func(old, replacement string) *Formats {
		dir := t.TempDir()
		text := strings.ReplaceAll(strings.Replace(source, old, replacement, 1), "~", "`")
		for name, text := range map[string]string{"go.mod": "module m\ngo 1.26\n", "m.go": text} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		f, err := FindFormats(dir, ".")
		if err != nil {
			t.Fatal(err)
		}
		return f
	}
	pinned := []string{"m.inner Count,omitempty int32", "m.outer Rows []m.inner"}
	for _, c := range []struct {
		name, old, replacement  string
		changed, added, unnamed int
	}{
		{"Go name", "Count int32", "N int32", 0, 0, 0},
		{"JSON name", `"Count,`, `"N,`, 1, 1, 0},
		{"type", "int32", "string", 1, 1, 0},
		{"new field", "hidden int", `Shown int ~json:"Shown"~`, 0, 1, 0},
		{"untagged message", "func use() {", "type other struct{ X int }\nfunc use() { send(1, other{});", 0, 1, 1},
	} {
		f := find(c.old, c.replacement)
		if changed, added := f.Compare(pinned); len(changed) != c.changed || len(added) != c.added ||
			len(f.Unnamed) != c.unnamed {
			t.Errorf("%s: changed %q, added %q, unnamed %q", c.name, changed, added, f.Unnamed)
		}
	}
}
