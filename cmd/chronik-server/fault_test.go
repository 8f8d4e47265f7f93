package main

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/cmd/chronik-server/internal/term"
)

// TestFaultUsage checks that invalid command lines are refused before any request is sent.
func TestFaultUsage(t *testing.T) {
	suite.Require(t, suite.Integration)
	for _, line := range []string{"", "nix", "add", "add burn --for 1s", "add fill-disk", "add fill-disk --for 0s", "add fill-disk --for 2h", "add fill-disk x --for 1s",
		"add slow-fsync --for 1s", "add slow-fsync --for 1s --delay 1m", "add drop-link --for 1s", "add drop-link --for 1s --node 2 --direction up", "add fill-disk --for 1s --node 2",
		"add pause-replica --for 1s --partition t", "add fill-disk --for 1s -o xml", "add fill-disk --for 1s --metrics-server host", "list x", "clear x", "clear 0", "clear 1 2"} {
		var wrong *term.UsageError
		app := newApp()
		app.Writer, app.ErrWriter = &bytes.Buffer{}, &bytes.Buffer{}
		args := commands().FlagsFirst(append([]string{"chronik-server", "fault"}, strings.Fields(line)...))
		if err := app.Run(args); !errors.As(err, &wrong) {
			t.Errorf("fault %s: %v", line, err)
		}
	}
}
