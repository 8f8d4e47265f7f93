//go:build e2e

package simtest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest"
	"chronik/actors/node/health"
	"chronik/actors/objectstore"
	"chronik/protocol/config"
)

// TestTablesTakeTurns: with memory for one file, the queue is longer than a coordinator waits. No file is written in vain.
func TestTablesTakeTurns(t *testing.T) {
	const tables, minutes = 16, 24
	w := prepareCluster(t, oneNode)
	w.c.Nodes[0].Settings.Kafka["node.memory.bytes"] = fmt.Sprint(4 << 30)
	delete(w.c.Nodes[0].Settings.Kafka, "object.store.sweep.interval.ms")
	w.Boot()
	for i := range tables {
		w.client.CreateTopicWith(fmt.Sprint("t", i), 1, 1, map[string]string{config.TableEnable: "true"}, func() {})
	}
	w.Await("the tables", func() bool { return w.Newest() != nil && len(w.Newest().Tables) == tables })
	puts := 0
	w.c.Objects.PutTime = func(key string) time.Duration {
		if !strings.HasSuffix(key, ".parquet") {
			return 0
		}
		puts++
		return 28 * time.Second
	}
	for range minutes {
		for i := range tables {
			w.Send(fmt.Sprint("t", i), actortest.Epoch)
		}
		w.c.RunFor(time.Minute)
	}
	files := 0
	for _, table := range w.Newest().Tables {
		files += int(table.Files)
		if table.Rows < minutes/2 {
			t.Errorf("%s has %d rows", table.Name, table.Rows)
		}
	}
	if puts > files+1 {
		t.Errorf("%d files were written, and %d committed", puts, files)
	}
	w.expectNotReported(health.TableStalled)
}

// TestTableDropFreesFullStore: the old files go although the next generation cannot be written.
func TestTableDropFreesFullStore(t *testing.T) {
	w := newTable(t, oneNode)
	w.put("a")
	w.expectRows(byOffset{0: {"a"}})
	w.Trim("t", -1)
	w.failTables(objectstore.ErrDenied, objectstore.OpPut)
	w.drop()
	w.Await("an empty store", func() bool { return len(w.files()) == 0 })
}

// TestUnreadableSnapshotStopsSweep: commits do not need an old manifest list, but deletions do.
func TestUnreadableSnapshotStopsSweep(t *testing.T) {
	w := newTable(t, oneNode)
	w.put("a")
	w.expectRows(byOffset{0: {"a"}})
	var old []string
	for _, key := range w.files() {
		if strings.HasSuffix(key, ".list.avro") {
			old = append(old, key)
		}
	}
	w.put("b")
	w.expectRows(byOffset{0: {"a"}, 1: {"b"}})
	putBack := w.LoseObjects(old...)
	w.c.Objects.Before = func(_ *actortest.Node, _ string, op objectstore.Operation, key string) error {
		if op == objectstore.OpDelete && strings.HasPrefix(key, w.table().Root()) {
			t.Errorf("%s is deleted", key)
		}
		return nil
	}
	w.put("c")
	w.awaitProblem(health.SweepBlocked, "unused files of the table of t")
	w.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"c"}})
	putBack()
	w.awaitResolved(health.SweepBlocked)
}
