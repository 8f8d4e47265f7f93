package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/cmd/chronik-server/internal/term"
)

// linkSide is one of two clusters.
type linkSide struct {
	*testing.T
	addr string
}

func (s linkSide) expect(success bool, line string, texts ...string) string {
	s.Helper()
	out, err := runLine(commands(), line, "--bootstrap-server", s.addr)
	if (err == nil) != success {
		s.Fatalf("%s: %v\n%s", line, err, out)
	}
	for _, text := range texts {
		if !strings.Contains(strings.Join(strings.Fields(fmt.Sprint(out, err)), " "), text) {
			s.Errorf("%s lacks %q: %v\n%s", line, text, err, out)
		}
	}
	return out
}

func (s linkSide) ok(line string, texts ...string)    { s.Helper(); s.expect(true, line, texts...) }
func (s linkSide) fails(line string, texts ...string) { s.Helper(); s.expect(false, line, texts...) }

// commit writes a transaction of three records, which takes four offsets.
func (s linkSide) commit(topic string) {
	s.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(s.addr), kgo.DefaultProduceTopic(topic), kgo.TransactionalID("payments"))
	if err != nil {
		s.Fatal(err)
	}
	defer cl.Close()
	err = errors.Join(cl.BeginTransaction(),
		cl.ProduceSync(s.Context(), kgo.StringRecord("a"), kgo.StringRecord("b"), kgo.StringRecord("c")).FirstErr(),
		cl.EndTransaction(s.Context(), kgo.TryCommit))
	if err != nil {
		s.Fatal(err)
	}
}

func TestLinkUsageErrors(t *testing.T) {
	server := "--bootstrap-server=" + startNode(t)
	for _, line := range []string{"create x", "check --source a:0", "create x --source=", "update x", "update x --rate-limit -1",
		"promote x --yes --topics=", "forward x --topics *", "promote x --topics a --topics b", "promote x --no-fence",
		"promote x --force --fence-source", "promote x --force --cancel", "promote x --keep-source-readable",
		"status --wait 1s", "create x --source a:1 --exclude (", "promote x --cancel --accept acls", "demote x --topics=",
		"update x --prune-after -1s", "prune x --older-than -1s", "copy-offsets x g", "update x --source-registry r:1"} {
		_, err := runLine(commands(), "link "+line, server)
		if _, ok := errors.AsType[*term.UsageError](err); !ok {
			t.Errorf("%s: %v", line, err)
		}
	}
}

func TestLinkCommands(t *testing.T) {
	suite.Require(t, suite.Integration)
	source, here := linkSide{t, startNode(t)}, linkSide{t, startNode(t)}
	from := " --source " + source.addr
	for _, topic := range []string{"orders", "taken", "recreated"} {
		source.ok("topic create --partitions 1 " + topic)
	}
	here.ok("topic create taken")
	source.commit("orders")
	source.ok("topic trim orders --before-offset 1 --yes")
	source.ok("group reset billing --topic orders --to-offset 2 --yes")

	here.fails("link check"+from, "would mirror 2 topics", "critical: topics that would not be mirrored taken:", "orders: payments")
	here.fails("link status k", "does not exist")
	here.ok("link create k"+from, "mirrors 2 topics")
	here.ok("link status k --wait 1m", "orders mirroring 1 0 0", "taken is not mirrored")
	here.ok("group describe billing -o json", `"offset": 2`)
	here.ok("topic list", "mirroring (link k)")
	here.ok("topic describe orders", "mirror: mirroring (link k)")
	here.fails("link verify k", "orders 1 3 0 equal", "taken is not mirrored")
	resume := "link verify k --topics orders --checkpoint " + filepath.Join(t.TempDir(), "progress")
	here.ok(resume, "orders 1 3 0 equal")
	here.ok(resume, "orders 1 3 0 equal", "verified by earlier runs: 3 offsets")
	for _, line := range []string{"check --topics orders" + from, "create k" + from, "list", "status", "status k --partitions",
		"verify k --topics orders", "update k --rate-limit 1000000", "forward k", "forward k --stop", "promote k --cancel",
		"copy-offsets k billing --from-source --dry-run", "pause k"} {
		if out := here.expect(true, "link "+line+" -o json"); !json.Valid([]byte(out)) || strings.Contains(out, "null") {
			t.Errorf("%s:\n%s", line, out)
		}
	}

	source.commit("orders")
	source.ok("group reset billing --to-offset 6 --yes")
	source.ok("topic delete recreated --yes")
	source.ok("topic create --partitions 1 recreated")
	here.fails("link status k --wait 1m", "lag: unknown", "it is paused")
	here.fails("link verify k", "no difference so far", "had yet to copy", "recreated 1 0 0 not verified", "created again")
	here.fails("link copy-offsets k billing --from-source --yes", "the copy ends at 4")
	here.fails("link copy-offsets k billing --to-source --yes --source "+here.addr, "leads to cluster")
	here.ok("link copy-offsets k billing --to-source --yes", "orders 0 6 2")
	source.ok("group describe billing -o json", `"offset": 2`)

	here.ok("link resume k")
	here.fails("link promote k --topics order --yes", "no topic of link k matches")
	here.ok("link promote k --topics orders --quiet-period 1ms --yes", "promoted 1 topic (orders)")
	here.ok("link promote k --topics orders --yes", "already writable")
	here.commit("orders")
	here.ok("link verify k --topics orders", "orders 1 7 0 equal")
	here.ok("group reset billing --to-end --yes")
	here.fails("link copy-offsets k billing --to-source --yes", "beyond its promotion")

	here.fails("link promote k --topics recreated --yes", "cannot promote 1 topic (recreated)")
	here.ok("link delete k", "still read-only: 1 topic (recreated)")
	here.ok("link promote k --force --yes", "MISSING")
	here.commit("recreated")
}

