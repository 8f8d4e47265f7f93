package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func ConfigFile(t testing.TB, lines ...string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "server.properties")
	if err := os.WriteFile(name, []byte(strings.Join(lines, "\n")+"\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	return name
}

// ManualPage returns the path of a page of the manual.
func ManualPage(name string) string {
	return filepath.Join(Root(), "cmd", "chronik-server", "docs", name)
}

func ReadText(t testing.TB, name string) string {
	t.Helper()
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}
