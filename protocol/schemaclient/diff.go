package schemaclient

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/aymanbagabas/go-udiff"

	"chronik/protocol/schemaapi"
)

// Text formats a schema with its references, metadata and rules, as input for Diff.
func (c *Client) Text(ctx context.Context, s schemaapi.Schema) (string, error) {
	parsed, err := c.Parse(ctx, s)
	if err != nil {
		return "", err
	}
	lines := []string{strings.TrimSpace(parsed.Indented())}
	for _, ref := range s.References {
		lines = append(lines, fmt.Sprintf("// reference %q: subject %q, version %d", ref.Name, ref.Subject, ref.Version))
	}
	comment := func(name string, value any) {
		text, _ := json.MarshalIndent(value, "// ", "  ") // strings, lists and maps always encode
		if string(text) != "null" && string(text) != "{}" {
			lines = append(lines, "// "+name+": "+string(text))
		}
	}
	comment("metadata", s.Metadata)
	comment("rules", s.RuleSet)
	return strings.Join(lines, "\n") + "\n", nil
}

// DiffLine is a line of a unified diff.
type DiffLine struct {
	Op   string `json:"op"` // " ", "-", "+", or "@" for the whole header of a hunk
	Text string `json:"text"`
}

func (l DiffLine) String() string { return strings.TrimPrefix(l.Op, "@") + l.Text }

// Diff returns a unified diff; around is the number of context lines. If it is negative, Diff returns all lines and no
// hunk headers.
func Diff(before, after string, around int) []DiffLine {
	before, after = strings.TrimSuffix(before, "\n")+"\n", strings.TrimSuffix(after, "\n")+"\n"
	out, whole := []DiffLine{}, around < 0
	if whole && before == after {
		for line := range strings.Lines(before) {
			out = append(out, DiffLine{" ", line[:len(line)-1]})
		}
		return out
	}
	if whole {
		around = strings.Count(before, "\n")
	}
	text, err := udiff.ToUnified("a", "b", before, udiff.Lines(before, after), around)
	if err != nil {
		panic("BUG: inconsistent diff: " + err.Error())
	}
	for line := range strings.Lines(strings.TrimPrefix(text, "--- a\n+++ b\n")) {
		if line[0] != '@' {
			out = append(out, DiffLine{line[:1], line[1 : len(line)-1]})
		} else if !whole {
			out = append(out, DiffLine{"@", line[:len(line)-1]})
		}
	}
	return out
}
