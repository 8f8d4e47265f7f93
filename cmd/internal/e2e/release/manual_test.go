//go:build e2e

package release

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// slowPages take too long for CI.
var slowPages = []string{"autopilot.md", "cluster-links.md", "disaster-recovery.md", "moving-from-kafka.md", "operations.md",
	"production.md", "recovery.md", "security.md", "tables.md", "tiered-storage.md"}

// TestManual runs the commands of the README and of each page of the manual, as they are written.
func TestManual(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	for _, page := range manualPages(t) {
		steps, _, err := parsePage(e2e.ReadText(t, page))
		if err != nil {
			t.Errorf("%s: %v", filepath.Base(page), err)
		}
		if len(steps) == 0 {
			continue
		}
		t.Run(filepath.Base(page), func(t *testing.T) {
			if slices.Contains(slowPages, filepath.Base(page)) {
				suite.Require(t, suite.Extended)
			}
			t.Parallel()
			var script strings.Builder
			for _, s := range steps {
				fmt.Fprintf(&script, "echo '--- line %d'\n%s\n", s.line, s.script)
			}
			runIsolated(t, e2e.Binary(t), script.String())
		})
	}
}

// TestManualFailures checks that TestManual would notice a wrong command.
func TestManualFailures(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	for _, line := range []string{"chronik-server --no-such-option", "chronik-server no-such-command && true", "false | cat"} {
		if out, err := tryIsolated(t, e2e.Binary(t), strictScript([]string{line, "true"})); err == nil {
			t.Errorf("%q passed:\n%s", line, out)
		}
	}
}

// runIsolated runs a bash script in an empty directory, with the functions of testdata/manual/prelude.sh. The script
// has its own network with only a loopback device, so it can use default ports and reaches no servers but its own. It
// also has its own process ids, so everything that it starts ends with it. server is what chronik-server runs.
func runIsolated(t testing.TB, server, script string) string {
	t.Helper()
	out, err := tryIsolated(t, server, script)
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return out
}

func tryIsolated(t testing.TB, server, script string) (string, error) {
	t.Helper()
	e2e.Needs(t, "unshare", "ip", "bash")
	isolate := []string{"--map-root-user", "--net", "--pid", "--mount-proc", "--kill-child"}
	if out, err := e2e.Run(t, time.Minute, "", "unshare", append(isolate, "true")...); err != nil {
		e2e.Unavailable(t, fmt.Sprintf("namespaces cannot be created here: %v %s", err, out))
	}
	goProgram, err := exec.LookPath("go")
	if err != nil {
		t.Fatal(err)
	}
	state, support := t.TempDir(), filepath.Join(e2e.Root(), "testdata", "manual")
	cluster := strings.Join(readmeCluster(t), "\n")
	script = fmt.Sprintf("%s\nstart_cluster() {\n%s\n}\nreset\n%s\nawait-nodes\n",
		e2e.ReadText(t, filepath.Join(support, "prelude.sh")), cluster, script)
	writeProgram(t, filepath.Join(state, "page.sh"), script)
	return e2e.Run(t, 3*time.Minute, "", "unshare", append(isolate, "env",
		"PATH="+filepath.Join(support, "bin")+":"+clientWrappers(t, script)+":"+os.Getenv("PATH"),
		"CHECKOUT="+e2e.Root(), "GOBIN="+state, "MANUAL_GO="+goProgram, "MANUAL_STATE="+state, "MANUAL_SERVER="+server,
		"MANUAL_READY="+e2e.ReadyLine, "MANUAL_MACHINE_CHECKS="+e2e.MachineChecks, "no_proxy=*",
		filepath.Join(state, "page.sh"))...)
}

// readmeCluster returns the README's three commands.
func readmeCluster(t testing.TB) []string {
	t.Helper()
	_, text, ok := strings.Cut(e2e.ReadText(t, filepath.Join(e2e.Root(), "README.md")), "\n## A cluster in three commands\n")
	_, text, _ = strings.Cut(text, "```sh\n")
	text, _, end := strings.Cut(text, "\n```")
	commands := strings.Split(strings.ReplaceAll(text, "\\\n", " "), "\n")
	if !ok || !end || len(commands) != 3 {
		t.Fatalf("README.md has no cluster in three commands:\n%s", text)
	}
	return commands
}

// clientWrappers returns a directory with a wrapper for each client that a script names. A wrapper waits for the nodes.
func clientWrappers(t testing.TB, script string) string {
	t.Helper()
	dir := t.TempDir()
	names := regexp.MustCompile(`\b(kcat|curl|(kafka|connect)-[a-z-]+\.sh)\b`).FindAllString(script, -1)
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		var command []string
		if tool, ok := strings.CutSuffix(name, ".sh"); ok {
			command = append([]string{"java", "-XX:-UsePerfData"}, e2e.JavaArgs(t, tool, nil)...)
		} else {
			e2e.Needs(t, name)
			program, _ := exec.LookPath(name)
			command = []string{program}
		}
		writeProgram(t, filepath.Join(dir, name), "await-nodes && exec "+shellWords(command...)+` "$@"`)
	}
	return dir
}

func writeProgram(t testing.TB, name, script string) {
	t.Helper()
	// A child writes the file. If this process did, a concurrent fork could inherit the descriptor, and running the file
	// would fail with ETXTBSY.
	if out, err := e2e.Run(t, time.Minute, "#!/bin/bash\n"+script+"\n", "sh", "-c", `cat >"$0" && chmod +x "$0"`, name); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

// shellWords quotes words for the shell.
func shellWords(words ...string) string {
	quoted := make([]string, len(words))
	for i, w := range words {
		quoted[i] = "'" + strings.ReplaceAll(w, "'", `'\''`) + "'"
	}
	return strings.Join(quoted, " ")
}
