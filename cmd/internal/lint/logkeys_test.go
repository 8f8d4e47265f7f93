package lint

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestLogKeys(t *testing.T) {
	for call, want := range map[string]string{
		`log.Warn("dial failed", "peer", 1, "error", "why")`: "",
		`log.Warn("dial failed", "peer", 1, "why", err)`:     `log key "why": use "error"`,
		`b.log.Log(ctx, level, "loaded", "took", d)`:         `log key "took": use "duration"`,
		`log.With("raftGroup", 1)`:                           "snake_case",
	} {
		root := t.TempDir()
		source := "// Package p is an example.\npackage p\n\nfunc f() { " + call + " }\n"
		if err := os.WriteFile(filepath.Join(root, "p.go"), []byte(source), 0o644); err != nil {
			t.Fatal(err)
		}
		found, err := Check(root)
		if got := strings.Join(found, "\n"); err != nil || !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: got %q, want %q (%v)", call, got, want, err)
		}
	}
}
