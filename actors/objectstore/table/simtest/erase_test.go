package simtest

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest"
	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/objectstore"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/must"
)

// putKeys commits a file with a record for each letter, whose key is "key-" and the letter.
func (w fixture) putKeys(letters string) {
	w.t.Helper()
	rows := w.table().Rows + int64(len(letters))
	w.SetConfigs("t", config.TableEnable+"=false")
	for _, letter := range strings.Split(letters, "") {
		w.putRecord(0, batch.Record{Key: []byte("key-" + letter), Value: []byte(letter)})
	}
	w.SetConfigs("t", config.TableEnable+"=true")
	w.Await("the rows", func() bool { return w.table().Rows == rows })
}

func (w fixture) erase(keys ...string) admincall.TableTask {
	return actortest.RunTableTask(w.c, w.client, admincall.EraseRows, actortest.TableTaskFor(w.c, w.table(), keys...))
}

func (w fixture) repairTable() admincall.TableTask {
	return actortest.RunTableTask(w.c, w.client, admincall.RepairTable, actortest.TableTaskFor(w.c, w.table()))
}

func (w fixture) expectTask(got admincall.TableTask, rows, refilled int64) {
	w.t.Helper()
	if got.Error != "" || got.Rows != rows || got.Refilled != refilled {
		w.t.Fatalf("got %+v, expected %d rows and %d refilled", got, rows, refilled)
	}
}

func (w fixture) expectTaskError(got admincall.TableTask, text string) {
	w.t.Helper()
	if !strings.Contains(got.Error, text) {
		w.t.Fatalf("got %+v, expected %q", got, text)
	}
}

// filesOf returns the files with an extension, newest first.
func (w fixture) filesOf(ext string) []string {
	keys := slices.DeleteFunc(w.files(), func(key string) bool { return key[strings.Index(key, ".")+1:] != ext })
	slices.Reverse(keys)
	return keys
}

// keepOldFiles stands for the delete delay, or for a restore point.
func (w fixture) keepOldFiles() { w.failTables(objectstore.ErrUnavailable, objectstore.OpDelete) }

func (w fixture) failWrites(suffix string) {
	w.c.Objects.Before = func(_ *actortest.Node, _ string, op objectstore.Operation, key string) error {
		if op == objectstore.OpPut && strings.HasSuffix(key, suffix) {
			return objectstore.ErrUnavailable
		}
		return nil
	}
}

// repeatOffsets attaches the table to a new topic.
func (w fixture) repeatOffsets() {
	w.deleteTopic()
	w.createTable(1, 1, config.TableEnable+"=false")
	w.command(message.CmdAttachTable, must.JSON(message.AttachTable{Table: w.table().ID(), Topic: w.Newest().Topics["t"].StoredAs()}))
}

func TestTableEraseLeavesNoTrace(t *testing.T) {
	w := newTable(t, 3, config.TableInterval+"=3600000", config.DeletionProtection+"=true")
	w.putKeys("bc")
	without := w.filesOf("parquet")[0]
	w.putKeys("abaa")
	w.putRecord(0, batch.Record{Key: []byte("key-a")}) // not in the table yet
	w.expectTaskError(w.erase("key-a"), config.DeletionProtection)
	w.SetConfigs("t", config.DeletionProtection+"=false")

	req := actortest.TableTaskFor(w.c, w.table(), "key-a", "absent")
	req.DryRun = true
	plan := actortest.RunTableTask(w.c, w.client, admincall.EraseRows, req)
	w.expectTask(plan, 4, 0)
	if !slices.Equal(plan.UnmatchedKeys, []int{1}) || w.table().Rows != 7 {
		t.Fatalf("the dry run gave %+v, and left %d rows", plan, w.table().Rows)
	}
	req.DryRun = false
	w.expectTask(actortest.RunTableTask(w.c, w.client, admincall.EraseRows, req), 4, 0)
	w.expectRows("0b 1c 3b")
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
	w := newTable(t, 1)
	w.putKeys("abc")
	w.SetConfigs("t", config.TableEnable+"=false")
	w.put(0, "d")
	if got := w.erase("key-a"); got.Rows != 1 || got.Unread != 1 || got.Error != "" {
		t.Fatalf("frozen: %+v", got)
	}
	w.deleteTopic()
	w.expectTask(w.erase("key-b"), 1, 0)
	w.expectRows("2c")
	w.expectTask(w.erase("key-c"), 1, 0)
	w.expectRows("")
}

