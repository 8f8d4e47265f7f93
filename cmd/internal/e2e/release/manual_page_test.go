//go:build e2e

package release

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
	"chronik/protocol/version"
)

// manualPages returns the paths of the README and of all pages.
func manualPages(t testing.TB) []string {
	t.Helper()
	pages, err := filepath.Glob(e2e.ManualPage("*/*.md"))
	if err != nil || len(pages) == 0 {
		t.Fatalf("the manual has no pages: %v", err)
	}
	return append([]string{filepath.Join(e2e.Root(), "README.md"), e2e.ManualPage("index.md"), e2e.ManualPage("changelog.md")}, pages...)
}

// pageStep is a piece of shell that a page contributes to its test.
type pageStep struct {
	line   int
	script string
}

var (
	untestedMark = regexp.MustCompile(`^# not tested: \S`)
	fileMark     = regexp.MustCompile(`^# file: ([\w./-]+)$`)
	listItem     = regexp.MustCompile(`^\s*([-*]|\d+\.) `)
)

// parsePage returns the steps of a page, and its prose. contributing.md describes the conventions. Code that
// would escape the test unnoticed is an error.
func parsePage(text string) (steps []pageStep, prose []string, err error) {
	lines := strings.Split(text, "\n")
	inList := false
	for i := 0; i < len(lines); i++ {
		line, start := strings.TrimLeft(lines[i], " "), i+1
		indent := lines[i][:len(lines[i])-len(line)]
		switch {
		case strings.HasPrefix(line, "```"):
			n := slices.Index(lines[start:], indent+"```")
			if n < 0 {
				return nil, nil, fmt.Errorf("line %d: the block is not closed", start)
			}
			var body []string
			for _, l := range lines[start : start+n] {
				body = append(body, strings.TrimPrefix(l, indent))
			}
			script, err := blockScript(line[3:], body)
			if err != nil {
				return nil, nil, fmt.Errorf("line %d: %w", start, err)
			}
			if script != "" {
				steps = append(steps, pageStep{start, script})
			}
			i += n + 1
		case strings.HasPrefix(line, "<!-- test:"):
			script, _, ok := strings.Cut(strings.Join(lines[i:], "\n"), "-->")
			if !ok {
				return nil, nil, fmt.Errorf("line %d: the comment is not closed", start)
			}
			i += strings.Count(script, "\n")
			_, script, _ = strings.Cut(script, "<!-- test:")
			steps = append(steps, pageStep{start, strictScript(strings.Split(strings.TrimSpace(script), "\n"))})
		case len(indent) >= 4 && line != "" && !inList && i > 0 && lines[i-1] == "":
			return nil, nil, fmt.Errorf("line %d: indented code is not tested; use a fenced block", start)
		default:
			inList = listItem.MatchString(line) || (inList && (line == "" || indent != ""))
			prose = append(prose, line)
		}
	}
	return steps, prose, nil
}

// blockScript returns the shell commands for a fenced block, or "" if it is only shown.
func blockScript(language string, body []string) (string, error) {
	switch {
	case slices.Contains([]string{"", "bash", "shell", "console"}, language):
		return "", fmt.Errorf("a block of language %q is not tested; use sh for commands and text for output", language)
	case len(body) == 0 || untestedMark.MatchString(body[0]):
		return "", nil
	case fileMark.MatchString(body[0]):
		name := fileMark.FindStringSubmatch(body[0])[1]
		if !filepath.IsLocal(name) {
			return "", fmt.Errorf("file %s is outside the test's directory; use a relative name", name)
		}
		return fmt.Sprintf("mkdir -p %s\ncat >%s <<'END_OF_FILE'\n%s\nEND_OF_FILE",
			filepath.Dir(name), name, strings.Join(body[1:], "\n")), nil
	case language == "sh":
		return strictScript(body), nil
	}
	return "", nil
}

// strictScript joins lines of shell. `set -e` ignores a failure on the left of &&, so such lines get their own check.
func strictScript(lines []string) string {
	out := slices.Clone(lines)
	for i, l := range lines {
		continued := strings.HasSuffix(l, `\`) || (i > 0 && strings.HasSuffix(lines[i-1], `\`))
		if strings.Contains(l, " && ") && !continued && !strings.HasSuffix(l, "do") && !strings.HasSuffix(l, "then") {
			out[i] = "{ " + l + "\n} || false"
		}
	}
	return strings.Join(out, "\n")
}

func TestParsePage(t *testing.T) {
	suite.Require(t, suite.Quick)
	page := strings.Join([]string{
		"<!-- test: setup", "more -->", "```sh", "a && b", "```",
		"```sh", "# not tested: needs a printer", "print", "```",
		"```text", "output", "```",
		"1. A step:", "", "   ```properties", "   # file: a.properties", "   k=v", "   ```", "", "    more of the step",
	}, "\n")
	want := []pageStep{
		{1, "setup\nmore"},
		{3, "{ a && b\n} || false"},
		{15, "mkdir -p .\ncat >a.properties <<'END_OF_FILE'\nk=v\nEND_OF_FILE"},
	}
	if got, _, err := parsePage(page); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
	for _, bad := range []string{
		"text\n\n    command", "```\ncommand\n```", "```bash\ncommand\n```", "```sh\ncommand", "<!-- test: command",
		"```yaml\n# file: /etc/x\n```",
	} {
		if _, _, err := parsePage(bad); err == nil {
			t.Errorf("%q was accepted", bad)
		}
	}
}

