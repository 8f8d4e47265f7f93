package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/actors/inprocess"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/config"
)

var update = flag.Bool("update", false, "rewrite the generated part of docs/reference/commands.md")

func TestCommandReference(t *testing.T) {
	const name = "docs/reference/commands.md"
	const marker = "<!-- generated: go test ./cmd/chronik-server -run TestCommandReference -update -->\n"
	page, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	const end = "\n<!-- end of the generated part -->\n"
	head, _, _ := strings.Cut(string(page), marker)
	_, tail, found := strings.Cut(string(page), end)
	if !found {
		t.Fatalf("%s lacks %q", name, end)
	}
	want := head + marker + commands().Reference() + end + tail
	if *update {
		err = os.WriteFile(name, []byte(want), 0o644)
	} else if string(page) != want {
		err = errors.New(name + " is stale; run this test with -update")
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestReferenceNamesEveryOption(t *testing.T) {
	page := commands().Reference()
	commands().Walk(func(path string, c *command.Command) {
		if c.Subcommands != nil || c.NodeHelp != nil {
			return
		}
		_, rest, found := strings.Cut(page, "# `"+strings.TrimSpace(path+" "+c.Args)+"`\n")
		if !found {
			t.Errorf("%s has no section", path)
		}
		section, _, _ := strings.Cut(rest, "\n#")
		for _, o := range c.Options {
			name := "--" + o.Flag.Names()[0]
			if !strings.Contains(section, name+"`") && !strings.Contains(section, name+" ") {
				t.Errorf("the section of %s lacks %s", path, name)
			}
		}
	})
}

// runLine runs a command line on a tree, and returns its standard output.
// Its callers must not be parallel tests, since package cli has global flags.
func runLine(tree *command.Command, line string, more ...string) (string, error) {
	return runLineTo(io.Discard, tree, line, more...)
}

// runLineTo is runLine with a writer for standard error.
func runLineTo(stderr io.Writer, tree *command.Command, line string, more ...string) (string, error) {
	var out strings.Builder
	args, err := tree.Respell(append(strings.Fields("chronik-server "+line), more...))
	if err == nil {
		app := newApp("none")
		app.Commands = tree.Build(args...)
		app.Writer = &out
		app.ErrWriter = stderr
		err = app.Run(tree.FlagsFirst(args))
	}
	return out.String(), err
}

// withAction returns the tree, with another action for one command.
func withAction(path string, action func(*command.Run) error) *command.Command {
	tree := commands()
	c := tree
	for name := range strings.FieldsSeq(path) {
		c = c.Find(name)
	}
	c.Run = action
	return tree
}

func eachClientCommand(t *testing.T, test func(t *testing.T, path string, c *command.Command)) {
	commands().Walk(func(path string, c *command.Command) {
		if c.Run != nil {
			t.Run(path, func(t *testing.T) { test(t, path, c) })
		}
	})
}

func serverOption(c *command.Command, addr string) string {
	if c.HTTP {
		return "--metrics-server=" + addr
	}
	return "--bootstrap-server=" + addr
}

func startNode(t *testing.T) (addr string) {
	c, err := inprocess.Start(inprocess.Options{Dir: t.TempDir(), ObjectStore: "file://" + t.TempDir(),
		Configs: map[string]string{"authorizer.class.name": config.StandardAuthorizer, "super.users": "User:ANONYMOUS",
			"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1"}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Stop)
	return c.Addrs()[0]
}

func TestEveryCommandHasHelp(t *testing.T) {
	commands().Walk(func(path string, c *command.Command) {
		out, err := runLine(commands(), path+" "+c.Example+" --help")
		out = strings.ToLower(strings.Join(strings.Fields(out), " "))
		wanted := append(c.Names(), c.Summary)
		for _, o := range c.Options {
			wanted = append(wanted, "--"+o.Flag.Names()[0], cmp.Or(o.Flag.GetUsage(), "a text for each option"))
		}
		for _, text := range wanted {
			if err != nil || !strings.Contains(out, strings.ToLower(text)) {
				t.Errorf("%s --help lacks %q: %v", path, text, err)
			}
		}
	})
}

func TestEveryClientCommandHasTheCommonOptions(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Setenv("CHRONIK_CLIENT_PASSWORD", "secret")
	eachClientCommand(t, func(t *testing.T, path string, c *command.Command) {
		line, user := path+" "+c.Example+" --timeout 7s", ""
		if path != "cluster secure" { // it creates its credentials
			line, user = line+" --sasl-user bob", "bob"
		}
		for format, want := range map[string]string{"table": "step done", "json": `"done"`, "yaml": "done"} {
			tree := withAction(path, func(r *command.Run) error {
				if r.Seeds != "never-dialed:1" || r.Timeout != 7*time.Second || r.Credentials.User != user {
					t.Errorf("seeds %s, timeout %v, user %q", r.Seeds, r.Timeout, r.Credentials.User)
				}
				r.Note("note")
				r.Say("step")
				return r.Show("done", func(s *term.Sheet) { s.Line("done") })
			})
			out, err := runLine(tree, line, "-o", format, serverOption(c, "never-dialed:1"))
			if err != nil || strings.Join(strings.Fields(out), " ") != want {
				t.Errorf("-o %s: %q, %v", format, out, err)
			}
		}
		var offered strings.Builder
		commands().CompleteNames(&offered, strings.Fields("chronik-server "+path+" -o"))
		if offered.String() != "table\njson\nyaml\n" {
			t.Errorf("completion of -o: %q", &offered)
		}
	})
}

func TestTimeoutBoundsEachStep(t *testing.T) {
	tree := withAction("acl list", func(r *command.Run) error {
		earliest := time.Now().Add(time.Hour)
		return r.Do(func(ctx context.Context) error {
			if end, _ := ctx.Deadline(); end.Before(earliest) || time.Until(end) > time.Hour {
				return fmt.Errorf("the deadline is %v", end)
			}
			return nil
		})
	})
	if _, err := runLine(tree, "acl list --timeout 1h --bootstrap-server", startNode(t)); err != nil {
		t.Error(err)
	}
}

func TestConfirmationWithoutTerminal(t *testing.T) {
	suite.Require(t, suite.Integration)
	if term.IsTerminal(os.Stdin) {
		t.Skip("standard input is a terminal")
	}
	needYes := []string{"topic trim", "topic delete", "topic purge", "group reset", "group delete", "transaction abort", "backup delete",
		"cluster take-over-store", "cluster detach-store", "schema delete", "link promote", "link switchover",
		"link copy-offsets", "link end-drill", "link demote", "link prune", "link rescue", "cluster delete-strays", "cluster confirm",
		"backup restore-offsets", "table attach", "table drop", "table erase", "table publish", "table repair", "apply", "group delete-offsets",
		"group resend", "token delete", "link update", "topic undelete"}
	addr := startNode(t)
	eachClientCommand(t, func(t *testing.T, path string, c *command.Command) {
		if (c.Confirm == command.AskUnlessCaptured) != (path == "topic alter" || path == "cluster config set") {
			t.Errorf("%s: exactly the config changes that release 0.4.0 made without a question skip it for captured output", path)
		}
		if c.Confirm == 0 && !slices.Contains(needYes, path) {
			return
		}
		confirm := func(r *command.Run) error { return r.Confirm("destroy it") }
		line := path + " " + c.Example + " " + serverOption(c, addr)
		_, err := runLine(withAction(path, confirm), line)
		if (err != nil) != slices.Contains(needYes, path) {
			t.Errorf("without --yes: %v", err)
		}
		if _, err = runLine(withAction(path, confirm), line, "--yes"); err != nil {
			t.Errorf("with --yes: %v", err)
		}
	})
}

// TestExamplesPrintOneDocument runs the example of each client command against a new node.
func TestExamplesPrintOneDocument(t *testing.T) {
	suite.Require(t, suite.Integration)
	enterSchemaFiles(t)
	writeFiles(t, map[string]string{"cluster.yaml": "topics: [{name: other}]"})
	setup := map[string]string{"schema": "schema register orders-value order.avsc",
		"group": "group reset billing --to-end --topic orders --yes", "backup": "backup create",
		"user": "user create alice", "acl": "acl add --principal User:alice --operation read --topic orders",
		"user group remove": "user group add payments bob"}
	instead := map[string]string{"cluster transfer-leader": "orders-0 1", "cluster voter add": "1",
		"group setup-retries": "jobs", "group dead-letters": "jobs --dead-letter-topic orders",
		"cluster set-replication-factor": "orders 1",
		"cluster move-partition":         "orders-0 1", "cluster secure": "--dry-run", "topic create": "other", "user create": "bob", "acl learn": "User:alice --duration 1ms"}
	// These need more than an idle node. The end-to-end tests read their output.
	skipped := []string{"cluster remove-node", "topic produce", "topic consume", "transaction describe",
		"transaction abort", "backup delete", "backup restore-offsets", "schema import", "cluster adopt-strays", "cluster delete-strays", "cluster confirm",
		"table attach", "table drop", "table erase", "table publish", "table repair", "cluster voter remove", "group resend",
		"token create", "token list", "token renew", "token delete", "topic undelete", "topic purge"}
	eachClientCommand(t, func(t *testing.T, path string, c *command.Command) {
		if c.HTTP || slices.Contains(skipped, path) || (strings.HasPrefix(path, "link ") && path != "link list") {
			return
		}
		line := path + " " + cmp.Or(instead[path], c.Example)
		if c.Confirm > command.Announce {
			line += " --yes"
		}
		server := serverOption(c, startNode(t))
		for _, step := range []string{"topic create orders", cmp.Or(setup[path], setup[strings.Fields(path)[0]], "topic list")} {
			if _, err := runLine(commands(), step, server); err != nil {
				t.Fatalf("%s: %v", step, err)
			}
		}
		out, err := runLine(commands(), line, "-o", "json", server)
		if exit, ok := errors.AsType[*term.ExitError](err); ok {
			err = exit.Cause // the doctor may have findings about this machine
		}
		if err != nil || !json.Valid([]byte(out)) || strings.Contains(out, "null") {
			t.Errorf("%s: %v\n%s", line, err, out)
		}
	})
}

func TestCommandsUseOnlyTheSharedLayers(t *testing.T) {
	files, _ := filepath.Glob("internal/*cmd/*.go")
	if len(files) == 0 {
		t.Fatal("no commands found")
	}
	for _, file := range files {
		found := matchesIn(t, file, `/(kmsg|kgo|kadm|tabwriter|actors/api|actors/group)"|cli\.Command\b`, "$0")
		if len(found) > 0 && !strings.HasSuffix(file, "_test.go") {
			t.Errorf("%s has %v; use the packages admin, command and term", file, found)
		}
	}
}
