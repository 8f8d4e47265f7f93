//go:build e2e

package simtest

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest"
	"chronik/actors/actortest/suite"
	"chronik/actors/cluster"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/actors/objectstore"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
)

// TestTableSecondRefillPassIsBounded: a released table of several windows loses its manifests, and one row for good.
func TestTableSecondRefillPassIsBounded(t *testing.T) {
	suite.Require(t, suite.Integration)
	const files, perFile = 6, 1 << 14
	for name, test := range map[string]struct {
		timeout  bool
		twin     bool // only the last window finds a row
		maxReads int
	}{
		"in time":                  {twin: true, maxReads: 300},
		"timeout":                  {timeout: true, maxReads: 100},
		"timeout, unchecked files": {timeout: true, twin: true, maxReads: 150},
	} {
		t.Run(name, func(t *testing.T) {
			w := newTableAtLevel(t, cluster.Level5)
			putFiles := func(value string, shift kafka.Timestamp) {
				for i := range files / 2 {
					records, rows := make([]batch.Record, perFile), w.table().Rows
					for j := range records {
						records[j] = batch.Record{Offset: kafka.Offset(j), Value: []byte(value), Timestamp: shift + kafka.Timestamp(i*perFile+j)}
					}
					w.putBatch(0, records)
					w.Await("the rows", func() bool { return w.table().Rows == rows+perFile })
				}
			}
			putFiles("a", 1)
			w.putAt(1, "b")
			w.Await("the row", func() bool { return w.table().Rows%perFile == 1 })
			w.putKeys("c")
			gone := w.filesOf("parquet") // all but the last are merged
			w.restartAtLevel6()
			w.repeatOffsets()
			putFiles("x", 1e6)
			if test.twin {
				w.putAt(1, "y")
				w.Await("the row", func() bool { return w.table().Rows%perFile == 3 })
			}
			w.c.RunFor(time.Minute) // for the merge
			rows := w.table().Rows
			w.LoseObjects(append(w.filesOf("avro"), gone...)...)

			reads, down := 0, test.timeout
			w.c.Objects.Before = func(_ *actortest.Node, _ string, op objectstore.Operation, key string) error {
				if op == objectstore.OpGet && strings.HasSuffix(key, ".parquet") && w.table().Progress.Rewrites.Refilled > 0 {
					if down {
						return objectstore.ErrUnavailable
					}
					reads++
				}
				return nil
			}
			w.repairTable() // the refill outlasts the command
			if down {
				w.c.RunFor(time.Hour)
				down = false
				w.c.RunFor(2 * time.Minute)
			}
			if reads > test.maxReads {
				t.Errorf("%d reads of data files", reads)
			}
			if got := w.table(); got.Progress.Rewrites.Refill != nil || got.Rows != rows-1 {
				t.Fatalf("%d of %d rows: %+v", got.Rows, rows, got.Progress.Rewrites)
			}
		})
	}
}

// stallRefill loses the oldest data file, whose records then lack a schema.
func (w fixture) stallRefill() {
	w.LoseObjects(slices.Min(w.filesOf("parquet")))
	w.SetConfigs("t", config.TableFormat+"=latest")
	w.expectTaskError(w.repairTable(), "has no schema")
}

func TestTableRefillTimesOut(t *testing.T) {
	suite.Require(t, suite.Integration)
	w := newTable(t, oneNode)
	w.putKeys("a")
	w.putKeys("bc")
	withKey := w.filesOf("parquet")[0]
	w.stallRefill()
	w.expectTaskError(w.erase("key-b"), "stalled repair")
	w.expectRows(byOffset{2: {"c"}})
	w.c.RunFor(time.Hour)
	w.awaitProblem(health.TableGap, "repair the table again")
	w.expectGaps(gaps{missed: 1})
	w.Await("the sweep", func() bool { return !slices.Contains(w.files(), withKey) })
	w.expectTask(w.erase("key-b"), taskResult{rows: 0})

	w.SetConfigs("t", config.TableFormat+"=auto")
	w.expectTask(w.repairAllowingErased(), taskResult{rows: 1, refilled: 1})
	w.expectRows(byOffset{0: {"a"}, 2: {"c"}})
	if p := w.table().Progress; p.Missed != 0 || p.Gap != "" {
		t.Errorf("%+v", p)
	}
}

