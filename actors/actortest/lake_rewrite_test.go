package actortest

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/objectstore"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/iceberg/datafile"
	"chronik/protocol/kafka"
	"chronik/protocol/must"
)

// tableTaskFor returns the request for a repair, or for erasing some keys.
func tableTaskFor(c *Cluster, t *cluster.Table, keys ...string) admincall.TableTaskRequest {
	req := admincall.TableTaskRequest{Topic: t.Name, ID: t.ID().String(), Generation: t.Generation, Task: 1 + c.Rand.Int64N(1<<62)}
	for _, key := range keys {
		digest := datafile.DigestKey([]byte(key))
		req.Digests = append(req.Digests, digest[:]...)
	}
	return req
}

// runTableTask repeats a request until its task has finished, or gives up with an Error.
func runTableTask(c *Cluster, client *Client, call *admincall.TableTaskCall, req admincall.TableTaskRequest) admincall.TableTask {
	for end := c.Now + 3*time.Minute; ; c.RunFor(300 * time.Millisecond) {
		status, err := AwaitCall(client, call, req)
		if status.Finished {
			return status
		}
		if c.Now > end || c.Violation != nil {
			return admincall.TableTask{Error: fmt.Sprintf("unfinished: %+v, %v, %v", status, err, c.Violation)}
		}
	}
}

// putKeys commits a file with a record for each letter, whose key is "key-" and the letter.
func (w lakeScene) putKeys(letters string) {
	w.t.Helper()
	rows := w.table().Rows + int64(len(letters))
	w.setConfigs("t", config.TableEnable+"=false")
	for _, letter := range strings.Split(letters, "") {
		w.putRecord(0, batch.Record{Key: []byte("key-" + letter), Value: []byte(letter)})
	}
	w.setConfigs("t", config.TableEnable+"=true")
	w.await("the rows", func() bool { return w.table().Rows == rows })
}

func (w lakeScene) erase(keys ...string) admincall.TableTask {
	return runTableTask(w.c, w.client, admincall.EraseRows, tableTaskFor(w.c, w.table(), keys...))
}

func (w lakeScene) repairTable() admincall.TableTask {
	return runTableTask(w.c, w.client, admincall.RepairTable, tableTaskFor(w.c, w.table()))
}

func (w lakeScene) expectTask(got admincall.TableTask, rows, refilled int64) {
	w.t.Helper()
	if got.Error != "" || got.Rows != rows || got.Refilled != refilled {
		w.t.Fatalf("got %+v, expected %d rows and %d refilled", got, rows, refilled)
	}
}

func (w lakeScene) expectTaskError(got admincall.TableTask, text string) {
	w.t.Helper()
	if !strings.Contains(got.Error, text) {
		w.t.Fatalf("got %+v, expected %q", got, text)
	}
}

// filesOf returns the files with an extension, newest first.
func (w lakeScene) filesOf(ext string) []string {
	keys := slices.DeleteFunc(w.files(), func(key string) bool { return key[strings.Index(key, ".")+1:] != ext })
	slices.Reverse(keys)
	return keys
}

// keepOldFiles stands for the delete delay, or for a restore point.
func (w lakeScene) keepOldFiles() { w.failTables(objectstore.ErrUnavailable, objectstore.OpDelete) }

func (w lakeScene) failWrites(suffix string) {
	w.c.Objects.Before = func(_ *Node, _ string, op objectstore.Operation, key string) error {
		if op == objectstore.OpPut && strings.HasSuffix(key, suffix) {
			return objectstore.ErrUnavailable
		}
		return nil
	}
}

// repeatOffsets attaches the table to a new topic.
func (w lakeScene) repeatOffsets() {
	w.deleteTopic()
	w.createTable(1, 1, config.TableEnable+"=false")
	w.command(message.CmdAttachTable, must.JSON(message.AttachTable{Table: w.table().ID(), Topic: w.newest().Topics["t"].StoredAs()}))
}

