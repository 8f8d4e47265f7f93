package lint

import (
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(400) // parsing and type checking mostly allocate
	m.Run()
}

func TestProjectKeepsItsRules(t *testing.T) {
	bad, err := Check(filepath.Join("..", "..", ".."))
	if err != nil {
		t.Fatal(err)
	}
	for _, b := range bad {
		t.Error(b)
	}
}

// TestPlacesAreListed checks that actors/doc.go lists the places that are exempt here.
func TestPlacesAreListed(t *testing.T) {
	doc, err := os.ReadFile(filepath.Join("..", "..", "..", "actors", "doc.go"))
	if err != nil {
		t.Fatal(err)
	}
	for _, place := range append(append([]string(nil), free...), freeFiles...) {
		if !strings.Contains(string(doc), place) {
			t.Errorf("actors/doc.go does not list %s", place)
		}
	}
}

// TestEachRuleIsFound plants a violation of every rule.
func TestEachRuleIsFound(t *testing.T) {
	for name, x := range map[string]struct{ file, src, want string }{
		"goroutine":  {"actors/x/x.go", "// Package x.\npackage x\nfunc f() { go f() }", "a goroutine"},
		"channel":    {"raftnode/x.go", "// Package x.\npackage x\nvar c chan int", "a channel"},
		"mutex":      {"wal/x.go", "// Package x.\npackage x\nimport \"sync\"\nvar m sync.Mutex", "sync.Mutex"},
		"clock":      {"actors/x/x.go", "// Package x.\npackage x\nimport \"time\"\nvar t = time.Now()", "time.Now"},
		"chance":     {"actors/x/x.go", "// Package x.\npackage x\nimport \"math/rand/v2\"\nvar n = rand.IntN(3)", "rand/v2.IntN"},
		"sleep":      {"cmd/x/x_test.go", "package x\nimport \"time\"\nfunc f() { time.Sleep(1) }", "sleeps"},
		"init":       {"cmd/x/x_test.go", "package x\nfunc init() {}", "an init function"},
		"two inits":  {initFiles[0], "// Package x.\npackage x\nfunc init() {}\nfunc init() {}", ":4: an init function"},
		"no doc":     {"actors/x/x.go", "package x", "no package comment"},
		"long file":  {"actors/x/x.go", "// Package x.\npackage x\n" + strings.Repeat("\n", 600), "the limit is"},
		"long func":  {"actors/x/x.go", "// Package x.\npackage x\nfunc f(i int) {\n" + strings.Repeat("i++\n", 100) + "}", "more than"},
		"old name":   {"wal/doc.go", "// Package wal has a BadName.\npackage wal", "BadName"},
		"old file":   {"wal/doc.go", "// Package wal has old.go.\npackage wal", "old.go"},
		"raw read":   {"cmd/x/x.go", "// Package x.\npackage x\nimport \"os\"\nfunc f() { os.ReadFile(\"a\") }", "without package textfile"},
		"env read":   {"actors/x/x.go", "// Package x.\npackage x\nfunc f(e E) { e.ReadFile(\"a\") }", "without package textfile"},
		"timer":      {"actors/x/x.go", "// Package x.\npackage x\nfunc f(e E) { e.Clock.After(1, nil) }", "a hand-made timer"},
		"command":    {"actors/x/x.go", "// Package x.\npackage x\nimport \"chronik/actors/message\"\nvar c = &message.MetaCommand{}", "a hand-made metadata"},
		"deadline":   {"actors/x/x.go", "// Package x.\npackage x\nimport \"chronik/actors/message\"\nvar c = message.MetaCommand{Deadline: d}", "a hand-made metadata"},
		"wrong room": {"wal/x.go", "// Package x.\npackage x\nimport _ \"chronik/actors/env\"", "must not know"},
	} {
		dir := t.TempDir()
		file := filepath.Join(dir, x.file)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(x.src), 0o644); err != nil {
			t.Fatal(err)
		}
		bad, err := Check(dir)
		if err != nil || len(bad) == 0 || !strings.Contains(strings.Join(bad, "\n"), x.want) {
			t.Errorf("%s was not found: %v %v", name, bad, err)
		}
	}
}

// TestTaskfile checks that the Taskfile can be parsed, and has every task that the README, the manual or the
// Taskfile itself mentions.
func TestTaskfile(t *testing.T) {
	var file struct {
		Tasks map[string]struct {
			Desc string
			Cmds []any
		}
	}
	raw, err := os.ReadFile(filepath.Join("..", "..", "..", "Taskfile.yml"))
	if err != nil {
		t.Fatal(err)
	}
	if err := yaml.Unmarshal(raw, &file); err != nil {
		t.Fatal(err)
	}
	for name, task := range file.Tasks {
		if task.Desc == "" {
			t.Errorf("the task %q does not say what it is for", name)
		}
	}
	readme, err := os.ReadFile(filepath.Join("..", "..", "..", "README.md"))
	if err != nil {
		t.Fatal(err)
	}
	pages, _ := filepath.Glob(filepath.Join("..", "..", "chronik-server", "docs", "*", "*.md"))
	for _, page := range pages {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		readme = append(readme, text...)
	}
	named := regexp.MustCompile("(?m)(?:`task |- task: )([a-z][a-z:-]*)").FindAllStringSubmatch(string(readme)+string(raw), -1)
	if len(named) < 10 {
		t.Errorf("only %d tasks are named", len(named))
	}
	for _, n := range named {
		if len(file.Tasks[n[1]].Cmds) == 0 {
			t.Errorf("there is no task %q", n[1])
		}
	}
}

// TestHandMadePlacesNeedIt keeps an exception from outlasting its reason.
func TestHandMadePlacesNeedIt(t *testing.T) {
	t.Parallel()
	uses := regexp.MustCompile(`[cC]lock\.After\b|&message\.MetaCommand\{`)
	for place := range handMade {
		pattern := place
		if !strings.HasSuffix(place, ".go") {
			pattern += "/*.go"
		}
		if !uses.MatchString(readAll(t, pattern)) {
			t.Errorf("%s has no hand-made timer or command; delete its row in handMade", place)
		}
	}
}
