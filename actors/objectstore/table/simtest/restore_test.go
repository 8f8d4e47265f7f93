//go:build e2e

package simtest

import (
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
	"chronik/protocol/config"
	"chronik/protocol/iceberg"
)

func (w fixture) problems(point string) (objects []string) {
	task := w.RunBackupTask(message.BackupRequest{Op: message.BackupVerify, Point: point})
	if task.Error != "" {
		w.t.Fatal(task.Error)
	}
	for _, p := range task.Report.Problems {
		objects = append(objects, p.Table+" "+p.Object)
	}
	return objects
}

func (w fixture) expectRestoring() {
	w.t.Helper()
	w.awaitProblem(health.RestoreNeedsSource, "the table of t")
	w.c.RunFor(5 * time.Second)
	list, err := actortest.AwaitCall(w.client, admincall.ListTables, admincall.ListTablesRequest{})
	if err != nil || list.Tables[0].Table.State != admincall.TableRestoring || w.table().Version != 0 {
		w.t.Fatalf("%+v, %v", list, err)
	}
}

// TestTableAfterRestore: the table comes along, with the rows that it got after the point.
func TestTableAfterRestore(t *testing.T) {
	for _, level := range []cluster.FeatureLevel{cluster.Level5, cluster.Level6} {
		for _, byHand := range []string{"nothing", ".avro", ""} {
			t.Run(fmt.Sprint(level, byHand), func(t *testing.T) {
				w := newTableWithHistory(t, level)
				if m := w.TakePoint(); (m.Tables == 1) != (level == cluster.Level6) {
					t.Fatalf("the point has %d tables", m.Tables)
				}
				w.put("c")
				w.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"c"}})
				unfinished := w.table().Dir() + iceberg.DataFileName(w.table().Version+1, w.c.Rand)
				w.store(map[string][]byte{unfinished: []byte(w.prefix() + "/")})
				next := w.successor(oneNode)
				next.store(w.contents(byHand))
				next.Boot()
				next.put("x", "y")
				next.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"c", "x"}, 3: {"y"}})
				next.expectGaps(gaps{diverged: 1})
				next.awaitResolved(health.RestoreNeedsSource)
				next.Await("the end of all references to the source", func() bool {
					return !strings.Contains(fmt.Sprintf("%s", next.contents("")), w.prefix()+"/")
				})
			})
		}
	}
}

// TestRestoredTableGetsSkippedRecords: the old table has passed over a record that the point has.
func TestRestoredTableGetsSkippedRecords(t *testing.T) {
	w := newTableWithHistory(t, cluster.MaxLevel)
	w.failTables(objectstore.ErrUnavailable, objectstore.OpPut)
	w.put("c")
	w.TakePoint()
	w.Trim("t", 3)
	w.c.RunFor(time.Second)
	w.healStore()
	w.put("d")
	w.expectRows(byOffset{0: {"a"}, 1: {"b"}, 3: {"d"}})
	next := w.successor(oneNode)
	next.Boot()
	next.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"c"}, 3: {"d"}})
	w.deleteTopic()
	w.RestoreTopic("t", "t", time.Time{})
	w.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"c"}, 3: {"d"}})
}

// TestTableCopiedByHandAtLevel5: such a cluster copies nothing itself. It neither adopts nor overwrites half a copy.
func TestTableCopiedByHandAtLevel5(t *testing.T) {
	w := newTableWithHistory(t, cluster.Level5)
	w.TakePoint()
	actortest.AtLevel(cluster.Level5, func() {
		next := w.successor(oneNode)
		next.store(w.contents(".avro"))
		next.Boot()
		next.put("x")
		next.awaitProblem(health.TableStalled, "has no metadata file")
		next.store(w.contents(".json"))
		next.awaitProblem(health.TableStalled, "is missing")
		next.store(w.contents(".parquet"))
		next.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"x"}})
	})
}

// TestRestoredTableRemembersErasures: a repair after the restore does not bring an erased row back.
func TestRestoredTableRemembersErasures(t *testing.T) {
	w := newTable(t, oneNode)
	w.putKeys("abc")
	w.erase("key-b")
	w.TakePoint()
	next := w.successor(oneNode)
	next.Boot()
	next.expectRows(byOffset{0: {"a"}, 2: {"c"}})
	for _, key := range next.filesWith(".parquet") {
		next.store(map[string][]byte{key: nil})
	}
	next.followRepairAdvice()
	next.expectRows(byOffset{0: {"a"}, 2: {"c"}})
}