func TestTableRefillCommitsCopiesTogether(t *testing.T) {
	w := newTable(t, oneNode)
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
	w.expectTask(w.repairTable(), taskResult{rows: 3, refilled: 3})
	w.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"c"}})
	if commits := w.table().Version - version; commits != 3 {
		t.Errorf("%d commits, expected one each for the loss, the copies and the end", commits)
	}
}

func TestTableRefillAcrossColumnUpgrade(t *testing.T) {
	w := newTableAtLevel(t, cluster.Level5)
	value := actortest.Framed(w.registerField("t-value", `{"type":"long","connect.name":"io.debezium.time.Timestamp"}`), "\x02")
	w.rowOf(value)
	w.rowOf(value)
	w.restartAtLevel6()
	w.LoseObjects(append(w.filesOf("avro"), w.filesOf("parquet")[0])...)
	w.failWrites(".parquet")
	w.expectTaskError(w.repairTable(), "unavailable")
	w.SetConfigs("t", config.TableUpgrade+"=true")
	w.Await("the upgrade", func() bool { return w.table().Progress.Columns.Upgraded })
	w.healStore()
	w.expectRows(byOffset{0: {noRawValue}, 1: {noRawValue}})
	for _, row := range w.rows() { // the first was copied, and the second decoded again
		if diverged := row.Leaves["kafka_diverged"]; len(diverged) > 0 && !diverged[0].IsNull() {
			t.Errorf("row %d outranks later rows from before the upgrade", row.Offset)
		}
		if fmt.Sprint(row.Leaves["a"]) != "[1]" || (fmt.Sprint(row.Leaves["a_2"]) == "[1000]") != (row.Offset == 1) {
			t.Errorf("%+v", row)
		}
	}
}

func TestTableRefillHoldsRetention(t *testing.T) {
	w := newRetainingCluster(t)
	w.createTable(layout{partitions: 1, replicas: 1})
	w.put("a")
	w.expectRows(byOffset{0: {"a"}})
	w.LoseObjects(w.filesOf("parquet")...)
	w.failWrites(".parquet")
	w.expectTaskError(w.repairTable(), "unavailable")
	w.SetConfigs("t", "retention.bytes=0")
	w.c.RunFor(time.Minute)
	w.healStore()
	w.expectRows(byOffset{0: {"a"}})
	w.Await("retention", func() bool { return w.logStart() == 1 })
}

// TestTableRefillOutlastsItsClient: until it ends, the files of the lost manifests are the only copy.
func TestTableRefillOutlastsItsClient(t *testing.T) {
	w := newTable(t, oneNode)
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
	w.expectReported(health.TableStalled)
	w.put("c")
	w.expectRows(byOffset{2: {"c"}})
	w.healStore()
	w.RestartAll()
	w.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"c"}})
}

func TestTableRefillTimesOutAcrossRestarts(t *testing.T) {
	suite.Require(t, suite.Integration)
	w := newTable(t, oneNode)
	w.putKeys("a")
	w.stallRefill()
	w.c.RunFor(45 * time.Minute)
	if w.table().Progress.Rewrites.Refill == nil {
		t.Fatal("the refill has ended early")
	}
	w.RestartAll()
	w.c.RunFor(15 * time.Minute)
	w.awaitProblem(health.TableGap, "repair the table again")
}

// TestTableRefillAfterASecondLoss: a timeout would release the only copies of the rows, so doctor asks for a repair.
func TestTableRefillAfterASecondLoss(t *testing.T) {
	w := newTable(t, oneNode)
	w.putKeys("ab")
	w.expectTask(w.erase("key-b"), taskResult{rows: 1})
	w.c.RunFor(10 * time.Second)
	w.stallRefill()
	w.LoseObjects(w.filesOf("sidecar")...)
	w.RestartAll()
	w.SetConfigs("t", config.TableFormat+"=auto")
	w.AwaitRemedy(health.TableStalled, remedy.RepairTable)
	w.expectTask(w.repairTable(), taskResult{rows: 1, refilled: 1})
	w.expectRows(byOffset{0: {"a"}})
}