func TestTableEraseLeavesNoTrace(t *testing.T) {
	w := newLakeScene(t, 3, config.TableInterval+"=3600000", config.DeletionProtection+"=true")
	w.putKeys("bc")
	without := w.filesOf("parquet")[0]
	w.putKeys("abaa")
	w.putRecord(0, batch.Record{Key: []byte("key-a")}) // not in the table yet
	w.expectTaskError(w.erase("key-a"), config.DeletionProtection)
	w.setConfigs("t", config.DeletionProtection+"=false")

	req := tableTaskFor(w.c, w.table(), "key-a", "absent")
	req.DryRun = true
	plan := runTableTask(w.c, w.client, admincall.EraseRows, req)
	if w.expectTask(plan, 4, 0); !slices.Equal(plan.UnmatchedKeys, []int{1}) || w.table().Rows != 7 {
		t.Fatalf("the dry run gave %+v, and left %d rows", plan, w.table().Rows)
	}
	req.DryRun = false
	w.expectTask(runTableTask(w.c, w.client, admincall.EraseRows, req), 4, 0)
	w.expectRows("0b 1c 3b")
	w.c.RunFor(10 * time.Second)
	for _, key := range w.files() { // as the lowest key, it was a bound in footers and manifests
		if data, err := w.c.Objects.At(ObjectStoreURL).Get(t.Context(), key, 1<<20); err != nil || bytes.Contains(data, []byte("key-a")) {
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
	w := newLakeScene(t, 1)
	w.putKeys("abc")
	w.setConfigs("t", config.TableEnable+"=false")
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
	w := newLakeScene(t, 1)
	w.putKeys("ab")
	w.putKeys("ac")
	w.loseObjects(w.filesOf("parquet")[1])
	w.expectTaskError(w.erase("key-a"), "table repair t")
	w.expectTask(w.repairTable(), 2, 2)
	w.expectRows("0a 1b 3c")
	w.expectTask(w.erase("key-a"), 1, 0)
	w.expectRows("1b 3c")
}

// TestTableRepairKeepsRows: the topic has no records, and the directory has merged, erased and uncommitted files.
func TestTableRepairKeepsRows(t *testing.T) {
	for name, c := range map[string]struct {
		exts    []string
		newest  bool
		refills int64
	}{
		"metadata file":  {[]string{"metadata.json"}, true, 0},
		"metadata files": {[]string{"metadata.json"}, false, 0},
		"list":           {[]string{"list.avro"}, true, 1},
		"manifest":       {[]string{"avro"}, true, 1},
		"manifests":      {[]string{"avro"}, false, 10},
		"all but those":  {[]string{"metadata.json", "list.avro"}, false, 10},
	} {
		t.Run(name, func(t *testing.T) {
			w := newLakeScene(t, 1)
			w.keepOldFiles()
			for _, letter := range "abcdefghij" {
				w.putKeys(string(letter))
			}
			w.await("the merge", func() bool { return w.table().Files == 1 })
			w.expectTask(w.erase("key-b"), 1, 0)
			w.putKeys("k")
			w.trim("t", 11)
			for _, ext := range c.exts {
				if keys := w.filesOf(ext); c.newest {
					flipStoredBit(t, w.c.Objects.At(ObjectStoreURL), keys[0], 100)
				} else {
					w.loseObjects(keys...)
				}
			}
			w.put(0, "l")
			w.c.RunFor(2 * time.Second)
			w.expectTask(w.repairTable(), c.refills, c.refills)
			w.c.Objects.Before = nil
			w.expectRows("0a 10k 11l 2c 3d 4e 5f 6g 7h 8i 9j")
			w.expectGaps(0, 0)
			if again := w.repairTable(); again.Lost != 0 || again.Error != "" {
				t.Fatalf("%+v", again)
			}
		})
	}
}

func TestTableRepairBringsBackNoRemovedRows(t *testing.T) {
	w := newLakeScene(t, 1)
	w.putKeys("a")
	w.c.RunFor(time.Minute)
	w.putKeys("bcde")
	w.setConfigs("t", config.TableRetention+"=40000")
	w.await("retention", func() bool { return w.table().Rows == 4 })
	w.setConfigs("t", config.TableRetention+"=-1")
	req := tableTaskFor(w.c, w.table())
	req.BeforeMs = w.rows()[1].Timestamp
	w.expectTask(runTableTask(w.c, w.client, admincall.EraseRows, req), 1, 0)
	w.expectTask(w.erase("key-d"), 1, 0)
	w.loseObjects(append(w.filesOf("avro"), w.filesOf("parquet")...)...)
	w.expectTask(w.repairTable(), 2, 2)
	w.expectRows("2c 4e")
}

func (w lakeScene) repairAllowingErased() admincall.TableTask {
	w.t.Helper()
	w.expectTaskError(w.repairTable(), "--allow-erased")
	req := tableTaskFor(w.c, w.table())
	req.AllowErased = true
	return runTableTask(w.c, w.client, admincall.RepairTable, req)
}

func TestTableRepairWithoutSidecar(t *testing.T) {
	w := newLakeScene(t, 1)
	w.putKeys("abc")
	w.expectTask(w.erase("key-b"), 1, 0)
	w.c.RunFor(10 * time.Second)
	w.putKeys("d")
	w.loseObjects(append(w.filesOf("sidecar"), w.filesOf("parquet")[0])...)
	w.expectTask(w.repairTable(), 1, 1) // no erased row was that late
	w.expectRows("0a 2c 3d")

	// The erased row makes up for the trimmed one in the count.
	w.trim("t", 1)
	w.loseObjects(w.filesOf("parquet")...)
	got := w.repairAllowingErased()
	w.expectTask(got, 3, 3)
	if !got.Inexact {
		t.Error("a loss looks like a full repair")
	}
	w.expectRows("1b 2c 3d")
	w.c.awaitProblem(t, health.TableGap, "cannot tell")
}

// putAt produces a record for each letter, all with one timestamp.
func (w lakeScene) putAt(at kafka.Timestamp, letters string) {
	for letter := range strings.SplitSeq(letters, "") {
		w.putRecord(0, batch.Record{Key: []byte("key-" + letter), Value: []byte(letter), Timestamp: at})
	}
}

func (w lakeScene) eraseBefore(ms int64) admincall.TableTask {
	req := tableTaskFor(w.c, w.table())
	req.BeforeMs = ms
	return runTableTask(w.c, w.client, admincall.EraseRows, req)
}

func TestTableEraseDropsNoNewRecords(t *testing.T) {
	w := newLakeScene(t, 1)
	w.putAt(1, "a")
	w.putAt(5, "bbb")
	w.expectTask(w.eraseBefore(2), 1, 0)
	w.expectTask(w.erase("key-b"), 3, 0)
	w.repeatOffsets()
	putBack := w.loseObjects(w.filesOf("sidecar")...)
	w.putAt(1, "x")
	w.putAt(5, "by") // only the first is a copy of an erased record
	w.putAt(4, "b")
	w.c.awaitProblem(t, health.TableStalled, "list of erased rows")
	putBack()
	w.expectRows("0x 2y 3b")
	w.loseObjects(w.filesOf("avro")...)
	w.expectTask(w.repairTable(), 3, 3)
	w.expectRows("0x 2y 3b")
}

// TestTableEraseOutlastsRereading: the table has had another topic, and so returns to the point's positions.
func TestTableEraseOutlastsRereading(t *testing.T) {
	w := newLakeScene(t, 1)
	w.setConfigs("t", config.TableEnable+"=false")
	w.putAt(1, "a")
	w.putAt(5, "bc")
	w.takePoint()
	w.setConfigs("t", config.TableEnable+"=true")
	w.expectTask(w.eraseBefore(2), 1, 0)
	w.expectTask(w.erase("key-b"), 1, 0)
	w.repeatOffsets()
	w.await("the rewind", func() bool { return w.table().Progress.Diverged > 0 })
	w.deleteTopic()
	w.restoreTopic("t", "t", time.Time{})
	w.setConfigs("t", config.TableEnable+"=true")
	w.expectRows("2c 2c")

	w.c.Objects.Before = func(_ *Node, _ string, op objectstore.Operation, key string) error {
		if op == objectstore.OpGet && strings.HasSuffix(key, ".sidecar") {
			return objectstore.ErrUnavailable
		}
		return nil
	}
	w.putAt(5, "b") // a new offset needs no sidecar
	w.expectRows("2c 2c 3b")
}

// stallRefill loses the oldest data file, whose records then lack a schema.
func (w lakeScene) stallRefill() {
	w.loseObjects(slices.Min(w.filesOf("parquet")))
	w.setConfigs("t", config.TableFormat+"=latest")
	w.expectTaskError(w.repairTable(), "has no schema")
}

func TestTableRefillTimesOut(t *testing.T) {
	w := newLakeScene(t, 1)
	w.putKeys("a")
	w.putKeys("bc")
	withKey := w.filesOf("parquet")[0]
	w.stallRefill()
	w.expectTaskError(w.erase("key-b"), "stalled repair")
	w.expectRows("2c")
	w.c.RunFor(time.Hour)
	w.c.awaitProblem(t, health.TableGap, "repair the table again")
	w.expectGaps(1, 0)
	w.await("the sweep", func() bool { return !slices.Contains(w.files(), withKey) })
	w.expectTask(w.erase("key-b"), 0, 0)

	w.setConfigs("t", config.TableFormat+"=auto")
	w.expectTask(w.repairAllowingErased(), 1, 1)
	w.expectRows("0a 2c")
	if p := w.table().Progress; p.Missed != 0 || p.Gap != "" {
		t.Errorf("%+v", p)
	}
}

func TestTableRefillCommitsCopiesTogether(t *testing.T) {
	w := newLakeScene(t, 1)
	for _, letter := range "abc" {
		w.putKeys(string(letter))
	}
	w.trim("t", 3)
	w.loseObjects(w.filesOf("avro")...)
	version, failed := w.table().Version, w.c.Now+5*time.Second
	w.c.Objects.Before = func(_ *Node, _ string, op objectstore.Operation, key string) error {
		if op == objectstore.OpPut && strings.HasSuffix(key, ".avro") && w.table().Version > version && w.c.Now < failed {
			return errors.New("refused")
		}
		return nil
	}
	w.expectTask(w.repairTable(), 3, 3)
	w.expectRows("0a 1b 2c")
	if commits := w.table().Version - version; commits != 3 {
		t.Errorf("%d commits, expected one each for the loss, the copies and the end", commits)
	}
}

func TestTableRefillAcrossColumnUpgrade(t *testing.T) {
	var w lakeScene
	atLevel(cluster.Level5, func() { w = newLakeScene(t, 1) })
	value := framed(w.registerField("t-value", `{"type":"long","connect.name":"io.debezium.time.Timestamp"}`), "\x02")
	w.rowOf(value)
	w.rowOf(value)
	w.c.Nodes[0].Crash()
	w.boot()
	w.awaitWritable()
	w.command(message.CmdUpdateFeatures, must.JSON(message.UpdateFeatures{Features: []message.UpdateFeature{
		{Name: cluster.ChronikVersion, Level: int16(cluster.Level6), Type: 1}}}))
	w.loseObjects(append(w.filesOf("avro"), w.filesOf("parquet")[0])...)
	w.failWrites(".parquet")
	w.expectTaskError(w.repairTable(), "unavailable")
	w.setConfigs("t", config.TableUpgrade+"=true")
	w.await("the upgrade", func() bool { return w.table().Progress.Columns.Upgraded })
	w.c.Objects.Before = nil
	w.expectRows("0 1")
	for _, row := range w.rows() { // the first was copied, and the second decoded again
		if fmt.Sprint(row.Leaves["a"]) != "[1]" || (fmt.Sprint(row.Leaves["a_2"]) == "[1000]") != (row.Offset == 1) {
			t.Errorf("%+v", row)
		}
	}
}

func TestTableRepairKeepsOldRowsThatNeverExpired(t *testing.T) {
	w := newLakeScene(t, 1, config.TableRetention+"=40000")
	w.keepOldFiles()
	w.put(0, "a")
	w.c.RunFor(2 * time.Minute)
	w.putRecord(0, batch.Record{Value: []byte("b"), Timestamp: -1})
	w.expectRows("1b")
	w.setConfigs("t", config.TableRetention+"=-1")
	w.putRecord(0, batch.Record{Value: []byte("c"), Timestamp: 1})
	w.expectRows("1b 2c")
	w.loseObjects(w.filesOf("parquet")[0])
	w.expectTask(w.repairTable(), 1, 1)
	w.loseObjects(w.filesOf("avro")...)
	w.expectTask(w.repairTable(), 2, 2)
	w.expectRows("1b 2c")
}

func TestTableRefillHoldsRetention(t *testing.T) {
	w := lakeScene{newRetainingCluster(t)}
	w.createTable(1, 1)
	w.put(0, "a")
	w.expectRows("0a")
	w.loseObjects(w.filesOf("parquet")...)
	w.failWrites(".parquet")
	w.expectTaskError(w.repairTable(), "unavailable")
	w.setConfigs("t", "retention.bytes=0")
	w.c.RunFor(time.Minute)
	w.c.Objects.Before = nil
	w.expectRows("0a")
	w.await("retention", func() bool { return w.logStart() == 1 })
}

func TestTableRepairSaysWhatIsGone(t *testing.T) {
	w := newLakeScene(t, 3)
	w.putKeys("abc")
	w.putKeys("d")
	w.trim("t", 1)
	flipStoredBit(t, w.c.Objects.At(ObjectStoreURL), w.filesOf("parquet")[1], 40)
	w.expectTask(w.repairTable(), 3, 2)
	w.expectRows("1b 2c 3d")
	w.expectGaps(1, 0)
}

func TestTableRepairTakesNoOutageForALoss(t *testing.T) {
	w := newLakeScene(t, 1)
	w.putKeys("a")
	version := w.table().Version
	for _, ext := range []string{".parquet", ".avro", ".json"} {
		w.c.Objects.Before = func(_ *Node, _ string, _ objectstore.Operation, key string) error {
			if strings.HasPrefix(key, cluster.TablesDir) && strings.HasSuffix(key, ext) {
				return objectstore.ErrUnavailable
			}
			return nil
		}
		req := tableTaskFor(w.c, w.table())
		req.DryRun = true
		w.expectTaskError(runTableTask(w.c, w.client, admincall.RepairTable, req), "unavailable")
	}
	w.c.Objects.Before = nil
	if w.expectTask(w.repairTable(), 0, 0); w.table().Version != version {
		t.Fatal("an intact table was changed")
	}
}

// TestTableRefillOutlastsItsClient: until it ends, the files of the lost manifests are the only copy.
func TestTableRefillOutlastsItsClient(t *testing.T) {
	w := newLakeScene(t, 1)
	w.putKeys("ab")
	w.trim("t", 2)
	only := w.filesOf("parquet")[0]
	w.loseObjects(w.filesOf("avro")...)
	w.c.Objects.Before = func(_ *Node, _ string, op objectstore.Operation, key string) error {
		if key == only && op != objectstore.OpDelete {
			return objectstore.ErrUnavailable
		}
		return nil
	}
	w.expectTaskError(w.repairTable(), "unavailable")
	w.expectCondition(health.TableStalled, true)
	w.put(0, "c")
	w.expectRows("2c")
	w.c.Objects.Before = nil
	w.restartAll()
	w.expectRows("0a 1b 2c")
}

// TestTableRewritesAmidFaults: the store fails now and then, and the coordinator crashes at a random moment.
func TestTableRewritesAmidFaults(t *testing.T) {
	w := lakeScene{newTieredCluster(t, 3)}
	w.createTable(3, 3)
	run := func(call *admincall.TableTaskCall, keys ...string) admincall.TableTask {
		left := 1 + w.c.Rand.IntN(8)
		w.c.Objects.Before = func(n *Node, _ string, op objectstore.Operation, key string) error {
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
		status := runTableTask(w.c, w.client, call, tableTaskFor(w.c, w.table(), keys...))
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
		w.loseObjects(files[:1+len(files)/2]...)
		repaired := run(admincall.RepairTable)
		w.expectTask(repaired, max(repaired.Rows, 1), repaired.Rows)
		var got []string
		for _, row := range w.rows() {
			got = append(got, string(row.Value))
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Fatalf("got %q, want %q", got, want)
		}
	}
}

// TestTableRepairWithRepeatedOffsets: rows of a former topic neither hide the lost rows nor outrank them.
func TestTableRepairWithRepeatedOffsets(t *testing.T) {
	w := newLakeScene(t, 1)
	w.putKeys("abc")
	w.repeatOffsets()
	w.putKeys("d")
	w.loseObjects(w.filesOf("parquet")[0])
	w.expectTask(w.repairTable(), 1, 1)
	w.loseObjects(w.filesOf("avro")...)
	w.expectTask(w.repairTable(), 4, 4)
	w.expectRows("0a 0d 1b 2c")
	for _, row := range w.rows() {
		if diverged := row.Leaves["kafka_diverged"][0].Int64(); (diverged > 0) != (string(row.Value) == "d") {
			t.Errorf("%s has kafka_diverged %d", row.Value, diverged)
		}
	}
}

func TestTableRepairNeedsTheColumns(t *testing.T) {
	w := newLakeScene(t, 1)
	s, err := w.askRegistry(w.c.Nodes[0], "POST", "/subjects/t-value/versions",
		`{"type":"record","name":"R","fields":[{"name":"n","type":"int"}]}`)
	if err != nil {
		t.Fatal(err)
	}
	w.put(0, string(framed(s.ID, "\x02")))
	w.expectRows("0")
	w.loseObjects(w.filesOf("metadata.json")...)
	putBack := w.loseObjects(w.filesOf("avro")...)
	w.expectTaskError(w.repairTable(), "copy one back")
	putBack()
	w.expectTask(w.repairTable(), 0, 0)
	w.loseObjects(w.filesOf("parquet")...)
	w.expectTask(w.repairTable(), 1, 1)
	if row := w.rows()[0]; row.Leaves["n"][0].Int32() != 1 {
		t.Errorf("%+v", row)
	}
}

func TestTableRepairWithRepeatedOffsetsAndTimes(t *testing.T) {
	w := newLakeScene(t, 1)
	w.putRecord(0, batch.Record{Value: []byte("a"), Timestamp: kafka.Timestamp(Epoch.UnixMilli())})
	w.expectRows("0a")
	w.repeatOffsets()
	w.setConfigs("t", config.TableEnable+"=true")
	w.putRecord(0, batch.Record{Value: []byte("b"), Timestamp: kafka.Timestamp(Epoch.UnixMilli())})
	w.expectRows("0a 0b")
	w.loseObjects(w.filesOf("avro")...)
	w.expectTask(w.repairTable(), 2, 2)
	w.expectRows("0a 0b")
}

func TestTableRepairSkipsUncommittedRows(t *testing.T) {
	w := newLakeScene(t, 1)
	w.putKeys("a")
	w.repeatOffsets()
	w.putKeys("ab")
	w.failWrites(".avro")
	w.put(0, "c")
	w.await("an uncommitted file", func() bool { return len(w.filesOf("parquet")) > 2 })
	w.setConfigs("t", config.TableEnable+"=false")
	w.c.RunFor(time.Second)
	w.keepOldFiles()
	w.expectTask(w.erase("key-a"), 2, 0) // commits that file's version without it
	w.loseObjects(w.filesOf("avro")...)
	w.expectTask(w.repairTable(), 1, 1)
	w.setConfigs("t", config.TableEnable+"=true")
	w.expectRows("1b 2c")
}
