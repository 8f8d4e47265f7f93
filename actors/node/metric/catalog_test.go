package metric

import (
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite the tables in the manual")

const (
	manual = "../../../cmd/chronik-server/docs/reference/metrics.md"
	marker = "<!-- The rest of this page is generated: go test ./actors/node/metric -update -->\n"
)

func TestCatalogFollowsConventions(t *testing.T) {
	seen := map[string]bool{}
	for _, s := range catalog {
		for _, f := range s.families {
			if seen[f.Name] {
				t.Errorf("%s is declared twice", f.Name)
			}
			seen[f.Name] = true
			if (f.Type == Counter) != strings.HasSuffix(f.Name, "_total") {
				t.Errorf("%s: the names of counters, and no others, end in _total", f.Name)
			}
			if !strings.HasSuffix(f.Help, ".") || strings.ContainsAny(f.Help, "\\\n|") {
				t.Errorf("%s: the help text must be plain sentences: %q", f.Name, f.Help)
			}
		}
	}
}

// TestCatalogMatchesSource checks that the broker's source names exactly the declared metrics, and builds no
// labels by itself.
func TestCatalogMatchesSource(t *testing.T) {
	literal := regexp.MustCompile("[\"`]((?:chronik_[a-z]|kafka_(?:broker|topic_|consumergroup_))[a-z0-9_]*)([\"`{])")
	used := map[string]bool{}
	visit := func(path string, d fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") ||
			strings.HasSuffix(filepath.ToSlash(path), "metric/catalog.go") {
			return err
		}
		source, err := os.ReadFile(path)
		for _, m := range literal.FindAllStringSubmatch(string(source), -1) {
			name := strings.TrimSuffix(m[1], "_bucket") // the console reads histograms
			used[name] = true
			if _, ok := byName[name]; !ok {
				t.Errorf("%s: %s has no row in actors/node/metric/catalog.go", path, m[1])
			}
			if m[2] == "{" {
				t.Errorf("%s: build the labels of %s with metric.Name", path, m[1])
			}
		}
		return err
	}
	for _, dir := range []string{"../../../actors", "../../../cmd/chronik-server"} {
		if err := filepath.WalkDir(dir, visit); err != nil {
			t.Fatal(err)
		}
	}
	for name := range byName {
		if !used[name] {
			t.Errorf("%s is declared, but never used", name)
		}
	}
}

func TestManualListsCatalog(t *testing.T) {
	page, err := os.ReadFile(manual)
	if err != nil {
		t.Fatal(err)
	}
	want, _, _ := strings.Cut(string(page), marker)
	want += marker
	for _, s := range catalog {
		want += fmt.Sprintf("\n### %s\n\n| Metric | Meaning |\n|---|---|\n", s.title)
		for _, f := range s.families {
			if f.Labels != "" {
				f.Name += "{" + strings.ReplaceAll(f.Labels, " ", "") + "}"
			}
			if f.Type != Counter && f.Type != Gauge {
				f.Help += fmt.Sprintf(" A %s.", f.Type)
			}
			want += fmt.Sprintf("| `%s` | %s |\n", f.Name, f.Help)
		}
	}
	if *update {
		if err := os.WriteFile(manual, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if string(page) != want {
		t.Error("the manual is out of date; run go test ./actors/node/metric -update")
	}
}
