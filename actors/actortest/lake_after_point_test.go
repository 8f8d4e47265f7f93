package actortest

import (
	"testing"
	"time"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/protocol/config"
	"chronik/protocol/must"
)

// acceptLaterRows follows the advice for rows that were left in the old prefix.
func (w lakeScene) acceptLaterRows(where string) {
	w.t.Helper()
	w.c.awaitProblem(w.t, health.RestoreNeedsSource, where)
	w.awaitIndependence()
	w.restartAll()
	w.c.awaitProblem(w.t, health.RestoreNeedsSource, where)
	w.c.Nodes[0].Settings.RestoreFrom = ""
	w.restartAll()
	w.c.RunFor(5 * time.Second)
	w.expectCondition(health.RestoreNeedsSource, false)
}

func TestTableStartedAfterThePoint(t *testing.T) {
	w, created := lakeScene{newTieredCluster(t, 1)}, false
	w.client.CreateTopicWith("t", 1, 1, nil, func() { created = true })
	w.await("the topic", func() bool { return created })
	w.takePoint()
	w.setConfigs("t", config.TableEnable+"=true", config.TableInterval+"=500")
	w.put(0, "a")
	w.expectRows("0a")
	next := w.successor(1)
	next.boot()
	next.acceptLaterRows(w.table().Root())

	w.deleteTopic()
	w.restoreTopic("t", "t", time.Time{})
	w.put(0, "b")
	w.expectRows("0a 0b")
}

// TestKeptTableOutlivesOldConfigs: neither a look at the records nor the point's retention takes the table's rows.
func TestKeptTableOutlivesOldConfigs(t *testing.T) {
	w := newTableWithHistory(t, cluster.MaxLevel)
	w.setConfigs("t", config.TableRetention+"=30000")
	w.takePoint()
	w.setConfigs("t", config.TableRetention+"=-1")
	w.deleteTopic()
	task := w.runBackupTask(message.BackupRequest{Op: message.BackupRestoreTopic, Topic: "t", As: "peek",
		Configs: map[string]string{config.TableEnable: "false"}})
	if task.Error != "" || !w.newest().Stranded(w.table()) {
		t.Fatalf("%+v; %+v", task, w.table())
	}
	w.restoreTopic("t", "t", time.Time{})
	w.c.RunFor(time.Minute)
	w.expectRows("0a 1b")
}

// TestTableDroppedAfterAnOldPoint: the point has not kept its files, so the restored topic starts a new one.
func TestTableDroppedAfterAnOldPoint(t *testing.T) {
	w := newTableWithHistory(t, cluster.Level5)
	w.takePoint()
	w.deleteTopic()
	w.drop()
	w.await("the drop", func() bool { return len(w.newest().Tables) == 0 })
	w.restartAll()
	w.c.RunFor(5 * time.Second)
	w.command(message.CmdUpdateFeatures, must.JSON(message.UpdateFeatures{Features: []message.UpdateFeature{
		{Name: cluster.ChronikVersion, Level: int16(cluster.Level6), Type: 1}}}))
	w.await("the upgrade", func() bool { return w.newest().AtLeast(cluster.Level6) })
	w.restoreTopic("t", "t", time.Time{})
	w.expectRows("1b")
}

func TestRestoredTableReportsUndoneErasure(t *testing.T) {
	w := newLakeScene(t, 1)
	w.putKeys("ab")
	w.expectRows("0a 1b")
	w.takePoint()
	runTableTask(w.c, w.client, admincall.EraseRows, tableTaskFor(w.c, w.table(), "key-b"))
	next := w.successor(1)
	next.boot()
	next.c.awaitProblem(t, health.TableGap, "erase them again")
}
