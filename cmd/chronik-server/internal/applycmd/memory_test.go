package applycmd

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

func numbered(format string, n int) string {
	var text strings.Builder
	for i := range n {
		fmt.Fprintf(&text, format, i)
	}
	return text.String()
}

func TestFileBeyondTheMemoryIsRefused(t *testing.T) {
	schemaFile := filepath.Join(t.TempDir(), "long.avsc")
	if err := os.WriteFile(schemaFile, []byte(`"int"`+strings.Repeat(" ", 100_000)), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, x := range map[string]struct {
		text   string
		parsed bool // only the parser or the decoder can find out
	}{
		"topics":       {text: "topics:\n" + numbered("- {name: t%d, partitions: 1}\n", 20_000)},
		"flow list":    {text: "x-a: [" + strings.Repeat("a,", 100_000) + "]"},
		"JSON":         {text: `{"users":[` + numbered(`{"name":"u%d"},`, 40_000) + `{}]}`},
		"nested lists": {text: "x-a:\n" + strings.Repeat(strings.Repeat("- ", 1000)+"a\n", 100)},
		"blank lines":  {text: "topics: []" + strings.Repeat("\n", 1<<20)},
		"bare keys":    {text: "x-a: {" + strings.Repeat("a,", 100_000) + "}", parsed: true},
		"aliases": {text: "x-a: &a {" + numbered("k%d: 1, ", 500) + "}\ntopics: [" + strings.Repeat("{configs: *a},", 1000) + "]",
			parsed: true},
		"one file many times": {text: "schemas: [{subject: a, versions: [&v {file: " + schemaFile + "}" + strings.Repeat(", *v", 500) + "]}]",
			parsed: true},
	} {
		runtime.GC()
		const size = 4 << 20
		if refused := newBudget(size).admit([]byte(x.text)) != nil; refused == x.parsed {
			t.Errorf("%s: refused before parsing: %v", name, refused)
		}
		if _, err := load("f", []byte(x.text), newBudget(size)); err == nil || !strings.Contains(err.Error(), "split the file") {
			t.Errorf("%s: %.200v", name, err)
		}
	}
}

// TestCountValues: a file that fits must not be refused for the punctuation in its texts.
func TestCountValues(t *testing.T) {
	const noise = `{"a": [1, 2, 3], "b": [4, 5, 6]} - - - a: b: c:`
	for _, text := range []string{
		"topics:\n- name: a\n  configs: {a: 1, b: [c, d]}\n",
		"a: '" + noise + "\n  " + noise + "'\n",
		fmt.Sprintf("a: %q\n", noise),
		"a:\n- b: |- # text\n    " + noise + "\n\n    " + noise + "\n  c: 1\n",
		"a: 1 # " + noise + "\n# " + noise,
		"a: b,c,d,e,f,g,h",
	} {
		var root yaml.Node
		if err := yaml.Unmarshal([]byte(text), &root); err != nil {
			t.Fatal(err)
		}
		nodes := []*yaml.Node{&root}
		for i := 0; i < len(nodes); i++ {
			nodes = append(nodes, nodes[i].Content...)
		}
		if got := countValues([]byte(text)); got > len(nodes) || got < len(nodes)/2 {
			t.Errorf("%q: counted %d of %d", text, got, len(nodes))
		}
	}
}
