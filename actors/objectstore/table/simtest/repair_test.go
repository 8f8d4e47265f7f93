package simtest

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest"
	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/actors/objectstore"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/must"
)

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
			w := newTable(t, 1)
			w.keepOldFiles()
			for _, letter := range "abcdefghij" {
				w.putKeys(string(letter))
			}
			w.Await("the merge", func() bool { return w.table().Files == 1 })
			w.expectTask(w.erase("key-b"), 1, 0)
			w.putKeys("k")
			w.Trim("t", 11)
			for _, ext := range c.exts {
				if keys := w.filesOf(ext); c.newest {
					actortest.FlipStoredBit(t, w.c.Objects.At(actortest.ObjectStoreURL), keys[0], 100)
				} else {
					w.LoseObjects(keys...)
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
	w := newTable(t, 1)
	w.putKeys("a")
	w.c.RunFor(time.Minute)
	w.putKeys("bcde")
	w.SetConfigs("t", config.TableRetention+"=40000")
	w.Await("retention", func() bool { return w.table().Rows == 4 })
	w.SetConfigs("t", config.TableRetention+"=-1")
	req := actortest.TableTaskFor(w.c, w.table())
	req.BeforeMs = w.rows()[1].Timestamp
	w.expectTask(actortest.RunTableTask(w.c, w.client, admincall.EraseRows, req), 1, 0)
	w.expectTask(w.erase("key-d"), 1, 0)
	w.LoseObjects(append(w.filesOf("avro"), w.filesOf("parquet")...)...)
	w.expectTask(w.repairTable(), 2, 2)
	w.expectRows("2c 4e")
}

func (w fixture) repairAllowingErased() admincall.TableTask {
	w.t.Helper()
	w.expectTaskError(w.repairTable(), "--allow-erased")
	req := actortest.TableTaskFor(w.c, w.table())
	req.AllowErased = true
	return actortest.RunTableTask(w.c, w.client, admincall.RepairTable, req)
}

func TestTableRepairWithoutSidecar(t *testing.T) {
	w := newTable(t, 1)
	w.putKeys("abc")
	w.expectTask(w.erase("key-b"), 1, 0)
	w.c.RunFor(10 * time.Second)
	w.putKeys("d")
	w.LoseObjects(append(w.filesOf("sidecar"), w.filesOf("parquet")[0])...)
	w.expectTask(w.repairTable(), 1, 1) // no erased row was that late
	w.expectRows("0a 2c 3d")

	// The erased row makes up for the trimmed one in the count.
	w.Trim("t", 1)
	w.LoseObjects(w.filesOf("parquet")...)
	got := w.repairAllowingErased()
	w.expectTask(got, 3, 3)
	if !got.Inexact {
		t.Error("a loss looks like a full repair")
	}
	w.expectRows("1b 2c 3d")
	w.c.AwaitProblem(t, health.TableGap, "may be incomplete")
}

// stallRefill loses the oldest data file, whose records then lack a schema.
func (w fixture) stallRefill() {
	w.LoseObjects(slices.Min(w.filesOf("parquet")))
	w.SetConfigs("t", config.TableFormat+"=latest")
	w.expectTaskError(w.repairTable(), "has no schema")
}

func TestTableRefillTimesOut(t *testing.T) {
	w := newTable(t, 1)
	w.putKeys("a")
	w.putKeys("bc")
	withKey := w.filesOf("parquet")[0]
	w.stallRefill()
	w.expectTaskError(w.erase("key-b"), "stalled repair")
	w.expectRows("2c")
	w.c.RunFor(time.Hour)
	w.c.AwaitProblem(t, health.TableGap, "repair the table again")
	w.expectGaps(1, 0)
	w.Await("the sweep", func() bool { return !slices.Contains(w.files(), withKey) })
	w.expectTask(w.erase("key-b"), 0, 0)

	w.SetConfigs("t", config.TableFormat+"=auto")
	w.expectTask(w.repairAllowingErased(), 1, 1)
	w.expectRows("0a 2c")
	if p := w.table().Progress; p.Missed != 0 || p.Gap != "" {
		t.Errorf("%+v", p)
	}
}

func TestTableRefillCommitsCopiesTogether(t *testing.T) {
	w := newTable(t, 1)
	for _, letter := range "abc" {
		w.putKeys(string(letter))
	}
	w.Trim("t", 3)
	w.LoseObjects(w.filesOf("avro")...)
	version, failed := w.table().Version, w.c.Now+5*time.Second
	w.c.Objects.Before = func(_ *actortest.Node, _ string, op objectstore.Operation, key string) error {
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

func (w fixture) restartAtLevel6() {
	w.c.Nodes[0].Crash()
	w.Boot()
	w.AwaitWritable()
	w.command(message.CmdUpdateFeatures, must.JSON(message.UpdateFeatures{Features: []message.UpdateFeature{
		{Name: cluster.ChronikVersion, Level: int16(cluster.Level6), Type: 1}}}))
}

func TestTableRefillAcrossColumnUpgrade(t *testing.T) {
	var w fixture
	actortest.AtLevel(cluster.Level5, func() { w = newTable(t, 1) })
	value := actortest.Framed(w.registerField("t-value", `{"type":"long","connect.name":"io.debezium.time.Timestamp"}`), "\x02")
	w.rowOf(value)
	w.rowOf(value)
	w.restartAtLevel6()
	w.LoseObjects(append(w.filesOf("avro"), w.filesOf("parquet")[0])...)
	w.failWrites(".parquet")
	w.expectTaskError(w.repairTable(), "unavailable")
	w.SetConfigs("t", config.TableUpgrade+"=true")
	w.Await("the upgrade", func() bool { return w.table().Progress.Columns.Upgraded })
	w.c.Objects.Before = nil
	w.expectRows("0 1")
	for _, row := range w.rows() { // the first was copied, and the second decoded again
		if diverged := row.Leaves["kafka_diverged"]; len(diverged) > 0 && !diverged[0].IsNull() {
			t.Errorf("row %d outranks later rows from before the upgrade", row.Offset)
		}
		if fmt.Sprint(row.Leaves["a"]) != "[1]" || (fmt.Sprint(row.Leaves["a_2"]) == "[1000]") != (row.Offset == 1) {
			t.Errorf("%+v", row)
		}
	}
}

func TestTableRepairKeepsOldRowsThatNeverExpired(t *testing.T) {
	w := newTable(t, 1, config.TableRetention+"=40000")
	w.keepOldFiles()
	w.put(0, "a")
	w.c.RunFor(2 * time.Minute)
	w.putRecord(0, batch.Record{Value: []byte("b"), Timestamp: -1})
	w.expectRows("1b")
	w.SetConfigs("t", config.TableRetention+"=-1")
	w.putRecord(0, batch.Record{Value: []byte("c"), Timestamp: 1})
	w.expectRows("1b 2c")
	w.LoseObjects(w.filesOf("parquet")[0])
	w.expectTask(w.repairTable(), 1, 1)
	w.LoseObjects(w.filesOf("avro")...)
	w.expectTask(w.repairTable(), 2, 2)
	w.expectRows("1b 2c")
}

func TestTableRefillHoldsRetention(t *testing.T) {
	w := newRetainingCluster(t)
	w.createTable(1, 1)
	w.put(0, "a")
	w.expectRows("0a")
	w.LoseObjects(w.filesOf("parquet")...)
	w.failWrites(".parquet")
	w.expectTaskError(w.repairTable(), "unavailable")
	w.SetConfigs("t", "retention.bytes=0")
	w.c.RunFor(time.Minute)
	w.c.Objects.Before = nil
	w.expectRows("0a")
	w.Await("retention", func() bool { return w.logStart() == 1 })
}

func TestTableRepairSaysWhatIsGone(t *testing.T) {
	w := newTable(t, 3)
	w.putKeys("abc")
	w.putKeys("d")
	w.Trim("t", 1)
	actortest.FlipStoredBit(t, w.c.Objects.At(actortest.ObjectStoreURL), w.filesOf("parquet")[1], 40)
	w.expectTask(w.repairTable(), 3, 2)
	w.expectRows("1b 2c 3d")
	w.expectGaps(1, 0)
}

func TestTableRepairTakesNoOutageForALoss(t *testing.T) {
	w := newTable(t, 1)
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
	w.c.Objects.Before = nil
	w.expectTask(w.repairTable(), 0, 0)
	if w.table().Version != version {
		t.Fatal("an intact table was changed")
	}
}

// TestTableRefillOutlastsItsClient: until it ends, the files of the lost manifests are the only copy.
func TestTableRefillOutlastsItsClient(t *testing.T) {
	w := newTable(t, 1)
	w.putKeys("ab")
	w.Trim("t", 2)
	only := w.filesOf("parquet")[0]
	w.LoseObjects(w.filesOf("avro")...)
	w.c.Objects.Before = func(_ *actortest.Node, _ string, op objectstore.Operation, key string) error {
		if key == only && op != objectstore.OpDelete {
			return objectstore.ErrUnavailable
		}
		return nil
	}
	w.expectTaskError(w.repairTable(), "unavailable")
	w.ExpectCondition(health.TableStalled, true)
	w.put(0, "c")
	w.expectRows("2c")
	w.c.Objects.Before = nil
	w.RestartAll()
	w.expectRows("0a 1b 2c")
}

// TestTableRepairWithRepeatedOffsets: rows of a former topic neither hide the lost rows nor outrank them.
func TestTableRepairWithRepeatedOffsets(t *testing.T) {
	w := newTable(t, 1)
	w.putKeys("abc")
	w.repeatOffsets()
	w.putKeys("d")
	w.LoseObjects(w.filesOf("parquet")[0])
	w.expectTask(w.repairTable(), 1, 1)
	w.LoseObjects(w.filesOf("avro")...)
	w.expectTask(w.repairTable(), 4, 4)
	w.expectRows("0a 0d 1b 2c")
	for _, row := range w.rows() {
		if diverged := row.Leaves["kafka_diverged"][0].Int64(); (diverged > 0) != (string(row.Value) == "d") {
			t.Errorf("%s has kafka_diverged %d", row.Value, diverged)
		}
	}
}

func TestTableRepairNeedsTheColumns(t *testing.T) {
	w := newTable(t, 1)
	s, err := w.AskRegistry(w.c.Nodes[0], "POST", "/subjects/t-value/versions",
		`{"type":"record","name":"R","fields":[{"name":"n","type":"int"}]}`)
	if err != nil {
		t.Fatal(err)
	}
	w.put(0, string(actortest.Framed(s.ID, "\x02")))
	w.expectRows("0")
	w.LoseObjects(w.filesOf("metadata.json")...)
	putBack := w.LoseObjects(w.filesOf("avro")...)
	w.expectTaskError(w.repairTable(), "copy one back")
	putBack()
	w.expectTask(w.repairTable(), 0, 0)
	w.LoseObjects(w.filesOf("parquet")...)
	w.expectTask(w.repairTable(), 1, 1)
	if row := w.rows()[0]; row.Leaves["n"][0].Int32() != 1 {
		t.Errorf("%+v", row)
	}
}

func TestTableRepairWithRepeatedOffsetsAndTimes(t *testing.T) {
	w := newTable(t, 1)
	w.putRecord(0, batch.Record{Value: []byte("a"), Timestamp: kafka.Timestamp(actortest.Epoch.UnixMilli())})
	w.expectRows("0a")
	w.repeatOffsets()
	w.SetConfigs("t", config.TableEnable+"=true")
	w.putRecord(0, batch.Record{Value: []byte("b"), Timestamp: kafka.Timestamp(actortest.Epoch.UnixMilli())})
	w.expectRows("0a 0b")
	w.LoseObjects(w.filesOf("avro")...)
	w.expectTask(w.repairTable(), 2, 2)
	w.expectRows("0a 0b")
}

func TestTableRepairSkipsUncommittedRows(t *testing.T) {
	w := newTable(t, 1)
	w.putKeys("a")
	w.repeatOffsets()
	w.putKeys("ab")
	w.failWrites(".avro")
	w.put(0, "c")
	w.Await("an uncommitted file", func() bool { return len(w.filesOf("parquet")) > 2 })
	w.SetConfigs("t", config.TableEnable+"=false")
	w.c.RunFor(time.Second)
	w.keepOldFiles()
	w.expectTask(w.erase("key-a"), 2, 0) // commits that file's version without it
	w.LoseObjects(w.filesOf("avro")...)
	w.expectTask(w.repairTable(), 1, 1)
	w.SetConfigs("t", config.TableEnable+"=true")
	w.expectRows("1b 2c")
}

func TestTableRefillTimesOutAcrossRestarts(t *testing.T) {
	w := newTable(t, 1)
	w.putKeys("a")
	w.stallRefill()
	w.c.RunFor(45 * time.Minute)
	if w.table().Progress.Rewrites.Refill == nil {
		t.Fatal("the refill has ended early")
	}
	w.RestartAll()
	w.c.RunFor(15 * time.Minute)
	w.c.AwaitProblem(t, health.TableGap, "repair the table again")
}

// TestTableRefillAfterASecondLoss: a timeout would release the only copies of the rows, so doctor asks for a repair.
func TestTableRefillAfterASecondLoss(t *testing.T) {
	w := newTable(t, 1)
	w.putKeys("ab")
	w.expectTask(w.erase("key-b"), 1, 0)
	w.c.RunFor(10 * time.Second)
	w.stallRefill()
	w.LoseObjects(w.filesOf("sidecar")...)
	w.RestartAll()
	w.SetConfigs("t", config.TableFormat+"=auto")
	w.AwaitRemedy(health.TableStalled, remedy.RepairTable)
	w.expectTask(w.repairTable(), 1, 1)
	w.expectRows("0a")
}

func TestTableRefillKeepsTheOrderOfRows(t *testing.T) {
	w := newTable(t, 1)
	w.putKeys("ab")
	w.repeatOffsets()
	w.putKeys("b")
	w.LoseObjects(append(w.filesOf("avro"), w.filesOf("parquet")[0])...)
	w.expectTask(w.repairTable(), 3, 3)
	var got []string
	for _, row := range w.rows() {
		got = append(got, fmt.Sprint(row.Leaves["kafka_diverged"], row.Offset, string(row.Value)))
	}
	slices.Sort(got)
	if want := []string{"[0] 0a", "[0] 1b", "[2] 0b"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTableRepairOfAnUncommittedVersion(t *testing.T) {
	w := newTable(t, 1)
	w.putKeys("a")
	next := w.table().Dir() + strings.Replace(w.table().Metadata, fmt.Sprint(w.table().Version), fmt.Sprint(w.table().Version+1), 1)
	w.store(map[string][]byte{next: []byte("{")})
	w.put(0, "b")
	w.c.AwaitProblem(t, health.TableStalled, "incomplete")
	if got := fmt.Sprint(w.c.Nodes[0].Handle.Node.Health.Conditions.Of(health.TableStalled)); !strings.Contains(got, "move "+path.Base(next)) {
		t.Fatal(got)
	}
	w.LoseObjects(next)
	w.expectRows("0a 1b")
}

// TestTableRefillAmongErasedTimes: a new topic has records within the offsets and times of erased rows.
func TestTableRefillAmongErasedTimes(t *testing.T) {
	for _, erasure := range []string{"before the attach", "after the attach", "in a table from level 5"} {
		for _, lost := range []string{"parquet", "avro"} {
			t.Run(erasure+"/"+lost, func(t *testing.T) {
				level := cluster.MaxLevel
				if erasure == "in a table from level 5" {
					level = cluster.Level5
				}
				var w fixture
				actortest.AtLevel(level, func() { w = newTable(t, 1) })
				w.keepOldFiles()
				w.putAt(1, "a")
				w.putAt(9, "b")
				w.expectRows("0a 1b")
				w.restartAtLevel6()
				if erasure != "after the attach" {
					w.expectTask(w.eraseBefore(10), 2, 0)
				}
				w.repeatOffsets()
				w.Await("the rewind", func() bool { return w.table().Progress.Diverged > 0 })
				if erasure == "after the attach" {
					w.expectTask(w.eraseBefore(10), 2, 0)
				}
				w.putAt(5, "xyz")
				w.expectRows("0x 1y 2z")
				if lost == "avro" {
					w.Trim("t", 3) // the data files are the only copy
				}
				w.LoseObjects(w.filesOf(lost)...)
				w.expectTask(w.repairTable(), 3, 3)
				w.expectRows("0x 1y 2z")
			})
		}
	}
}

// TestTableRefillAmongOtherRows: the lost rows lie within the offsets and times of a former topic's file.
func TestTableRefillAmongOtherRows(t *testing.T) {
	for name, test := range map[string]struct {
		released bool // the table lacks kafka_diverged
		at       kafka.Timestamp
		lost     string
	}{
		"equal times":               {false, 1, "parquet"},
		"released table, data file": {true, 5, "parquet"},
		"released table, manifests": {true, 5, "avro"},
		"released table, same time": {true, 1, "avro"},
	} {
		t.Run(name, func(t *testing.T) {
			level := cluster.MaxLevel
			if test.released {
				level = cluster.Level5
			}
			var w fixture
			actortest.AtLevel(level, func() { w = newTable(t, 1) })
			putFile := func(first, second kafka.Timestamp, letters string) {
				w.SetConfigs("t", config.TableEnable+"=false")
				w.putAt(first, letters[:1])
				w.putAt(second, letters[1:])
				w.SetConfigs("t", config.TableEnable+"=true")
			}
			putFile(1, 9, "ab")
			w.expectRows("0a 1b")
			w.restartAtLevel6()
			w.repeatOffsets()
			putFile(test.at, 10, "xy")
			w.expectRows("0a 0x 1b 1y")
			lost := w.filesOf(test.lost)
			if test.lost == "parquet" {
				lost = lost[:1]
			}
			w.LoseObjects(lost...)
			if got := w.repairTable(); got.Error != "" || got.Rows == 0 || got.Refilled != got.Rows {
				t.Fatalf("%+v", got)
			}
			w.expectRows("0a 0x 1b 1y")
		})
	}
}