// TestIdleTablesAfterRestore: a frozen table, and that of a deleted topic, come back.
func TestIdleTablesAfterRestore(t *testing.T) {
	for _, deleted := range []bool{false, true} {
		w := newTableWithHistory(t, cluster.MaxLevel)
		w.SetConfigs("t", config.TableEnable+"=false")
		if deleted {
			w.deleteTopic()
		}
		w.TakePoint()
		next := w.successor(threeNodes)
		next.Boot()
		next.expectRows(byOffset{0: {"a"}, 1: {"b"}})
	}
}

// TestPointKeepsTable: a restore undoes a drop or a retention, and says where the later rows are.
func TestPointKeepsTable(t *testing.T) {
	for _, dropped := range []bool{false, true} {
		w := newTableWithHistory(t, cluster.MaxLevel)
		point, pinned := w.TakePoint().ID, w.filesWith(".parquet")
		if dropped {
			w.drop()
		} else {
			w.SetConfigs("t", config.TableRetention+"=1000")
			w.Await("retention", func() bool { return w.table().Rows == 0 })
			w.SetConfigs("t", config.TableRetention+"=-1")
		}
		w.put("c")
		w.c.RunFor(20 * time.Second)
		if problems := w.problems(point); len(problems) > 0 {
			t.Fatal(problems)
		}
		next := w.successor(oneNode)
		next.Boot()
		next.expectRows(byOffset{0: {"a"}, 1: {"b"}})
		next.acceptLaterRows(w.table().Metadata)

		w.RunBackupTask(message.BackupRequest{Op: message.BackupDelete, Point: point})
		w.Await("the sweep", func() bool { return !slices.Contains(w.files(), pinned[0]) && !w.table().Dropping })
	}
}

// TestTableWithLostMetadataIsRestored: the data files are intact, so no row may be lost.
func TestTableWithLostMetadataIsRestored(t *testing.T) {
	for _, c := range []struct {
		level  cluster.FeatureLevel
		suffix string
	}{{cluster.Level6, ".json"}, {cluster.Level6, ".avro"}, {cluster.Level5, ".avro"}} {
		w := newTableWithHistory(t, c.level)
		w.TakePoint()
		w.LoseObjects(w.filesWith(c.suffix)...)
		next := w.successor(oneNode)
		next.c.Nodes[0].Settings.RestorePartial = true
		next.Boot()
		next.followRepairAdvice()
		next.put("x")
		next.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"x"}})
	}
}

func TestPointVerifiesTable(t *testing.T) {
	w := newTableWithHistory(t, cluster.MaxLevel)
	point, intact := w.TakePoint().ID, w.contents("")
	for _, key := range []string{w.filesWith(".parquet")[0], w.table().Dir() + w.table().Metadata} {
		actortest.FlipStoredBit(t, w.bucket(), key, 20)
		corrupt := w.problems(point)
		w.LoseObjects(key)
		if want := []string{"t " + key}; !slices.Equal(corrupt, want) || !slices.Equal(w.problems(point), want) {
			t.Errorf("%s: %q, and then %q", key, corrupt, w.problems(point))
		}
		if task := w.RunBackupTask(message.BackupRequest{Op: message.BackupCreate}); !strings.Contains(task.Error, "rows of the table of t") {
			t.Errorf("a point without %s: %+v", key, task)
		}
		w.store(intact)
	}
}

// TestTableWaitsForItsSource follows each advice for a source that is lost.
func TestTableWaitsForItsSource(t *testing.T) {
	for _, level := range []cluster.FeatureLevel{cluster.Level5, cluster.Level6} {
		for _, way := range []string{"put back", "copy", "drop"} {
			t.Run(fmt.Sprint(level, way), func(t *testing.T) {
				w := newTableWithHistory(t, level)
				w.TakePoint()
				metadata, all := w.contents(".json"), w.contents("")
				putBack := w.LoseObjects(w.files()...)
				next, want := w.successor(oneNode), byOffset{0: {"a"}, 1: {"b"}, 2: {"x"}}
				next.store(metadata)
				next.Boot()
				next.put("x")
				next.expectRestoring()
				next.AwaitRemedy(health.TableStalled, remedy.DropTable)
				switch way {
				case "put back":
					putBack()
				case "copy":
					next.store(all)
				default:
					next.drop()
					want = byOffset{1: {"b"}, 2: {"x"}}
				}
				next.expectRows(want)
				next.expectNotReported(health.TableStalled)
				next.expectNotReported(health.RestoreNeedsSource)
			})
		}
	}
}

