//go:build e2e

package operator

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestCompletion sends the requests of the completion scripts. No command may run then: it would block the
// shell, and leave a data directory.
func TestCompletion(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	bin := e2e.Binary(t)
	for _, c := range []struct{ words, offered, not string }{
		{"--", "--kafka-port --data-dir --log-format", "--peers raft-cluster"},
		{"--log", "--log-level --log-format", "--kafka-port"},
		{"--data-dir", "", "--kafka-port"}, // a file comes next
		{"", "standalone raft-cluster verify-log", "--kafka-port"},
		{"--kafka-port 9092 raft-cluster --", "--raft-addr --peers --bootstrap", "--kafka-port"},
		{"cluster", "status add-node", "standalone"},
		{"cluster rebalance --", "--dry-run --parallel", "--kafka-port"},
		{"-- standalone", "", "--kafka-port standalone"},
		{"-- standalone --", "", "--kafka-port standalone"},
	} {
		dir := t.TempDir()
		args := append([]string{"-c", `cd "$0" && exec "$@" --generate-bash-completion`, dir, bin}, strings.Fields(c.words)...)
		out, err := e2e.Run(t, 10*time.Second, "", "sh", args...)
		if err != nil {
			t.Errorf("%q: %v", c.words, err)
		}
		expectWords(t, c.words, strings.Fields(out), c.offered, c.not)
		if left, _ := os.ReadDir(dir); len(left) > 0 {
			t.Errorf("%q left %s", c.words, left[0].Name())
		}
	}
}

func expectWords(t *testing.T, what string, offered []string, wanted, not string) {
	t.Helper()
	for _, w := range strings.Fields(wanted) {
		if !slices.Contains(offered, w) {
			t.Errorf("%q: %s is missing in %v", what, w, offered)
		}
	}
	for _, w := range strings.Fields(not) {
		if slices.Contains(offered, w) {
			t.Errorf("%q: %s is offered in %v", what, w, offered)
		}
	}
}

// TestCompletionScripts checks that each shell accepts its script and completes with it.
func TestCompletionScripts(t *testing.T) {
	suite.Require(t, suite.Integration)
	for _, c := range []struct{ shell, check string }{
		{"bash", `source "$0"; COMP_WORDS=(chronik-server --log); COMP_CWORD=1; _chronik_server; echo "${COMPREPLY[@]}"
COMP_WORDS=(chronik-server --); _chronik_server; echo "${COMPREPLY[@]}"`},
		// Completion itself needs a terminal: what the script hands to it is printed instead.
		{"zsh", `compdef() { :; }; _describe() { print -l -- $found }; source "$0"; CURRENT=2
words=(chronik-server --log); _chronik_server; words=(chronik-server --); _chronik_server`},
		{"fish", `source $argv[1]; complete -C'chronik-server --log'; complete -C'chronik-server --'`},
	} {
		t.Run(c.shell, func(t *testing.T) {
			e2e.Needs(t, c.shell)
			bin := e2e.Binary(t)
			script, err := e2e.Run(t, 10*time.Second, "", bin, "completion", c.shell)
			if err != nil {
				t.Fatalf("%v: %s", err, script)
			}
			dir := t.TempDir()
			file := filepath.Join(dir, "script")
			if err := os.WriteFile(file, []byte(script), 0o644); err != nil {
				t.Fatal(err)
			}
			if err := os.Symlink(bin, filepath.Join(dir, "chronik-server")); err != nil {
				t.Fatal(err)
			}
			t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
			t.Setenv("HOME", dir)
			t.Chdir(dir)
			// timeout also ends what the shell has started, and waits for.
			out, err := e2e.Run(t, time.Minute, "", "timeout", "10", c.shell, "-c", c.check, file)
			if err != nil {
				t.Fatalf("%v: %s", err, out)
			}
			expectWords(t, c.shell, strings.Fields(out), "--log-level --log-format --kafka-port", "raft-cluster")
		})
	}
}