func TestTableEraseReportsLostFiles(t *testing.T) {
	w := newTable(t, 1)
	w.putKeys("ab")
	w.putKeys("ac")
	w.LoseObjects(w.filesOf("parquet")[1])
	w.expectTaskError(w.erase("key-a"), "table repair t")
	w.expectTask(w.repairTable(), 2, 2)
	w.expectRows("0a 1b 3c")
	w.expectTask(w.erase("key-a"), 1, 0)
	w.expectRows("1b 3c")
}

// putAt produces a record for each letter, all with one timestamp.
func (w fixture) putAt(at kafka.Timestamp, letters string) {
	for letter := range strings.SplitSeq(letters, "") {
		w.putRecord(0, batch.Record{Key: []byte("key-" + letter), Value: []byte(letter), Timestamp: at})
	}
}

func (w fixture) eraseBefore(ms int64) admincall.TableTask {
	req := actortest.TableTaskFor(w.c, w.table())
	req.BeforeMs = ms
	return actortest.RunTableTask(w.c, w.client, admincall.EraseRows, req)
}

func TestTableEraseDropsNoNewRecords(t *testing.T) {
	w := newTable(t, 1)
	w.putAt(1, "a")
	w.putAt(5, "bbb")
	w.expectTask(w.eraseBefore(2), 1, 0)
	w.expectTask(w.erase("key-b"), 3, 0)
	w.repeatOffsets()
	putBack := w.LoseObjects(w.filesOf("sidecar")...)
	w.putAt(1, "x")
	w.putAt(5, "by") // only the first is a copy of an erased record
	w.putAt(4, "b")
	w.c.AwaitProblem(t, health.TableStalled, "list of erased rows")
	putBack()
	w.expectRows("0x 2y 3b")
	w.LoseObjects(w.filesOf("avro")...)
	w.expectTask(w.repairTable(), 3, 3)
	w.expectRows("0x 2y 3b")
}

// TestTableEraseOutlastsRereading: the table has had another topic, and so returns to the point's positions.
func TestTableEraseOutlastsRereading(t *testing.T) {
	w := newTable(t, 1)
	w.SetConfigs("t", config.TableEnable+"=false")
	w.putAt(1, "a")
	w.putAt(5, "bc")
	w.TakePoint()
	w.SetConfigs("t", config.TableEnable+"=true")
	w.expectTask(w.eraseBefore(2), 1, 0)
	w.expectTask(w.erase("key-b"), 1, 0)
	w.repeatOffsets()
	w.Await("the rewind", func() bool { return w.table().Progress.Diverged > 0 })
	w.deleteTopic()
	w.RestoreTopic("t", "t", time.Time{})
	w.SetConfigs("t", config.TableEnable+"=true")
	w.expectRows("2c 2c")

	w.c.Objects.Before = func(_ *actortest.Node, _ string, op objectstore.Operation, key string) error {
		if op == objectstore.OpGet && strings.HasSuffix(key, ".sidecar") {
			return objectstore.ErrUnavailable
		}
		return nil
	}
	w.putAt(5, "b") // a new offset needs no sidecar
	w.expectRows("2c 2c 3b")

	w.c.Objects.Before = nil
	w.LoseObjects(append(w.filesOf("avro"), w.filesOf("parquet")...)...)
	w.expectTask(w.repairTable(), 3, 2)
	w.expectRows("2c 3b")
}

// TestTableRewritesAmidFaults: the store fails now and then, and the coordinator crashes at a random moment.
func TestTableRewritesAmidFaults(t *testing.T) {
	w := startCluster(t, 3)
	w.createTable(3, 3)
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
		w.expectTask(run(admincall.EraseRows, "1"), 4, 0)
		files := w.filesOf([]string{"parquet", "avro"}[round%2])
		w.LoseObjects(files[:1+len(files)/2]...)
		repaired := run(admincall.RepairTable)
		w.expectTask(repaired, max(repaired.Rows, 1), repaired.Rows)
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
		w := newTable(t, 1)
		key := actortest.Framed(1, "\x02")
		w.putRecord(0, batch.Record{Key: key, Value: []byte("a")})
		w.expectRows("0a")
		w.putKeys("b")
		w.registerField("t-key", `"int"`)
		w.putRecord(0, batch.Record{Key: key, Value: []byte("c")})
		w.expectRows("0a 1b 2c")
		req := actortest.TableTaskFor(w.c, w.table(), `{"a":1}`)
		for _, req.DryRun = range []bool{dryRunFirst, false} {
			w.expectTask(actortest.RunTableTask(w.c, w.client, admincall.EraseRows, req), 2, 0)
		}
		w.expectRows("1b")
	}
}

