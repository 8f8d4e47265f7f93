package actortest

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/objectstore"
	"chronik/protocol/config"
)

// TestTableAfterTakeOver: a copy adopts the original's rows, and adds each of its own once.
func TestTableAfterTakeOver(t *testing.T) {
	for restarts := range 3 { // the original ends in an earlier, the same or a later epoch than the copy
		for _, own := range [][]string{{"x"}, {"x", "y", "z"}} {
			t.Run(fmt.Sprint(restarts, own), func(t *testing.T) {
				w := newLakeScene(t, 1)
				w.put(0, "a")
				w.expectRows("0a")
				w.failTables(objectstore.ErrUnavailable, objectstore.OpList)
				w.put(0, "b") // both have it, but the copy's table does not
				w.c.RunFor(time.Second)
				next := lakeScene{w.clone()}
				w.c.Objects.Before = nil
				for range restarts {
					w.restartAll()
					w.c.RunFor(3 * time.Second)
				}
				w.put(0, "c", "d")
				w.expectRows("0a 1b 2c 3d")
				files := w.files()
				next.boot()
				next.put(0, own...)
				if runTogether(next.tieredCluster); !slices.Equal(w.files(), files) {
					t.Fatal("the fenced copy has changed the table")
				}
				next.alterFence(message.FenceTakeOver)
				next.expectRows(map[int]string{1: "0a 1b 2c 2x 3d", 3: "0a 1b 2c 2x 3d 3y 4z"}[len(own)])
				next.expectGaps(0, 2)
			})
		}
	}
}

// TestTableAfterRestore: the table goes on from the restore point if it was copied, and otherwise starts anew.
func TestTableAfterRestore(t *testing.T) {
	w := newLakeScene(t, 3)
	w.put(0, "a")
	w.expectRows("0a")
	w.put(0, "b")
	w.takePoint()
	w.put(0, "c")
	w.expectRows("0a 1b 2c")
	for i, want := range []string{"0a 1b 2x 3y", "0a 1b 2c 2x 3y"} {
		url := fmt.Sprint("s3://simulated/restored-", i)
		next := lakeScene{&tieredCluster{lossClients: newRestoreCluster(t, uint64(i+2), 3, w.c.Objects, url)}}
		copyFiles := func(suffixes ...string) {
			for _, key := range w.files() {
				data, _ := w.c.Objects.At(ObjectStoreURL).Get(t.Context(), key, 1<<20)
				if slices.ContainsFunc(suffixes, func(s string) bool { return strings.HasSuffix(key, s) }) {
					_ = w.c.Objects.At(url).Put(t.Context(), key, int64(len(data)), bytes.NewReader(data))
				}
			}
		}
		for _, n := range next.c.Nodes {
			n.Skew, n.Settings.RestoreFrom = w.c.Now, ObjectStoreURL
		}
		if i == 1 {
			copyFiles(".avro")
		}
		next.boot()
		next.put(0, "x", "y")
		if i == 1 { // an unfinished copy is neither adopted nor overwritten
			next.c.awaitProblem(t, health.TableStalled, "has no metadata file")
			copyFiles(".json")
			next.c.awaitProblem(t, health.TableStalled, "is missing")
			copyFiles(".parquet")
		}
		next.expectRows(want)
		next.expectGaps(0, int64(i))
		if data, _ := w.c.Objects.At(url).Get(t.Context(), next.table().Dir()+next.table().Metadata, 1<<20); bytes.Contains(data, []byte(ObjectStoreURL)) {
			t.Error("the table names files of the source")
		}
	}
}

// TestTableAfterRecover: the survivor's metadata and log are both older than the table.
func TestTableAfterRecover(t *testing.T) {
	w := newLakeScene(t, 3)
	w.put(0, "a")
	w.expectRows("0a")
	survivor := w.c.Nodes[0]
	survivor.Leave()
	w.put(0, "b", "c")
	w.expectRows("0a 1b 2c")
	for _, n := range w.c.Nodes {
		n.Leave()
	}
	recoverWithPowerCuts(t, survivor)
	survivor.Return()
	w.put(0, "x", "y", "z")
	w.alterFence(message.FenceTakeOver)
	w.expectRows("0a 1b 1x 2c 2y 3z")
	w.expectGaps(0, 2)
}

// TestIdleTablesAfterRestore: a frozen table, and that of a deleted topic, come back with their files.
func TestIdleTablesAfterRestore(t *testing.T) {
	for _, deleted := range []bool{false, true} {
		w := newLakeScene(t, 1)
		w.put(0, "a")
		w.expectRows("0a")
		w.setConfigs("t", config.TableEnable+"=false")
		if deleted {
			w.deleteTopic()
		}
		w.takePoint()
		const url = "s3://simulated/restored"
		for _, key := range w.files() {
			data, _ := w.c.Objects.At(ObjectStoreURL).Get(t.Context(), key, 1<<20)
			_ = w.c.Objects.At(url).Put(t.Context(), key, int64(len(data)), bytes.NewReader(data))
		}
		next := lakeScene{&tieredCluster{lossClients: newRestoreCluster(t, 2, 1, w.c.Objects, url)}}
		next.c.Nodes[0].Skew, next.c.Nodes[0].Settings.RestoreFrom = w.c.Now, ObjectStoreURL
		next.boot()
		next.expectRows("0a")
		if data, _ := w.c.Objects.At(url).Get(t.Context(), next.table().Dir()+next.table().Metadata, 1<<20); bytes.Contains(data, []byte(ObjectStoreURL)) {
			t.Error("the table names files of the source")
		}
	}
}