func TestOrphanCommands(t *testing.T) {
	suite.Require(t, suite.Integration)
	source, here := linkSide{t, startNode(t)}, linkSide{t, startNode(t)}
	for _, topic := range []string{"orders", "stays", "scratch"} {
		source.ok("topic create --partitions 1 " + topic)
	}
	source.commit("orders")
	here.ok("link create k --source " + source.addr)
	here.ok("link status k --wait 1m")
	source.ok("topic delete orders --yes")
	source.ok("topic delete scratch --yes")
	here.await("link prune k --older-than 1s --dry-run", "would delete 2 topics")
	here.ok("link status k --wait 1m", "orders orphaned 1", "copy the records back")
	here.ok("link verify k")
	here.ok("topic list", "orphaned (link k)")
	here.ok("link prune k --older-than 1h --yes", "deleted 0 topics")
	here.ok("topic alter orders --config deletion.protection=true")
	here.fails("link prune k --dry-run", "would delete 1 topic (scratch)", "protect")
	here.fails("link prune k", "add --yes")
	here.fails("link update k --prune-after 1s", "add --yes to delete 1 topic (scratch)")
	here.fails("link prune k --yes", "deleted 1 topic (scratch)", "cannot delete 1 topic")
	here.ok("topic alter orders --config deletion.protection=false --yes")

	// The guide's recipe for a topic that was deleted by mistake.
	saved := here.expect(true, "topic consume orders --to-end --raw -o json")
	source.ok("topic create --partitions 1 orders")
	name, stdin := filepath.Join(t.TempDir(), "orders.json"), os.Stdin
	writeErr := os.WriteFile(name, []byte(saved), 0o600)
	file, err := os.Open(name)
	if err != nil || writeErr != nil {
		t.Fatal(err, writeErr)
	}
	os.Stdin = file
	t.Cleanup(func() { os.Stdin, _ = stdin, file.Close() })
	source.ok("topic produce orders --json")
	source.ok("topic consume orders --to-end", "a b c")
	here.ok("topic delete orders --yes")
	here.await("topic consume orders --to-end", "a b c")

	here.ok("link promote k --force --no-fence --yes")
	source.ok("topic delete orders --yes")
	source.ok("topic delete stays --yes")
	here.ok("link end-drill k --yes", "kept read-only")
	here.fails("link status k --wait 1m", "may have been wiped")
}

func TestDrillCommandsAskFirst(t *testing.T) {
	suite.Require(t, suite.Extended)
	source, here := linkSide{t, startNode(t)}, linkSide{t, startNode(t)}
	source.ok("topic create --partitions 1 orders")
	here.ok("link create dr --source " + source.addr)
	here.ok("link status dr --wait 1m")
	here.ok("link promote dr --force --no-fence --yes", "link end-drill dr")
	here.commit("orders")
	source.ok("link create dr --source " + here.addr)
	source.fails("link demote dr", "add --yes")
	here.fails("link end-drill dr", "add --yes", "up to 4 records")
	here.ok("link end-drill dr --yes", "the link copies 1 topic (orders) again")
}
