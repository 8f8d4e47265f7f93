//go:build e2e

package simtest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/objectstore"
	"chronik/protocol/config"
	"chronik/protocol/must"
)

func TestTableStartedAfterThePoint(t *testing.T) {
	w := startCluster(t, oneNode)
	w.createTopic(nil)
	w.TakePoint()
	w.SetConfigs("t", config.TableEnable+"=true", config.TableInterval+"=500")
	w.put("a")
	w.expectRows(byOffset{0: {"a"}})
	next := w.successor(oneNode)
	next.Boot()
	next.acceptLaterRows(w.table().Root())

	w.deleteTopic()
	w.RestoreTopic("t", "t", time.Time{})
	w.put("b")
	w.expectRows(byOffset{0: {"a", "b"}})
}

// TestKeptTableOutlivesOldConfigs: neither a look at the records nor the point's retention takes the table's rows.
func TestKeptTableOutlivesOldConfigs(t *testing.T) {
	w := newTableWithHistory(t, cluster.MaxLevel)
	w.SetConfigs("t", config.TableRetention+"=30000")
	w.TakePoint()
	w.SetConfigs("t", config.TableRetention+"=-1")
	w.deleteTopic()
	task := w.RunBackupTask(message.BackupRequest{Op: message.BackupRestoreTopic, Topic: "t", As: "peek",
		Configs: map[string]string{config.TableEnable: "false"}})
	if task.Error != "" || !w.Newest().Stranded(w.table()) {
		t.Fatalf("%+v; %+v", task, w.table())
	}
	w.RestoreTopic("t", "t", time.Time{})
	w.c.RunFor(time.Minute)
	w.expectRows(byOffset{0: {"a"}, 1: {"b"}})
}

// TestTableDroppedAfterAnOldPoint: the point has not kept its files, so the restored topic starts a new one.
func TestTableDroppedAfterAnOldPoint(t *testing.T) {
	w := newTableWithHistory(t, cluster.Level5)
	w.TakePoint()
	w.deleteTopic()
	w.drop()
	w.Await("the drop", func() bool { return len(w.Newest().Tables) == 0 })
	w.RestartAll()
	w.c.RunFor(5 * time.Second)
	w.command(message.CmdUpdateFeatures, must.JSON(message.UpdateFeatures{Features: []message.UpdateFeature{
		{Name: cluster.ChronikVersion, Level: int16(cluster.Level6), Type: 1}}}))
	w.Await("the upgrade", func() bool { return w.Newest().AtLeast(cluster.Level6) })
	w.RestoreTopic("t", "t", time.Time{})
	w.expectRows(byOffset{1: {"b"}})
}

func TestRestoredTableReportsUndoneErasure(t *testing.T) {
	w := newTable(t, oneNode)
	w.putKeys("ab")
	w.expectRows(byOffset{0: {"a"}, 1: {"b"}})
	w.TakePoint()
	w.erase("key-b")
	next := w.successor(oneNode)
	next.Boot()
	next.awaitProblem(health.TableGap, "erase them again")
}

// TestElectionsAfterThePoint: the table was behind at the point, and gets each record once.
func TestElectionsAfterThePoint(t *testing.T) {
	for _, electedBefore := range []bool{false, true} {
		t.Run(fmt.Sprint(electedBefore), func(t *testing.T) {
			w := newTableWithHistory(t, cluster.MaxLevel)
			w.failTables(objectstore.ErrUnavailable, objectstore.OpPut)
			if electedBefore {
				w.RestartAll()
			}
			w.put("c")
			w.TakePoint()
			if electedBefore {
				w.RestartAll()
			}
			w.put("d")
			w.RestartAll()
			w.put("e")
			w.healStore()
			w.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"c"}, 3: {"d"}, 4: {"e"}})
			next := w.successor(oneNode)
			next.Boot()
			next.put("x")
			next.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"c"}, 3: {"d", "x"}, 4: {"e"}})
			next.expectGaps(gaps{diverged: 2})
			w.deleteTopic()
			w.RestoreTopic("t", "t", time.Time{})
			w.put("x")
			w.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"c"}, 3: {"d", "x"}, 4: {"e"}})
		})
	}
}