// TestManualLinks checks that the README is short, that the index lists every page, and that all links within the
// repository lead to a file and a heading that exist.
func TestManualLinks(t *testing.T) {
	suite.Require(t, suite.Quick)
	pages := manualPages(t)
	readme, index := e2e.ReadText(t, pages[0]), e2e.ReadText(t, e2e.ManualPage("index.md"))
	if n := strings.Count(readme, "\n"); n > 130 {
		t.Errorf("README.md has %d lines, more than 130; move details to the manual", n)
	}
	link := regexp.MustCompile(`\]\(([^):#]*)(?:#([^)]+))?\)`)
	for i, page := range pages {
		name := strings.TrimPrefix(page, e2e.ManualPage("")+"/")
		if i > 0 && name != "index.md" && !strings.Contains(index, "]("+name+")") {
			t.Errorf("index.md lacks %s", name)
		}
		_, prose, err := parsePage(e2e.ReadText(t, page))
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
		for _, m := range link.FindAllStringSubmatch(strings.Join(prose, "\n"), -1) {
			target := page
			if m[1] != "" {
				target = filepath.Join(filepath.Dir(page), m[1])
			}
			if _, err := os.Stat(target); err != nil {
				t.Errorf("%s: %v", name, err)
			} else if m[2] != "" && !slices.Contains(anchors(e2e.ReadText(t, target)), m[2]) {
				t.Errorf("%s: %s has no heading #%s", name, filepath.Base(target), m[2])
			}
		}
	}
}

// TestQuotedFigures checks that a figure in the README or in performance.md is still that of the benchmark it links to.
// The figures are in the link's text or, in a table, in the cells after the link.
func TestQuotedFigures(t *testing.T) {
	suite.Require(t, suite.Quick)
	sections := map[string]string{}
	for _, section := range strings.Split(e2e.ReadText(t, e2e.ManualPage("internals/benchmarks.md")), "\n#")[1:] {
		sections[anchors("#" + section)[0]] = section
	}
	quote := regexp.MustCompile(`\[([^\]]*)\]\([\w./-]*benchmarks\.md#([\w-]+)\)( \|.*)?`)
	number := regexp.MustCompile(` \d+(\.\d+)?\b`)
	for _, page := range []string{manualPages(t)[0], e2e.ManualPage("reference/performance.md")} {
		quotes := quote.FindAllStringSubmatch(e2e.ReadText(t, page), -1)
		if len(quotes) == 0 {
			t.Errorf("%s quotes no figure", filepath.Base(page))
		}
		for _, m := range quotes {
			for _, figure := range number.FindAllString(" "+cmp.Or(m[3], m[1]), -1) {
				if !strings.Contains(sections[m[2]], figure+" ") {
					t.Errorf("%s: benchmarks.md#%s no longer has%s", filepath.Base(page), m[2], figure)
				}
			}
		}
	}
}

func TestChangelogHasThisVersion(t *testing.T) {
	suite.Require(t, suite.Quick)
	if !strings.Contains(e2e.ReadText(t, e2e.ManualPage("changelog.md")), "\n## "+version.Number+"\n") {
		t.Errorf("changelog.md has no section for %s", version.Number)
	}
}

// TestManualNamesTests checks that each alternative of a `go test -run` in the manual selects a test. The command would
// otherwise pass without running anything.
func TestManualNamesTests(t *testing.T) {
	suite.Require(t, suite.Quick)
	command := regexp.MustCompile(`go test [^\n\x60]*-run [^\n\x60]*`)
	pattern := regexp.MustCompile(`-run ['"]?([^ '"/]+)`)
	alternative := regexp.MustCompile(`(?:[^|(]|\([^)]*\))+`)
	directory := regexp.MustCompile(` \./[\w/-]+(\.\.\.)?`)
	declared := regexp.MustCompile(`(?m)^func (Test\w+)`)
	tests := map[string][]string{} // by directory
	for _, page := range manualPages(t) {
		for _, line := range command.FindAllString(strings.ReplaceAll(e2e.ReadText(t, page), `\|`, "|"), -1) {
			var names []string
			for _, dir := range directory.FindAllString(line, -1) {
				if tests[dir] == nil {
					path, below := strings.CutSuffix(dir[1:], "...")
					files, _ := filepath.Glob(filepath.Join(e2e.Root(), path, "*_test.go"))
					if below {
						more, _ := filepath.Glob(filepath.Join(e2e.Root(), path, "*", "*_test.go"))
						files = append(files, more...)
					}
					for _, file := range files {
						for _, m := range declared.FindAllStringSubmatch(e2e.ReadText(t, file), -1) {
							tests[dir] = append(tests[dir], m[1])
						}
					}
				}
				names = append(names, tests[dir]...)
			}
			for _, a := range alternative.FindAllString(pattern.FindStringSubmatch(line)[1], -1) {
				if re, err := regexp.Compile(a); err != nil || !slices.ContainsFunc(names, re.MatchString) {
					t.Errorf("%s: %s selects no test in %s", filepath.Base(page), a, line)
				}
			}
		}
	}
}

// anchors returns the fragments that GitHub gives to the headings of a page.
func anchors(text string) []string {
	var all []string
	punctuation := regexp.MustCompile(`[^\w -]`)
	for _, m := range regexp.MustCompile(`(?m)^#+ (.*)$`).FindAllStringSubmatch(text, -1) {
		all = append(all, strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-"))
	}
	return all
}
