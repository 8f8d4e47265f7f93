package actortest

import (
	"testing"
	"time"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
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
