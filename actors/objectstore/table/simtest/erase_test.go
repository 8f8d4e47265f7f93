//go:build e2e

package simtest

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest"
	"chronik/actors/actortest/suite"
	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/objectstore"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/must"
)

func TestTableEraseLeavesNoTrace(t *testing.T) {
	w := newTable(t, threeNodes, config.TableInterval+"=3600000", config.DeletionProtection+"=true")
	w.putKeys("bc")
	without := w.filesOf("parquet")[0]
	w.putKeys("abaa")
	w.putRecord(0, batch.Record{Key: []byte("key-a")}) // not in the table yet
	w.expectTaskError(w.erase("key-a"), config.DeletionProtection)
	w.SetConfigs("t", config.DeletionProtection+"=false")

	req := actortest.TableTaskFor(w.c, w.table(), "key-a", "absent")
	req.DryRun = true
	plan := actortest.RunTableTask(w.c, w.client, admincall.EraseRows, req)
	w.expectTask(plan, taskResult{rows: 4})
	if !slices.Equal(plan.UnmatchedKeys, []int{1}) || w.table().Rows != 7 {
		t.Fatalf("the dry run gave %+v, and left %d rows", plan, w.table().Rows)
	}
	req.DryRun = false
	w.expectTask(actortest.RunTableTask(w.c, w.client, admincall.EraseRows, req), taskResult{rows: 4})
	w.expectRows(byOffset{0: {"b"}, 1: {"c"}, 3: {"b"}})
	w.c.RunFor(10 * time.Second)
	for _, key := range w.files() { // as the lowest key, it was a bound in footers and manifests
		if data, err := w.c.Objects.At(actortest.ObjectStoreURL).Get(t.Context(), key, 1<<20); err != nil || bytes.Contains(data, []byte("key-a")) {
			t.Errorf("%s has the key (%v)", key, err)
		}
	}
	if !slices.Contains(w.files(), without) {
		t.Error("a file without the key was rewritten")
	}
	if left := w.filesOf("metadata.json"); len(left) != 1 {
		t.Errorf("%q are left", left)
	}
}

func TestTableEraseInEveryState(t *testing.T) {
	w := newTable(t, oneNode)
	w.putKeys("abc")
	w.SetConfigs("t", config.TableEnable+"=false")
	w.put("d")
	if got := w.erase("key-a"); got.Rows != 1 || got.Unread != 1 || got.Error != "" {
		t.Fatalf("frozen: %+v", got)
	}
	w.deleteTopic()
	w.expectTask(w.erase("key-b"), taskResult{rows: 1})
	w.expectRows(byOffset{2: {"c"}})
	w.expectTask(w.erase("key-c"), taskResult{rows: 1})
	w.expectRows(byOffset{})
}

func TestTableEraseReportsLostFiles(t *testing.T) {
	w := newTable(t, oneNode)
	w.putKeys("ab")
	w.putKeys("ac")
	w.LoseObjects(w.filesOf("parquet")[1])
	w.expectTaskError(w.erase("key-a"), "table repair t")
	w.expectTask(w.repairTable(), taskResult{rows: 2, refilled: 2})
	w.expectRows(byOffset{0: {"a"}, 1: {"b"}, 3: {"c"}})
	w.expectTask(w.erase("key-a"), taskResult{rows: 1})
	w.expectRows(byOffset{1: {"b"}, 3: {"c"}})
}

func TestTableEraseDropsNoNewRecords(t *testing.T) {
	w := newTable(t, oneNode)
	w.putAt(1, "a")
	w.putAt(5, "bbb")
	w.expectTask(w.eraseBefore(2), taskResult{rows: 1})
	w.expectTask(w.erase("key-b"), taskResult{rows: 3})
	w.repeatOffsets()
	putBack := w.LoseObjects(w.filesOf("sidecar")...)
	w.putAt(1, "x")
	w.putAt(5, "by") // only the first is a copy of an erased record
	w.putAt(4, "b")
	w.awaitProblem(health.TableStalled, "list of erased rows")
	putBack()
	w.expectRows(byOffset{0: {"x"}, 2: {"y"}, 3: {"b"}})
	w.LoseObjects(w.filesOf("avro")...)
	w.expectTask(w.repairTable(), taskResult{rows: 3, refilled: 3})
	w.expectRows(byOffset{0: {"x"}, 2: {"y"}, 3: {"b"}})
}

