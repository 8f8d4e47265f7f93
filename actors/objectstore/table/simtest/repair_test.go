//go:build e2e

package simtest

import (
	"fmt"
	"path"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest"
	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/node/health"
	"chronik/actors/objectstore"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
)

// TestTableRepairKeepsRows: the topic has no records, and the directory has merged, erased and uncommitted files.
func TestTableRepairKeepsRows(t *testing.T) {
	for name, c := range map[string]struct {
		exts    []string
		newest  bool
		refills int64
	}{
		"metadata file":  {exts: []string{"metadata.json"}, newest: true},
		"metadata files": {exts: []string{"metadata.json"}},
		"list":           {exts: []string{"list.avro"}, newest: true, refills: 1},
		"manifest":       {exts: []string{"avro"}, newest: true, refills: 1},
		"manifests":      {exts: []string{"avro"}, refills: 10},
		"all but those":  {exts: []string{"metadata.json", "list.avro"}, refills: 10},
	} {
		t.Run(name, func(t *testing.T) {
			w := newTable(t, oneNode)
			w.keepOldFiles()
			for _, letter := range "abcdefghij" {
				w.putKeys(string(letter))
			}
			w.Await("the merge", func() bool { return w.table().Files == 1 })
			w.expectTask(w.erase("key-b"), taskResult{rows: 1})
			w.putKeys("k")
			w.Trim("t", 11)
			for _, ext := range c.exts {
				if keys := w.filesOf(ext); c.newest {
					actortest.FlipStoredBit(t, w.c.Objects.At(actortest.ObjectStoreURL), keys[0], 100)
				} else {
					w.LoseObjects(keys...)
				}
			}
			w.put("l")
			w.c.RunFor(2 * time.Second)
			w.expectTask(w.repairTable(), taskResult{rows: c.refills, refilled: c.refills})
			w.healStore()
			w.expectRows(byOffset{0: {"a"}, 2: {"c"}, 3: {"d"}, 4: {"e"}, 5: {"f"}, 6: {"g"}, 7: {"h"}, 8: {"i"}, 9: {"j"}, 10: {"k"}, 11: {"l"}})
			w.expectGaps(gaps{})
			if again := w.repairTable(); again.Lost != 0 || again.Error != "" {
				t.Fatalf("%+v", again)
			}
		})
	}
}

func TestTableRepairBringsBackNoRemovedRows(t *testing.T) {
	w := newTable(t, oneNode)
	w.putKeys("a")
	w.c.RunFor(time.Minute)
	w.putKeys("bcde")
	w.SetConfigs("t", config.TableRetention+"=40000")
	w.Await("retention", func() bool { return w.table().Rows == 4 })
	w.SetConfigs("t", config.TableRetention+"=-1")
	req := actortest.TableTaskFor(w.c, w.table())
	req.BeforeMs = w.rows()[1].Timestamp
	w.expectTask(actortest.RunTableTask(w.c, w.client, admincall.EraseRows, req), taskResult{rows: 1})
	w.expectTask(w.erase("key-d"), taskResult{rows: 1})
	w.LoseObjects(append(w.filesOf("avro"), w.filesOf("parquet")...)...)
	w.expectTask(w.repairTable(), taskResult{rows: 2, refilled: 2})
	w.expectRows(byOffset{2: {"c"}, 4: {"e"}})
}

func TestTableRepairWithoutSidecar(t *testing.T) {
	w := newTable(t, oneNode)
	w.putKeys("abc")
	w.expectTask(w.erase("key-b"), taskResult{rows: 1})
	w.c.RunFor(10 * time.Second)
	w.putKeys("d")
	w.LoseObjects(append(w.filesOf("sidecar"), w.filesOf("parquet")[0])...)
	w.expectTask(w.repairTable(), taskResult{rows: 1, refilled: 1}) // no erased row was that late
	w.expectRows(byOffset{0: {"a"}, 2: {"c"}, 3: {"d"}})

	// The erased row makes up for the trimmed one in the count.
	w.Trim("t", 1)
	w.LoseObjects(w.filesOf("parquet")...)
	got := w.repairAllowingErased()
	w.expectTask(got, taskResult{rows: 3, refilled: 3})
	if !got.Inexact {
		t.Error("a loss looks like a full repair")
	}
	w.expectRows(byOffset{1: {"b"}, 2: {"c"}, 3: {"d"}})
	w.awaitProblem(health.TableGap, "may be incomplete")
}

func TestTableRepairKeepsOldRowsThatNeverExpired(t *testing.T) {
	w := newTable(t, oneNode, config.TableRetention+"=40000")
	w.keepOldFiles()
	w.put("a")
	w.c.RunFor(2 * time.Minute)
	w.putRecord(0, batch.Record{Value: []byte("b"), Timestamp: -1})
	w.expectRows(byOffset{1: {"b"}})
	w.SetConfigs("t", config.TableRetention+"=-1")
	w.putRecord(0, batch.Record{Value: []byte("c"), Timestamp: 1})
	w.expectRows(byOffset{1: {"b"}, 2: {"c"}})
	w.LoseObjects(w.filesOf("parquet")[0])
	w.expectTask(w.repairTable(), taskResult{rows: 1, refilled: 1})
	w.LoseObjects(w.filesOf("avro")...)
	w.expectTask(w.repairTable(), taskResult{rows: 2, refilled: 2})
	w.expectRows(byOffset{1: {"b"}, 2: {"c"}})
}

func TestTableRepairSaysWhatIsGone(t *testing.T) {
	w := newTable(t, threeNodes)
	w.putKeys("abc")
	w.putKeys("d")
	w.Trim("t", 1)
	actortest.FlipStoredBit(t, w.c.Objects.At(actortest.ObjectStoreURL), w.filesOf("parquet")[1], 40)
	w.expectTask(w.repairTable(), taskResult{rows: 3, refilled: 2})
	w.expectRows(byOffset{1: {"b"}, 2: {"c"}, 3: {"d"}})
	w.expectGaps(gaps{missed: 1})
}

