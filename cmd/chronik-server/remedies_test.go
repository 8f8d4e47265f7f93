package main

import (
	"regexp"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"chronik/actors/node/health/remedy"
)

// TestRemediesParse gives each row to the real parser, with an action that connects to nothing.
func TestRemediesParse(t *testing.T) {
	placeholder := regexp.MustCompile(`\{.*?\}`)
	for _, e := range remedy.Table() {
		line := placeholder.ReplaceAllString(e.Row().Command, "1")
		if line == "" {
			continue
		}
		tree := commands()
		leaf := tree
		for word := range strings.FieldsSeq(line) {
			if sub := leaf.Find(word); sub != nil {
				leaf = sub
			}
		}
		reached := false
		leaf.Local = func(*cli.Context) error {
			reached = true
			return nil
		}
		if _, err := runLine(tree, line); err != nil || !reached {
			t.Errorf("%s: %q does not parse: %v", e.Row().Name, line, err)
		}
	}
}
