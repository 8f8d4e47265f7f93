package main

import (
	"cmp"
	"embed"
	"io"
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"chronik/cmd/chronik-server/internal/term"
)

//go:embed docs/*.md docs/*/*.md
var manual embed.FS

// testHints matches the lines of a page that are only for its tests and generators.
var testHints = regexp.MustCompile(`(?m)^ *(<!--(?s:.*?)-->|# not tested: .*)\n`)

// mergedPages maps removed pages, which messages of earlier releases may still name, to the pages that replaced them.
var mergedPages = map[string]string{
	"partial-failures": "operations-reference",
	"placement":        "autopilot",
	"topic-rules":      "teams",
	"retries":          "dead-letters",
}

// manualFiles maps each topic to its file. A topic is the file's name without the folder and the extension.
func manualFiles() map[string]string {
	files := map[string]string{}
	for _, pattern := range []string{"docs/*.md", "docs/*/*.md"} {
		matches, _ := fs.Glob(manual, pattern) // the patterns are valid
		for _, file := range matches {
			files[strings.TrimSuffix(path.Base(file), ".md")] = file
		}
	}
	return files
}

func manualTopics() []string { return slices.Sorted(maps.Keys(manualFiles())) }

// manualIndex is the end of --help.
func manualIndex() string {
	return "\nPages of the manual, for chronik-server help TOPIC; begin with index\n" + nameList(manualTopics())
}

// asksForPage reports whether args are "help TOPIC". cli answers "help" and "help COMMAND".
func asksForPage(args []string) bool {
	return len(args) > 2 && (args[1] == "help" || args[1] == "h") && !known(args[2]) && !strings.HasPrefix(args[2], "-")
}

// printPage prints a page of the manual. It also takes a path, which is how pages link to each other.
func printPage(out io.Writer, topic string) error {
	name, _, _ := strings.Cut(strings.ToLower(topic), ".md")
	name = path.Base(name)
	file, found := manualFiles()[cmp.Or(mergedPages[name], name)]
	if !found {
		return term.Usage("unknown help topic %q; available: %s", topic, strings.Join(manualTopics(), ", "))
	}
	page, err := manual.ReadFile(file)
	if err == nil {
		_, err = out.Write(testHints.ReplaceAll(page, nil))
	}
	return err
}