func TestTableRepairTakesNoOutageForALoss(t *testing.T) {
	w := newTable(t, oneNode)
	w.putKeys("a")
	version := w.table().Version
	for _, ext := range []string{".parquet", ".avro", ".json"} {
		w.c.Objects.Before = func(_ *actortest.Node, _ string, _ objectstore.Operation, key string) error {
			if strings.HasPrefix(key, cluster.TablesDir) && strings.HasSuffix(key, ext) {
				return objectstore.ErrUnavailable
			}
			return nil
		}
		req := actortest.TableTaskFor(w.c, w.table())
		req.DryRun = true
		w.expectTaskError(actortest.RunTableTask(w.c, w.client, admincall.RepairTable, req), "unavailable")
	}
	w.healStore()
	w.expectTask(w.repairTable(), taskResult{rows: 0, refilled: 0})
	if w.table().Version != version {
		t.Fatal("an intact table was changed")
	}
}

// TestTableRepairWithRepeatedOffsets: rows of a former topic neither hide the lost rows nor outrank them.
func TestTableRepairWithRepeatedOffsets(t *testing.T) {
	w := newTable(t, oneNode)
	w.putKeys("abc")
	w.repeatOffsets()
	w.putKeys("d")
	w.LoseObjects(w.filesOf("parquet")[0])
	w.expectTask(w.repairTable(), taskResult{rows: 1, refilled: 1})
	w.LoseObjects(w.filesOf("avro")...)
	w.expectTask(w.repairTable(), taskResult{rows: 4, refilled: 4})
	w.expectRows(byOffset{0: {"a", "d"}, 1: {"b"}, 2: {"c"}})
	for _, row := range w.rows() {
		if diverged := row.Leaves["kafka_diverged"][0].Int64(); (diverged > 0) != (string(row.Value) == "d") {
			t.Errorf("%s has kafka_diverged %d", row.Value, diverged)
		}
	}
}

func TestTableRepairNeedsTheColumns(t *testing.T) {
	w := newTable(t, oneNode)
	s, err := w.AskRegistry(w.c.Nodes[0], "POST", "/subjects/t-value/versions",
		`{"type":"record","name":"R","fields":[{"name":"n","type":"int"}]}`)
	if err != nil {
		t.Fatal(err)
	}
	w.put(string(actortest.Framed(s.ID, "\x02")))
	w.expectRows(byOffset{0: {noRawValue}})
	w.LoseObjects(w.filesOf("metadata.json")...)
	putBack := w.LoseObjects(w.filesOf("avro")...)
	w.expectTaskError(w.repairTable(), "copy one back")
	putBack()
	w.expectTask(w.repairTable(), taskResult{rows: 0, refilled: 0})
	w.LoseObjects(w.filesOf("parquet")...)
	w.expectTask(w.repairTable(), taskResult{rows: 1, refilled: 1})
	if row := w.rows()[0]; row.Leaves["n"][0].Int32() != 1 {
		t.Errorf("%+v", row)
	}
}

func TestTableRepairWithRepeatedOffsetsAndTimes(t *testing.T) {
	w := newTable(t, oneNode)
	w.putRecord(0, batch.Record{Value: []byte("a"), Timestamp: kafka.Timestamp(actortest.Epoch.UnixMilli())})
	w.expectRows(byOffset{0: {"a"}})
	w.repeatOffsets()
	w.SetConfigs("t", config.TableEnable+"=true")
	w.putRecord(0, batch.Record{Value: []byte("b"), Timestamp: kafka.Timestamp(actortest.Epoch.UnixMilli())})
	w.expectRows(byOffset{0: {"a", "b"}})
	w.LoseObjects(w.filesOf("avro")...)
	w.expectTask(w.repairTable(), taskResult{rows: 2, refilled: 2})
	w.expectRows(byOffset{0: {"a", "b"}})
}

func TestTableRepairSkipsUncommittedRows(t *testing.T) {
	w := newTable(t, oneNode)
	w.putKeys("a")
	w.repeatOffsets()
	w.putKeys("ab")
	w.failWrites(".avro")
	w.put("c")
	w.Await("an uncommitted file", func() bool { return len(w.filesOf("parquet")) > 2 })
	w.SetConfigs("t", config.TableEnable+"=false")
	w.c.RunFor(time.Second)
	w.keepOldFiles()
	w.expectTask(w.erase("key-a"), taskResult{rows: 2}) // commits that file's version without it
	w.LoseObjects(w.filesOf("avro")...)
	w.expectTask(w.repairTable(), taskResult{rows: 1, refilled: 1})
	w.SetConfigs("t", config.TableEnable+"=true")
	w.expectRows(byOffset{1: {"b"}, 2: {"c"}})
}

func TestTableRepairOfAnUncommittedVersion(t *testing.T) {
	w := newTable(t, oneNode)
	w.putKeys("a")
	next := w.table().Dir() + strings.Replace(w.table().Metadata, fmt.Sprint(w.table().Version), fmt.Sprint(w.table().Version+1), 1)
	w.store(map[string][]byte{next: []byte("{")})
	w.put("b")
	w.awaitProblem(health.TableStalled, "incomplete")
	if got := fmt.Sprint(w.c.Nodes[0].Handle.Node.Health.Conditions.Of(health.TableStalled)); !strings.Contains(got, "move "+path.Base(next)) {
		t.Fatal(got)
	}
	w.LoseObjects(next)
	w.expectRows(byOffset{0: {"a"}, 1: {"b"}})
}