func TestTableRefillKeepsTheOrderOfRows(t *testing.T) {
	w := newTable(t, oneNode)
	w.putKeys("ab")
	w.repeatOffsets()
	w.putKeys("b")
	w.LoseObjects(append(w.filesOf("avro"), w.filesOf("parquet")[0])...)
	w.expectTask(w.repairTable(), taskResult{rows: 3, refilled: 3})
	var got []string
	for _, row := range w.rows() {
		got = append(got, fmt.Sprintf("diverged=%v offset=%d value=%s", row.Leaves["kafka_diverged"], row.Offset, row.Value))
	}
	slices.Sort(got)
	want := []string{"diverged=[0] offset=0 value=a", "diverged=[0] offset=1 value=b", "diverged=[2] offset=0 value=b"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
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
				w := newTableAtLevel(t, level)
				w.keepOldFiles()
				w.putAt(1, "a")
				w.putAt(9, "b")
				w.expectRows(byOffset{0: {"a"}, 1: {"b"}})
				w.restartAtLevel6()
				if erasure != "after the attach" {
					w.expectTask(w.eraseBefore(10), taskResult{rows: 2})
				}
				w.repeatOffsets()
				w.Await("the rewind", func() bool { return w.table().Progress.Diverged > 0 })
				if erasure == "after the attach" {
					w.expectTask(w.eraseBefore(10), taskResult{rows: 2})
				}
				w.putAt(5, "xyz")
				w.expectRows(byOffset{0: {"x"}, 1: {"y"}, 2: {"z"}})
				if lost == "avro" {
					w.Trim("t", 3) // the data files are the only copy
				}
				w.LoseObjects(w.filesOf(lost)...)
				w.expectTask(w.repairTable(), taskResult{rows: 3, refilled: 3})
				w.expectRows(byOffset{0: {"x"}, 1: {"y"}, 2: {"z"}})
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
		"equal times":               {at: 1, lost: "parquet"},
		"released table, data file": {released: true, at: 5, lost: "parquet"},
		"released table, manifests": {released: true, at: 5, lost: "avro"},
		"released table, same time": {released: true, at: 1, lost: "avro"},
	} {
		t.Run(name, func(t *testing.T) {
			level := cluster.MaxLevel
			if test.released {
				level = cluster.Level5
			}
			w := newTableAtLevel(t, level)
			putFile := func(first, second kafka.Timestamp, letters string) {
				w.SetConfigs("t", config.TableEnable+"=false")
				w.putAt(first, letters[:1])
				w.putAt(second, letters[1:])
				w.SetConfigs("t", config.TableEnable+"=true")
			}
			putFile(1, 9, "ab")
			w.expectRows(byOffset{0: {"a"}, 1: {"b"}})
			w.restartAtLevel6()
			w.repeatOffsets()
			putFile(test.at, 10, "xy")
			w.expectRows(byOffset{0: {"a", "x"}, 1: {"b", "y"}})
			lost := w.filesOf(test.lost)
			if test.lost == "parquet" {
				lost = lost[:1]
			}
			w.LoseObjects(lost...)
			if got := w.repairTable(); got.Error != "" || got.Rows == 0 || got.Refilled != got.Rows {
				t.Fatalf("%+v", got)
			}
			w.expectRows(byOffset{0: {"a", "x"}, 1: {"b", "y"}})
		})
	}
}

// TestTableRefillFromRestoredTopic: the restored records do not pass for the lost rows of the topic in between.
func TestTableRefillFromRestoredTopic(t *testing.T) {
	for _, earlierGap := range []bool{false, true} {
		w := newTable(t, oneNode)
		w.putAt(5, "a")
		w.expectRows(byOffset{0: {"a"}})
		w.TakePoint()
		w.repeatOffsets()
		if earlierGap {
			w.LoseObjects(w.filesOf("parquet")...)
			w.expectTask(w.repairTable(), taskResult{rows: 1, refilled: 0})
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
		w.expectRows(byOffset{0: {"a"}})
	}
}