// TestTableEraseOutlastsRereading: the table has had another topic, and so returns to the point's positions.
func TestTableEraseOutlastsRereading(t *testing.T) {
	w := newTable(t, oneNode)
	w.SetConfigs("t", config.TableEnable+"=false")
	w.putAt(1, "a")
	w.putAt(5, "bc")
	w.TakePoint()
	w.SetConfigs("t", config.TableEnable+"=true")
	w.expectTask(w.eraseBefore(2), taskResult{rows: 1})
	w.expectTask(w.erase("key-b"), taskResult{rows: 1})
	w.repeatOffsets()
	w.Await("the rewind", func() bool { return w.table().Progress.Diverged > 0 })
	w.deleteTopic()
	w.RestoreTopic("t", "t", time.Time{})
	w.SetConfigs("t", config.TableEnable+"=true")
	w.expectRows(byOffset{2: {"c", "c"}})

	w.c.Objects.Before = func(_ *actortest.Node, _ string, op objectstore.Operation, key string) error {
		if op == objectstore.OpGet && strings.HasSuffix(key, ".sidecar") {
			return objectstore.ErrUnavailable
		}
		return nil
	}
	w.putAt(5, "b") // a new offset needs no sidecar
	w.expectRows(byOffset{2: {"c", "c"}, 3: {"b"}})

	w.healStore()
	w.LoseObjects(append(w.filesOf("avro"), w.filesOf("parquet")...)...)
	w.expectTask(w.repairTable(), taskResult{rows: 3, refilled: 2})
	w.expectRows(byOffset{2: {"c"}, 3: {"b"}})
}

// TestTableRewritesAmidFaults: the store fails now and then, and the coordinator crashes at a random moment.
func TestTableRewritesAmidFaults(t *testing.T) {
	suite.Require(t, suite.Integration)
	w := startCluster(t, threeNodes)
	w.createTable(layout{partitions: 3, replicas: 3})
	run := func(call *admincall.TableTaskCall, keys ...string) admincall.TableTask {
		left := 1 + w.c.Rand.IntN(8)
		w.c.Objects.Before = func(n *actortest.Node, _ string, op objectstore.Operation, key string) error {
			if op == objectstore.OpPut && strings.HasPrefix(key, cluster.TablesDir) {
				left--
				if left == 0 {
					w.c.After(time.Duration(w.c.Rand.IntN(40))*time.Millisecond, n.Crash)
					w.c.After(2*time.Second, n.Start)
				}
			}
			return nil
		}
		w.c.Objects.FaultRate = 0.03
		status := actortest.RunTableTask(w.c, w.client, call, actortest.TableTaskFor(w.c, w.table(), keys...))
		w.c.Objects.FaultRate, w.c.Objects.Before = 0, nil
		w.c.RunFor(5 * time.Second)
		return status
	}
	var want []string
	for round := range 5 {
		for i := range 9 {
			value := fmt.Sprint(round, "-", i)
			w.putRecord(int32(i%3), batch.Record{Key: []byte(fmt.Sprint(i % 2)), Value: []byte(value)})
			if i%2 == 0 {
				want = append(want, value)
			}
		}
		w.expectTask(run(admincall.EraseRows, "1"), taskResult{rows: 4})
		files := w.filesOf([]string{"parquet", "avro"}[round%2])
		w.LoseObjects(files[:1+len(files)/2]...)
		repaired := run(admincall.RepairTable)
		w.expectTask(repaired, taskResult{rows: max(repaired.Rows, 1), refilled: repaired.Rows})
		var got []string
		for _, row := range w.rows() {
			got = append(got, string(row.Value))
		}
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Fatalf("got %q, want %q", got, want)
		}
	}
}

func TestTableEraseFindsUndecodedKeys(t *testing.T) {
	for _, dryRunFirst := range []bool{false, true} {
		w := newTable(t, oneNode)
		key := actortest.Framed(1, "\x02")
		w.putRecord(0, batch.Record{Key: key, Value: []byte("a")})
		w.expectRows(byOffset{0: {"a"}})
		w.putKeys("b")
		w.registerField("t-key", `"int"`)
		w.putRecord(0, batch.Record{Key: key, Value: []byte("c")})
		w.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"c"}})
		req := actortest.TableTaskFor(w.c, w.table(), `{"a":1}`)
		for _, req.DryRun = range []bool{dryRunFirst, false} {
			w.expectTask(actortest.RunTableTask(w.c, w.client, admincall.EraseRows, req), taskResult{rows: 2})
		}
		w.expectRows(byOffset{1: {"b"}})
	}
}

