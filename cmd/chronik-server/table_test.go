package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/actors/inprocess"
	"chronik/actors/node/health/remedy"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/term"
)

func TestTableCommands(t *testing.T) {
	suite.Require(t, suite.Integration)
	c, err := inprocess.Start(inprocess.Options{Dir: t.TempDir(), HTTP: true,
		Configs: map[string]string{"transaction.state.log.num.partitions": "1"}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Stop)
	// run expects a text in the output or the error.
	run := func(line, want string) string {
		t.Helper()
		out, err := runLine(commands(), line, "-b", c.Addrs()[0])
		if !strings.Contains(out+fmt.Sprint(" error: ", err), want) {
			t.Fatalf("%s: want %q, got %v\n%s", line, want, err, out)
		}
		return out
	}
	const ok = "error: <nil>"
	// await waits for the state, rows and lag of each table.
	await := func(want ...string) (list admin.TableList) {
		t.Helper()
		for deadline := time.Now().Add(time.Minute); ; {
			if err := json.Unmarshal([]byte(run("table list -o json", ok)), &list); err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, x := range list.Tables {
				got = append(got, fmt.Sprint(x.State, " ", x.Rows, " ", x.Lag))
			}
			slices.Sort(got)
			if slices.Equal(got, want) {
				return list
			} else if time.Now().After(deadline) {
				t.Fatalf("got the tables %q, want %q", got, want)
			}
		}
	}
	produce := func(records int, opts ...kgo.Opt) {
		t.Helper()
		producer, err := kgo.NewClient(append(opts, kgo.SeedBrokers(c.Addrs()...))...)
		if err == nil && len(opts) > 0 {
			err = producer.BeginTransaction()
		}
		for range records {
			err = cmp.Or(err, producer.ProduceSync(t.Context(), &kgo.Record{Topic: "a.b", Value: []byte("v")}).FirstErr())
		}
		t.Cleanup(producer.Close)
		if err != nil {
			t.Fatal(err)
		}
	}

	run("table list", "no tables")
	run("table list a.b", "does not exist")
	run("topic create a.b", ok)
	run("table list a.b", "has no table")
	run("table drop a.b --yes", "has no table")
	produce(3)
	run("topic alter a.b --config iceberg.enable=true --config deletion.protection=true", ok)
	first := await("filling 3 0")
	run("table list", "ENDPOINT '"+c.URLs()[0]+"/iceberg'")
	run("table list absent a.b", first.Tables[0].Location)
	run("table list absent a.b", `"absent" does not exist`)
	run("topic describe a.b", "Iceberg table: filling, 3 rows")
	resp, err := http.Get(first.Catalog.URL + "/v1/namespaces/topics/tables/a.b")
	if err != nil || resp.Body.Close() != nil || resp.StatusCode != http.StatusOK {
		t.Fatal(resp, err)
	}
	run("table publish --yes", "no outside catalog")
	run("table list", remedy.NameTable.With("a.b", "a_b").String())
	run("topic alter a.b --config iceberg.table.name=a_b", ok)
	run("table list", `FROM chronik.topics."a_b" LIMIT`)
	run("topic create other --config iceberg.table.name=a_b", "belongs to another topic")
	run("topic create other --config iceberg.table.name=a.c", "a-z, 0-9 and _")
	run("table drop a.b --yes", "deletion.protection")

	run("topic alter a.b --config iceberg.enable=false --delete-config deletion.protection", ok)
	produce(2)
	produce(4, kgo.TransactionalID("open"))
	if !term.IsTerminal(os.Stdin) {
		run("table drop a.b", `add --yes to drop the table of topic "a.b" with its 3 rows`)
	}
	await("frozen 3 2")
	run("topic trim a.b --before-offset 4 --yes", "the rows stay")
	await("frozen 3 1")

	run("topic delete a.b --yes", ok)
	run("topic create a.b", ok)
	produce(1)
	run("topic alter a.b --config iceberg.enable=true", ok)
	await("filling 1 0", "topic deleted 3 -1")
	run("table attach absent --from a.b --dry-run", `"absent" does not exist`)
	run("table attach a.b --dry-run", "would attach the table "+first.Tables[0].ID+" with its 3 rows")
	run("table drop a.b --yes", "--id="+first.Tables[0].ID+" (topic deleted, rows: 3)")
	run("table drop a.b --yes --id=x", "no table with the id")
	run("table drop a.b --yes --id="+first.Tables[0].ID, `dropped the table of the deleted topic "a.b" with its 3 rows`)
	await("filling 1 0") // a data directory is freed at once
	run("table drop a.b --yes", `dropped the table of topic "a.b" with its 1 row`)
	for _, x := range await("filling 1 0").Tables {
		if x.Generation != 1 {
			t.Errorf("after a drop: %+v", x)
		}
	}

	run("table attach a.b --yes", "no table to attach")
	produce(2)
	run("topic delete a.b --yes", ok)
	await("topic deleted 3 -1")
	run("topic create a.b", ok)
	produce(1)
	run("table attach a.b --yes", "attached the table")
	await("filling 4 0")
}