func TestCopiedTableOutlivesItsRetention(t *testing.T) {
	for retention, lifted := range map[string]string{"30000": "30000", "86400000": ""} {
		w := newTableWithHistory(t, cluster.MaxLevel)
		w.SetConfigs("t", config.TableRetention+"="+retention)
		w.TakePoint()
		w.c.RunFor(time.Minute)
		task := w.RunBackupTask(message.BackupRequest{Op: message.BackupRestoreTopic, Topic: "t", As: "restored"})
		if task.Error != "" || task.Lifted[config.TableRetention] != lifted {
			t.Fatalf("%+v", task)
		}
		w.c.RunFor(20 * time.Second)
		w.expectRows(byOffset{0: {"a"}, 1: {"b"}})
	}
}

// TestRestoreGoesOnWithoutATable: an old point keeps no files, and a cluster at level 5 copies none.
func TestRestoreGoesOnWithoutATable(t *testing.T) {
	for _, why := range []string{"level 5", "dropped", "dropped twice"} {
		t.Run(why, func(t *testing.T) {
			w, level := newTableWithHistory(t, cluster.Level5), cluster.Level5
			if why == "dropped twice" {
				w.drop()
				w.expectRows(byOffset{1: {"b"}})
			}
			w.SetConfigs("t", config.TableEnable+"=false")
			w.TakePoint()
			if why != "level 5" {
				level = cluster.Level6
				w.drop()
				w.awaitDeletion(w.files()...)
			}
			actortest.AtLevel(level, func() {
				next := w.successor(oneNode)
				next.Boot()
				next.awaitProblem(health.TableGap, "not restored")
				next.acceptLaterRows(w.table().Root())
				next.TakePoint()
				next.SetConfigs("t", config.TableEnable+"=true")
				next.expectRows(byOffset{1: {"b"}})
				next.expectReported(health.TableGap)
			})
		})
	}
}

// TestRestoreContinuesARefill: the rows are only in files that no version names.
func TestRestoreContinuesARefill(t *testing.T) {
	w := newTableWithHistory(t, cluster.MaxLevel)
	w.LoseObjects(w.filesOf("avro")...)
	w.failWrites(".parquet")
	w.repairTable()
	if task := w.RunBackupTask(message.BackupRequest{Op: message.BackupCreate}); !strings.Contains(task.Error, "its repair") {
		t.Errorf("the point is not partial: %+v", task)
	}
	w.c.Nodes[0].Crash()
	w.healStore()
	next := w.successor(oneNode)
	next.c.Nodes[0].Settings.RestorePartial = true
	next.Boot()
	next.expectRows(byOffset{0: {"a"}, 1: {"b"}})
}

// TestRollbackAfterALevel5Point: the old table has another record at the point's last offset.
func TestRollbackAfterALevel5Point(t *testing.T) {
	w := newTableWithHistory(t, cluster.Level5)
	w.Trim("t", 2)
	w.failTables(objectstore.ErrUnavailable, objectstore.OpPut)
	w.c.RunFor(time.Second)
	var back fixture
	actortest.AtLevel(cluster.Level5, func() {
		back = w.clone()
		w.RestartAll()
		w.put("c")
		w.TakePoint()
		w.c.Nodes[0].Crash()
		w.healStore()
		back.c.Nodes[0].Skew = w.c.Now
		back.Boot()
		back.put("x", "y")
		back.AlterFence(message.FenceTakeOver)
		back.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"x"}, 3: {"y"}})
	})
	next := back.successor(oneNode)
	next.Boot()
	next.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"c", "x"}, 3: {"y"}})
}