func TestTableEraseDropsNoRecordsOfAnUnrelatedCopy(t *testing.T) {
	w := newTable(t, 1)
	w.putAt(1, "a")
	w.putAt(9, "b")
	w.expectTask(w.eraseBefore(10), 2, 0)
	w.deleteTopic()
	w.createTable(1, 1, config.TableEnable+"=false")
	w.putAt(5, "xyz")
	w.TakePoint()
	w.RestoreTopic("t", "copy", time.Time{})
	w.command(message.CmdAttachTable, must.JSON(message.AttachTable{Table: w.table().ID(), Topic: w.Newest().Topics["copy"].StoredAs()}))
	w.expectRows("0x 1y 2z")
	w.c.AwaitProblem(t, health.TableGap, "erase them again")
}

func TestTableEraseFindsUndecodedKeysAfterACrash(t *testing.T) {
	for _, rewritten := range []string{"x", "y"} { // which changes the order of the files
		w := newTable(t, 1)
		for _, letters := range []string{"ax", "by"} {
			w.SetConfigs("t", config.TableEnable+"=false")
			w.putRecord(0, batch.Record{Key: actortest.Framed(1, "\x02")})
			w.putAt(1, letters)
			w.SetConfigs("t", config.TableEnable+"=true")
			w.c.RunFor(3 * time.Second)
			w.registerField("t-key", `"int"`)
		}
		w.putKeys("c") // a rewritten file goes before the last appended one
		w.expectTask(w.erase("key-"+rewritten), 1, 0)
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
		w.c.Objects.Before = nil
		w.expectTask(w.erase(`{"a":1}`), 1, 0)
		w.expectRows(map[string]string{"x": "1a 4b 5y 6c", "y": "1a 2x 4b 6c"}[rewritten])
	}
}

// TestTableEraseRewritesMixedFiles: two merged files each have a key both decoded and undecoded.
func TestTableEraseRewritesMixedFiles(t *testing.T) {
	w := newTable(t, 1)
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
	w.expectTask(w.erase(`{"a":1}`), 20, 0)
	w.expectRows("")
	if w.table().Version < version+2 {
		t.Error("the first file lost its decoded rows while the second had an undecoded one")
	}
}

func TestTableErasePromisesNoDeletionWhileFilesAreMissing(t *testing.T) {
	w := newTable(t, 1)
	w.putAt(1, "a")
	w.expectRows("0a")
	w.putKeys("b")
	w.LoseObjects(w.filesOf("parquet")[0])
	w.c.AwaitProblem(t, health.TableFilesMissing, "missing")
	if got := w.eraseBefore(2); got.Rows != 1 || got.SweepMs != -1 {
		t.Errorf("%+v", got)
	}
}

// TestTableRefillFromRestoredTopic: the restored records do not pass for the lost rows of the topic in between.
func TestTableRefillFromRestoredTopic(t *testing.T) {
	for _, earlierGap := range []bool{false, true} {
		w := newTable(t, 1)
		w.putAt(5, "a")
		w.expectRows("0a")
		w.TakePoint()
		w.repeatOffsets()
		if earlierGap {
			w.LoseObjects(w.filesOf("parquet")...)
			w.expectTask(w.repairTable(), 1, 0)
		}
		rows := w.table().Rows
		w.putAt(5, "x")
		w.Await("the row", func() bool { return w.table().Rows > rows })
		w.deleteTopic()
		w.RestoreTopic("t", "t", time.Time{})
		w.Await("the placement", func() bool { return !w.table().Progress.Positions[0].Attached })
		w.LoseObjects(w.filesOf("parquet")[0])
		if got := w.repairTable(); got.Error != "" || got.Rows != 1 || got.Inexact != earlierGap {
			t.Fatalf("earlier gap %t: %+v", earlierGap, got)
		}
		w.expectRows("0a")
	}
}

// The erasure saw only the second topic's log, which says nothing about a copy of the first.
func TestTableWarnsOfErasedRowsFromAnEarlierTopic(t *testing.T) {
	w := newTable(t, 1)
	w.putAt(9, "a")
	w.putAt(1, "b")
	w.expectRows("0a 1b")
	id := w.table().ID()
	w.TakePoint()
	w.repeatOffsets()
	w.putAt(8, "x")
	w.expectRows("0a 0x 1b")
	w.expectTask(w.eraseBefore(2), 1, 0)
	w.RestoreTopic("t", "copy", time.Time{})
	w.c.RunFor(5 * time.Second)
	w.deleteTopic()
	w.command(message.CmdAttachTable, must.JSON(message.AttachTable{Table: id, Topic: w.Newest().Topics["copy"].StoredAs()}))
	w.c.AwaitProblem(t, health.TableGap, "cannot tell new records from erased ones")
}
