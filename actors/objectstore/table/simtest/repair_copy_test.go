//go:build e2e

package simtest

import (
	"testing"
	"time"

	"chronik/actors/actortest"
	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/config"
)

func TestTableRepairFromACopyNeedsAllowErased(t *testing.T) {
	w := newTableAtLevel(t, cluster.Level5)
	w.putAt(1, "a")
	w.putAt(9, "b")
	w.expectRows(byOffset{0: {"a"}, 1: {"b"}})
	w.restartAtLevel6()
	w.TakePoint()
	w.repeatOffsets()
	w.expectTask(w.eraseBefore(2), taskResult{rows: 1})
	w.deleteTopic()
	w.RestoreTopic("t", "t", time.Time{})
	w.c.RunFor(5 * time.Second)
	w.LoseObjects(append(w.filesOf("avro"), w.filesOf("parquet")...)...)
	w.expectTaskError(w.repairTable(), "--allow-erased")
	req := actortest.TableTaskFor(w.c, w.table())
	req.AllowErased = true
	if got := actortest.RunTableTask(w.c, w.client, admincall.RepairTable, req); got.Error != "" || got.Refilled == 0 {
		t.Fatalf("%+v", got)
	}
}

// TestTableEraseDropsNoLaterRecordsOfARestoredTopic: after a rollback, a new record has an erased row's offset and time.
func TestTableEraseDropsNoLaterRecordsOfARestoredTopic(t *testing.T) {
	w := newTable(t, oneNode)
	actortest.RunTogether(w)
	next := w.clone()
	w.putAt(1, "abc")
	w.expectTask(w.eraseBefore(2), taskResult{rows: 3})
	actortest.RunTogether(w)
	next.Boot()
	actortest.RunTogether(next)
	next.AlterFence(message.FenceTakeOver)
	next.putAt(1, "x")
	next.expectRows(byOffset{0: {"x"}})

	next.SetConfigs("t", config.TableEnable+"=false")
	next.putAt(1, "y")
	next.TakePoint()
	next.deleteTopic()
	next.RestoreTopic("t", "t", time.Time{})
	next.SetConfigs("t", config.TableEnable+"=true")
	next.expectRows(byOffset{0: {"x"}, 1: {"y"}})
}
