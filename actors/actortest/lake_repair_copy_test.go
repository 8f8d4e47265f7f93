package actortest

import (
	"testing"
	"time"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/config"
)

func TestTableRepairFromACopyNeedsAllowErased(t *testing.T) {
	var w lakeScene
	atLevel(cluster.Level5, func() { w = newLakeScene(t, 1) })
	w.putAt(1, "a")
	w.putAt(9, "b")
	w.expectRows("0a 1b")
	w.restartAtLevel6()
	w.takePoint()
	w.repeatOffsets()
	w.expectTask(w.eraseBefore(2), 1, 0)
	w.deleteTopic()
	w.restoreTopic("t", "t", time.Time{})
	w.c.RunFor(5 * time.Second)
	w.loseObjects(append(w.filesOf("avro"), w.filesOf("parquet")...)...)
	w.expectTaskError(w.repairTable(), "--allow-erased")
	req := tableTaskFor(w.c, w.table())
	req.AllowErased = true
	if got := runTableTask(w.c, w.client, admincall.RepairTable, req); got.Error != "" || got.Refilled == 0 {
		t.Fatalf("%+v", got)
	}
}

// TestTableEraseDropsNoLaterRecordsOfARestoredTopic: after a rollback, a new record has an erased row's offset and time.
func TestTableEraseDropsNoLaterRecordsOfARestoredTopic(t *testing.T) {
	w := newLakeScene(t, 1)
	runTogether(w.tieredCluster)
	next := lakeScene{w.clone()}
	w.putAt(1, "abc")
	w.expectTask(w.eraseBefore(2), 3, 0)
	runTogether(w.tieredCluster)
	next.boot()
	runTogether(next.tieredCluster)
	next.alterFence(message.FenceTakeOver)
	next.putAt(1, "x")
	next.expectRows("0x")

	next.setConfigs("t", config.TableEnable+"=false")
	next.putAt(1, "y")
	next.takePoint()
	next.deleteTopic()
	next.restoreTopic("t", "t", time.Time{})
	next.setConfigs("t", config.TableEnable+"=true")
	next.expectRows("0x 1y")
}
