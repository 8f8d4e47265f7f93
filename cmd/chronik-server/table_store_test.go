package main

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/actors/inprocess"
)

// TestTableMovesToObjectStore: a standalone node takes the table along from its data directory, and backs it up.
func TestTableMovesToObjectStore(t *testing.T) {
	suite.Require(t, suite.Integration)
	dir := t.TempDir()
	var c *inprocess.Cluster
	startAndProduce := func(store string) {
		var err error
		if c, err = inprocess.Start(inprocess.Options{Dir: dir, ObjectStore: store}); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Stop)
		producer, err := kgo.NewClient(kgo.SeedBrokers(c.Addrs()...), kgo.AllowAutoTopicCreation())
		if err != nil {
			t.Fatal(err)
		}
		defer producer.Close()
		if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: []byte("v")}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	await := func(line, pattern string) {
		t.Helper()
		for deadline := time.Now().Add(time.Minute); ; {
			out, err := runLine(commands(), line, "-b", c.Addrs()[0])
			if err == nil && regexp.MustCompile(pattern).MatchString(out) {
				return
			}
			if err != nil || time.Now().After(deadline) {
				t.Fatalf("%s: want %q, got %v\n%s", line, pattern, err, out)
			}
		}
	}
	startAndProduce("")
	await("topic alter t --config iceberg.enable=true --config iceberg.commit.interval.ms=100", "")
	await("table list", `filling +0 +1 `)
	await("topic trim t --all --yes", "")
	c.Stop()

	startAndProduce("file://" + filepath.Join(dir, "store"))
	await("table list", `filling +0 +2 `)
	if err := os.RemoveAll(filepath.Join(dir, "node-1", "tables")); err != nil {
		t.Fatal(err)
	}
	await("backup create -o json", `"tables": ?1`)
	await("backup verify", "")
	await("backup restore-topic t --as copy", "its table")
	await("table list copy", `filling +0 +2 `)
}