func TestLostTableFileNeedsPartialRestore(t *testing.T) {
	for _, corrupt := range []bool{false, true} {
		w := newTableWithHistory(t, cluster.MaxLevel)
		w.TakePoint()
		key := w.filesWith(".parquet")[1]
		if corrupt {
			actortest.FlipStoredBit(t, w.bucket(), key, 20)
		} else {
			w.LoseObjects(key)
		}
		next := w.successor(oneNode)
		next.Boot()
		next.awaitProblem(health.TableStalled, path.Base(key))
		task := next.erase("k")
		if !strings.Contains(task.Error, "being restored") {
			t.Fatalf("an erasure during the copy: %+v", task)
		}
		next.c.Nodes[0].Settings.RestorePartial = true
		next.RestartAll()
		next.followRepairAdvice()
		next.expectRows(byOffset{0: {"a"}, 1: {"b"}})
	}
}

// TestTableWithLostFileAdoptsItsSuccessor: the coordinator dies between a metadata file and its command.
func TestTableWithLostFileAdoptsItsSuccessor(t *testing.T) {
	w := newTableWithHistory(t, cluster.MaxLevel)
	w.c.RunFor(5 * time.Second)
	w.LoseObjects(w.filesWith(".parquet")[1])
	opened, err := iceberg.Open(writableFiles{actortest.TableFiles{Store: w.bucket(), Dir: w.table().Dir()}}, w.table().Metadata)
	if err == nil {
		_, err = opened.Commit(iceberg.Change{Now: actortest.Epoch, Rand: w.c.Rand})
	}
	if err != nil {
		t.Fatal(err)
	}
	w.RestartAll()
	w.followRepairAdvice()
	w.expectRows(byOffset{0: {"a"}, 1: {"b"}})
}

// TestPointDuringTableCopy: such a point is restored from the first prefix, or from the finished copy.
func TestPointDuringTableCopy(t *testing.T) {
	for _, finished := range []bool{false, true} {
		w := newTableWithHistory(t, cluster.MaxLevel)
		w.TakePoint()
		second := w.successor(oneNode)
		w.failTables(objectstore.ErrUnavailable, objectstore.OpPut)
		second.Boot()
		second.put("x")
		second.expectRestoring()
		point := second.TakePoint().ID
		if finished {
			w.healStore()
			second.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"x"}})
			w.LoseObjects(w.files()...)
		}
		if problems := second.problems(point); len(problems) > 0 {
			t.Fatal(problems)
		}
		w.healStore()
		third := second.successor(oneNode)
		third.Boot()
		third.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"x"}})
	}
}

func TestRestoredTopicHasItsTable(t *testing.T) {
	for original, want := range map[string]byOffset{
		"in use":  {0: {"a"}, 1: {"b"}},
		"deleted": {0: {"a"}, 1: {"b"}, 2: {"c"}},
		"dropped": {0: {"a"}, 1: {"b"}},
	} {
		t.Run(original, func(t *testing.T) {
			w := newTableWithHistory(t, cluster.MaxLevel)
			point, dir := w.TakePoint().ID, w.table().Dir()
			w.put("c")
			w.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"c"}})
			if original != "in use" {
				w.deleteTopic()
			}
			if original == "dropped" {
				w.drop()
			}
			w.failTables(objectstore.ErrUnavailable, objectstore.OpPut)
			w.RestoreTopic("t", "restored", time.Time{}) // its table sorts first
			w.c.RunFor(10 * time.Second)
			deletion := w.RunBackupTask(message.BackupRequest{Op: message.BackupDelete, Point: point})
			if kept := original == "deleted"; (w.table().Dir() == dir) != kept || (deletion.Error == "") != kept {
				t.Fatalf("%+v; deleting its point: %q", w.table(), deletion.Error)
			}
			w.healStore()
			w.expectRows(want)
			w.Send("restored", actortest.Epoch)
			w.Await("the new row", func() bool { return len(w.rows()) == len(want.list())+1 })
		})
	}
}
