package main

import (
	"bytes"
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