func TestTableEraseDropsNoRecordsOfAnUnrelatedCopy(t *testing.T) {
	w := newTable(t, oneNode)
	w.putAt(1, "a")
	w.putAt(9, "b")
	w.expectTask(w.eraseBefore(10), taskResult{rows: 2})
	w.deleteTopic()
	w.createTable(layout{partitions: 1, replicas: 1}, config.TableEnable+"=false")
	w.putAt(5, "xyz")
	w.TakePoint()
	w.RestoreTopic("t", "copy", time.Time{})
	w.command(message.CmdAttachTable, must.JSON(message.AttachTable{Table: w.table().ID(), Topic: w.Newest().Topics["copy"].StoredAs()}))
	w.expectRows(byOffset{0: {"x"}, 1: {"y"}, 2: {"z"}})
	w.awaitProblem(health.TableGap, "erase them again")
}

func TestTableEraseFindsUndecodedKeysAfterACrash(t *testing.T) {
	for _, rewritten := range []string{"x", "y"} { // which changes the order of the files
		w := newTable(t, oneNode)
		for _, letters := range []string{"ax", "by"} {
			w.SetConfigs("t", config.TableEnable+"=false")
			w.putRecord(0, batch.Record{Key: actortest.Framed(1, "\x02")})
			w.putAt(1, letters)
			w.SetConfigs("t", config.TableEnable+"=true")
			w.c.RunFor(3 * time.Second)
			w.registerField("t-key", `"int"`)
		}
		w.putKeys("c") // a rewritten file goes before the last appended one
		w.expectTask(w.erase("key-"+rewritten), taskResult{rows: 1})
		writes := 0
		w.c.Objects.Before = func(_ *actortest.Node, _ string, op objectstore.Operation, key string) error {
			if op == objectstore.OpPut && strings.HasSuffix(key, ".parquet") {
				writes++
				if writes > 1 {
					return objectstore.ErrUnavailable
				}
			}
			return nil
		}
		w.expectTaskError(w.erase(`{"a":1}`), "unavailable")
		w.RestartAll()
		w.AwaitWritable()
		w.healStore()
		w.expectTask(w.erase(`{"a":1}`), taskResult{rows: 1})
		w.expectRows(map[string]byOffset{
			"x": {1: {"a"}, 4: {"b"}, 5: {"y"}, 6: {"c"}},
			"y": {1: {"a"}, 2: {"x"}, 4: {"b"}, 6: {"c"}},
		}[rewritten])
	}
}

// TestTableEraseRewritesMixedFiles: two merged files each have a key both decoded and undecoded.
func TestTableEraseRewritesMixedFiles(t *testing.T) {
	w := newTable(t, oneNode)
	for i, typ := range []string{`"int"`, `"long"`} {
		for range 10 {
			rows := w.table().Rows
			w.putRecord(0, batch.Record{Key: actortest.Framed(int32(i+1), "\x02")})
			w.Await("the row", func() bool { return w.table().Rows > rows })
			w.registerField("t-key", typ)
		}
	}
	w.Await("the merges", func() bool { return w.table().Files == 2 })
	version := w.table().Version
	w.expectTask(w.erase(`{"a":1}`), taskResult{rows: 20})
	w.expectRows(byOffset{})
	if w.table().Version < version+2 {
		t.Error("the first file lost its decoded rows while the second had an undecoded one")
	}
}

func TestTableErasePromisesNoDeletionWhileFilesAreMissing(t *testing.T) {
	w := newTable(t, oneNode)
	w.putAt(1, "a")
	w.expectRows(byOffset{0: {"a"}})
	w.putKeys("b")
	w.LoseObjects(w.filesOf("parquet")[0])
	w.awaitProblem(health.TableFilesMissing, "missing")
	if got := w.eraseBefore(2); got.Rows != 1 || got.SweepMs != -1 {
		t.Errorf("%+v", got)
	}
}

// The erasure saw only the second topic's log, which says nothing about a copy of the first.
func TestTableWarnsOfErasedRowsFromAnEarlierTopic(t *testing.T) {
	w := newTable(t, oneNode)
	w.putAt(9, "a")
	w.putAt(1, "b")
	w.expectRows(byOffset{0: {"a"}, 1: {"b"}})
	id := w.table().ID()
	w.TakePoint()
	w.repeatOffsets()
	w.putAt(8, "x")
	w.expectRows(byOffset{0: {"a", "x"}, 1: {"b"}})
	w.expectTask(w.eraseBefore(2), taskResult{rows: 1})
	w.RestoreTopic("t", "copy", time.Time{})
	w.c.RunFor(5 * time.Second)
	w.deleteTopic()
	w.command(message.CmdAttachTable, must.JSON(message.AttachTable{Table: id, Topic: w.Newest().Topics["copy"].StoredAs()}))
	w.awaitProblem(health.TableGap, "cannot tell new records from erased ones")
}
