//go:build e2e

package tables

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestProtobufWithoutAnID also follows a split, a rename and a bad row to `table list` and the console.
func TestProtobufWithoutAnID(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	n := e2e.StandaloneIn(t, t.TempDir())
	n.Restart(t)
	run := func(input string, args ...string) string {
		return e2e.MustRun(t, input, e2e.Binary(t), append(args, "-b", siteOf(t, n).Kafka["bootstrap.servers"])...)
	}
	expect := func(want string, get func() (string, error)) {
		t.Helper()
		e2e.Eventually(t, time.Minute, want, func() error {
			got, err := get()
			if err == nil && !strings.Contains(got, want) {
				err = errors.New(got)
			}
			return err
		})
	}
	list := func() (string, error) { return run("", "table", "list", "t"), nil }
	columns := func() (string, error) { return n.Get("/api/v1/topics/t/tables/columns") }

	run("", "topic", "create", "t", "--config", "iceberg.enable=true", "--config", "iceberg.commit.interval.ms=100",
		"--config", "iceberg.value.format=latest", "--config", "iceberg.value.subject=shop", "--config", "iceberg.value.message=Order")
	for _, c := range [][2]string{{"int32 price", `"name":"price","type":"int"`}, {"uint64 cost", `"continues":"price"`}} {
		file := filepath.Join(t.TempDir(), "shop.proto")
		if err := os.WriteFile(file, []byte(`syntax = "proto3"; message Other {} message Order { `+c[0]+` = 1; }`), 0o600); err != nil {
			t.Fatal(err)
		}
		run("", "schema", "register", "shop", file)
		run("\x08\x07\n\x08\n", "topic", "produce", "t") // the second value is cut off
		expect(c[1], columns)
	}
	expect("t: split column: price continues in price_2", list)
	expect("t: renamed or replaced field: column price gets Order#1 as cost in schema 2", list)
	expect("the value does not match schema id 2", list)
}
