package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/actors/inprocess"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/config"
)

func TestDestructiveCommandsChangeNothingWithoutYes(t *testing.T) {
	suite.Require(t, suite.Integration)
	if term.IsTerminal(os.Stdin) {
		t.Skip("standard input is a terminal")
	}
	addr := startNode(t)
	run := func(lines ...string) (all string) {
		for _, line := range lines {
			out, err := runLine(commands(), line, "-o", "json", "--bootstrap-server", addr)
			if err != nil {
				t.Fatalf("%s: %v", line, err)
			}
			all += out
		}
		return all
	}
	enterSchemaFiles(t)
	run("topic create orders", "schema register orders-value order.avsc", "group reset billing --to-start --topic orders --yes")
	var point struct{ ID string }
	if err := json.Unmarshal([]byte(run("backup create")), &point); err != nil {
		t.Fatal(err)
	}
	producer, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.TransactionalID("payments"), kgo.TransactionTimeout(10*time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	write := func() error {
		return errors.Join(producer.BeginTransaction(), producer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
	}
	if err := errors.Join(write(), producer.EndTransaction(t.Context(), kgo.TryCommit), write()); err != nil {
		t.Fatal(err)
	}
	source := linkSide{t, startNode(t)}
	source.ok("topic create sales")
	source.ok("group reset readers --to-start --topic sales --yes")
	run("link create dr --source " + source.addr)
	state := []string{"topic trim orders --all --dry-run", "group reset billing --to-end --topic orders --dry-run",
		"transaction describe payments", "backup list", "schema list", "topic describe sales"}
	run("link copy-offsets dr readers --from-source --dry-run") // waits for the mirror's leader
	writeFiles(t, map[string]string{"cluster.yaml": "topics: [{name: sales, configs: {segment.ms: 1234}}]"})
	before := run(state...)
	args := map[string]string{"topic trim": "orders --all", "group reset": "billing --to-end --topic orders", "backup delete": point.ID,
		"backup restore-offsets": "orders --as orders --at " + point.ID,
		"link promote":           "dr --force", "link switchover": "dr", "link copy-offsets": "dr readers --from-source"}
	// A healthy node gives these nothing to do; the tests of strays, links, rescues, tables, remedies, dead letters and
	// tokens try them.
	idle := []string{"cluster delete-strays", "cluster confirm", "link end-drill", "link demote", "link prune", "link update", "link rescue",
		"table attach", "table drop", "table erase", "table publish", "table repair", "group resend", "token delete", "topic purge",
		"topic undelete"}
	eachClientCommand(t, func(t *testing.T, path string, c *command.Command) {
		if c.Confirm != command.Ask || slices.Contains(idle, path) {
			return
		}
		_, err := runLine(commands(), path+" "+cmp.Or(args[path], c.Example), serverOption(c, addr))
		if _, usage := errors.AsType[*term.UsageError](err); !usage || !strings.Contains(err.Error(), "add --yes") {
			t.Errorf("got %v, want a usage error", err)
		}
	})
	if after := run(state...); after != before {
		t.Errorf("before: %s\nafter: %s", before, after)
	}
	run("backup create") // the cluster still owns its prefix
}

func TestHTTPCommandsCanConfirm(t *testing.T) {
	tree := &command.Command{Subcommands: []command.Command{{Name: "wipe", Summary: "wipe", HTTP: true, Confirm: command.Ask,
		Run: func(r *command.Run) error { return r.Confirm("wipe") }}}}
	if _, err := runLine(tree, "wipe --yes --metrics-server never-dialed:1"); err != nil {
		t.Error(err)
	}
}

func TestRefusalsNameThePermission(t *testing.T) {
	c, err := inprocess.Start(inprocess.Options{Dir: t.TempDir(), ObjectStore: "file://" + t.TempDir(),
		Configs: map[string]string{"authorizer.class.name": config.StandardAuthorizer, "super.users": "User:root"}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Stop()
	for _, line := range []string{"backup create", "cluster take-over-store --yes", "cluster detach-store --yes",
		"acl why User:a", "acl learn User:a", "user logout a"} {
		out, err := runLine(commands(), line, "--bootstrap-server", c.Addrs()[0])
		if out != "" || err == nil || !strings.Contains(err.Error(), "needs ALTER on CLUSTER") {
			t.Errorf("%s: %q, %v", line, out, err)
		}
	}
}

func TestUnknownTransactionOnNewNode(t *testing.T) {
	_, err := runLine(commands(), "transaction describe x --bootstrap-server", startNode(t))
	if err == nil || err.Error() != `transactional id "x" does not exist` {
		t.Error(err)
	}
}
