package main

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/actors/inprocess"
)

// TestTableMovesToObjectStore: a standalone node takes the table along from its data directory, and backs it up.
func TestTableMovesToObjectStore(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Run("whole", func(t *testing.T) { testTableMove(t, nil) })
	t.Run("metadata missing", func(t *testing.T) { testTableMove(t, os.Remove) })
	t.Run("metadata corrupt", func(t *testing.T) {
		testTableMove(t, func(name string) error { return os.Truncate(name, 10) })
	})
}

func testTableMove(t *testing.T, loseMetadata func(name string) error) {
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
	node := func() linkSide { return linkSide{t, c.Addrs()[0]} }
	startAndProduce("")
	node().expect(true, "topic alter t --config iceberg.enable=true --config iceberg.commit.interval.ms=100")
	node().await("table list", "filling 0 1 ")
	node().expect(true, "topic trim t --all --yes")
	c.Stop()
	if loseMetadata != nil {
		versions, _ := filepath.Glob(filepath.Join(dir, "node-1", "tables", "*", "*", "*.metadata.json"))
		if err := loseMetadata(slices.Max(versions)); err != nil {
			t.Fatal(err)
		}
	}

	startAndProduce("file://" + filepath.Join(dir, "store"))
	if loseMetadata != nil {
		node().await("table repair t --dry-run", ".metadata.json")
		node().expect(true, "table repair t --yes", " 0 gone for good")
	}
	node().await("table list", "filling 0 2 ")
	if err := os.RemoveAll(filepath.Join(dir, "node-1", "tables")); err != nil {
		t.Fatal(err)
	}
	node().expect(true, "backup create -o json", `"tables": 1`)
	node().expect(true, "backup verify")
	node().expect(true, "backup restore-topic t --as copy", "its table")
	node().await("table list copy", "filling 0 2 ")

	// A version in the data directory would be ignored once the store is back.
	c.Stop()
	startAndProduce("")
	node().fails("table repair t --yes", "--object-store")
	c.Stop()
	startAndProduce("file://" + filepath.Join(dir, "store"))
	node().await("table list t", "filling 0 4 ")

	// Below level 6, a table can go on in the data directory and leave older versions in the store. A second store
	// stands in for that time.
	c.Stop()
	store := filepath.Join(dir, "store")
	second := filepath.Join(dir, "second")
	older := filepath.Join(dir, "older")
	if err := errors.Join(os.CopyFS(older, os.DirFS(filepath.Join(store, "tables"))), os.Rename(store, second)); err != nil {
		t.Fatal(err)
	}
	startAndProduce("file://" + second)
	node().await("table list t", "filling 0 5 ")
	node().expect(true, "topic trim t --all --yes")
	c.Stop()
	local, stored := filepath.Join(dir, "node-1", "tables"), filepath.Join(store, "tables")
	if err := errors.Join(os.Rename(second, store), os.RemoveAll(local), os.Rename(stored, local), os.Rename(older, stored)); err != nil {
		t.Fatal(err)
	}
	startAndProduce("file://" + store)
	node().await("table list t", "filling 0 6 ")
}
