package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/api/admincall"
	"chronik/cmd/chronik-server/admin"
)

// CommandLine runs chronik-server against one cluster.
type CommandLine struct {
	*testing.T
	Addrs []string
}

type CommandResult struct {
	Stdout, Stderr string
	Code           int
}

func (c CommandLine) Exec(in, program string, args ...string) CommandResult {
	c.Helper()
	ctx, cancel := context.WithTimeout(c.Context(), allow(c, 2*time.Minute))
	defer cancel()
	cmd := exec.CommandContext(ctx, program, args...)
	var stdout, stderr strings.Builder
	cmd.Env, cmd.SysProcAttr = append(environ(), "SHELL=/bin/sh"), dieWithParent()
	cmd.Stdin = strings.NewReader(in)
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	if err := cmd.Run(); cmd.ProcessState == nil {
		c.Fatal(err)
	}
	return CommandResult{stdout.String(), stderr.String(), cmd.ProcessState.ExitCode()}
}

// Args splits a command line at spaces, and adds more arguments unchanged.
func (c CommandLine) Args(line string, more ...string) []string {
	return slices.Concat(strings.Fields(line), more, []string{"--bootstrap-server", strings.Join(c.Addrs, ",")})
}

func (c CommandLine) Try(in, line string, more ...string) CommandResult {
	c.Helper()
	return c.Exec(in, Binary(c), c.Args(line, more...)...)
}

// Pipe runs a command that must succeed, and returns its standard output.
func (c CommandLine) Pipe(in, line string, more ...string) string {
	c.Helper()
	r := c.Try(in, line, more...)
	if r.Code != 0 || declaration.ReplaceAllString(r.Stderr, "") != "" {
		c.Fatalf("%s %q: %+v", line, more, r)
	}
	return r.Stdout
}

// Warns runs a command that must succeed with a warning, and returns its output.
func (c CommandLine) Warns(warning, line string) string {
	c.Helper()
	r := c.Try("", line)
	if r.Code != 0 || !strings.Contains(r.Stderr, warning) {
		c.Fatalf("%s: %+v; want a warning with %q", line, r, warning)
	}
	return r.Stdout
}

func (c CommandLine) Run(line string, more ...string) string {
	c.Helper()
	return c.Pipe("", line, more...)
}

func (c CommandLine) Prints(want, line string, more ...string) {
	c.Helper()
	if got := c.Run(line, more...); got != want {
		c.Errorf("%s %q printed %q, want %q", line, more, got, want)
	}
}

func (c CommandLine) Fails(code int, message, line string, more ...string) {
	c.Helper()
	if r := c.Try("", line, more...); r.Code != code || !strings.Contains(r.Stderr, message) {
		c.Errorf("%s %q: %+v; want exit code %d and %q", line, more, r, code, message)
	}
}

// Decoded returns the JSON output of a command.
func Decoded[T any](c CommandLine, line string, more ...string) (result T) {
	c.Helper()
	if err := json.Unmarshal([]byte(c.Run(line+" -o json", more...)), &result); err != nil {
		c.Fatalf("%s: %v", line, err)
	}
	return result
}

func (c CommandLine) Client(opts ...kgo.Opt) *kgo.Client {
	cl := Client(c, c.Addrs, opts...)
	c.Cleanup(cl.Close)
	return cl
}

func (c CommandLine) Must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c CommandLine) CreateBackup() (p admincall.RestorePoint, stderr string) {
	c.Helper()
	r := c.Try("", "backup create -o json")
	if err := json.Unmarshal([]byte(r.Stdout), &p); err != nil || r.Code != 0 {
		c.Fatalf("backup create: %+v", r)
	}
	return p, r.Stderr
}

// declaration matches the lines on standard error that are no warnings.
var declaration = regexp.MustCompile(`(?m)^(about to .* in cluster \S+ at \S+|to revert: .*|no match: .*|this cannot be undone.*|` +
	`write down the old offsets;.*: the cluster does not record resets)\n`)

// MachineChecks are the doctor's checks whose results depend on the test machine.
const MachineChecks = "fsync,disk,descriptors"

// Diagnosis returns an error unless the doctor exits with code, and has findings that contain each text.
func (c CommandLine) Diagnosis(code int, options string, texts ...string) error {
	r := c.Try("", "cluster doctor -o json "+options)
	var report admin.Report
	if err := json.Unmarshal([]byte(r.Stdout), &report); err != nil || r.Code != code {
		return fmt.Errorf("want exit code %d, got %+v", code, r)
	}
	for _, text := range texts {
		if !strings.Contains(fmt.Sprint(report.Findings), text) {
			return fmt.Errorf("no %q in %v", text, report.Findings)
		}
	}
	return nil
}

// Command runs `chronik-server cluster …`, and expects it to succeed and to print each of words.
func (c *Cluster) Command(t testing.TB, args []string, words ...string) string {
	t.Helper()
	start := time.Now()
	out, err := Run(t, 2*time.Minute, "", Binary(t), append([]string{"cluster", "--bootstrap-server", c.Bootstrap()}, args...)...)
	t.Logf("cluster %s: %v\n%s", strings.Join(args, " "), time.Since(start).Round(time.Millisecond), out)
	if err != nil {
		t.Fatalf("%v: %v", args, err)
	}
	for _, w := range words {
		if !strings.Contains(out, w) {
			t.Fatalf("%v does not say %q", args, w)
		}
	}
	return out
}

// RefusedCommand is like Command, but expects the command to fail.
func (c *Cluster) RefusedCommand(t *testing.T, args []string, words ...string) {
	t.Helper()
	Refused(t, append([]string{"cluster", "--bootstrap-server", c.Bootstrap()}, args...), words...)
}

func ServerCommand(t *testing.T, want string, args ...string) {
	t.Helper()
	out, err := Run(t, time.Minute, "", Binary(t), args...)
	t.Logf("%v\n%s", args, out)
	if err != nil || !strings.Contains(out, want) {
		t.Fatalf("%v; want %q", err, want)
	}
}

// Refused runs chronik-server, and expects it to fail and to print each of words.
func Refused(t *testing.T, args []string, words ...string) {
	t.Helper()
	out, err := Run(t, 10*time.Second, "", Binary(t), args...)
	if err == nil {
		t.Errorf("%v was accepted", args)
	}
	for _, w := range words {
		if !strings.Contains(out, w) {
			t.Errorf("%v: %q is missing in:\n%s", args, w, out)
		}
	}
}

// MustRun runs a program that must succeed, and returns its output.
func MustRun(t *testing.T, in, program string, args ...string) string {
	t.Helper()
	out, err := Run(t, time.Minute, in, program, args...)
	if err != nil {
		t.Fatalf("%s %v: %v\n%s", filepath.Base(program), args, err, out)
	}
	return out
}
