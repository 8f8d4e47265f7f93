package main

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"chronik/protocol/version"
)

// TestVersion checks that version and --version print the same, and start no broker.
func TestVersion(t *testing.T) {
	for _, args := range []string{"version", "--version", "-v", "--version standalone"} {
		var out bytes.Buffer
		app := newApp()
		app.Writer = &out
		if err := app.Run(append([]string{"chronik-server"}, strings.Fields(args)...)); err != nil || out.String() != version.Text()+"\n" {
			t.Errorf("%s: %v, %q", args, err, out.String())
		}
	}
}

func TestVersionsAgree(t *testing.T) {
	for _, x := range []struct{ file, pattern string }{
		{"../../protocol/version/version.go", `(?m)^const Number = "(\d+\.\d+\.\d+)"$`}, // as .ci/release reads it
		{"deploy/helm/Chart.yaml", `(?m)^version: (.*)`},
		{"deploy/helm/Chart.yaml", `(?m)^appVersion: (.*)`},
		{"Dockerfile", `image\.version="(.*)"`},
		{"docs/guides/deployment.md", `-t chronik-server:(\S+)`},
		{"docs/guides/kubernetes.md", `image\.tag=(\S+)`},
	} {
		if got := slices.Compact(matchesIn(t, x.file, x.pattern, "$1")); !slices.Equal(got, []string{version.Number}) {
			t.Errorf("%s has the version %q, want %s", x.file, got, version.Number)
		}
	}
	out, err := runLine(commands(), "cluster upgrade --dry-run --bootstrap-server", startNode(t))
	if err != nil || !strings.Contains(out, "  "+version.Number+" ") {
		t.Errorf("a node reports another version: %v\n%s", err, out)
	}
}
