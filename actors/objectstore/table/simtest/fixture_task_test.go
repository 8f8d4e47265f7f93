//go:build e2e

package simtest

import (
	"chronik/actors/actortest"
	"chronik/actors/api/admincall"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
)

func (w fixture) erase(keys ...string) admincall.TableTask {
	return actortest.RunTableTask(w.c, w.client, admincall.EraseRows, actortest.TableTaskFor(w.c, w.table(), keys...))
}

func (w fixture) eraseBefore(ms int64) admincall.TableTask {
	req := actortest.TableTaskFor(w.c, w.table())
	req.BeforeMs = ms
	return actortest.RunTableTask(w.c, w.client, admincall.EraseRows, req)
}

func (w fixture) repairTable() admincall.TableTask {
	return actortest.RunTableTask(w.c, w.client, admincall.RepairTable, actortest.TableTaskFor(w.c, w.table()))
}

func (w fixture) repairAllowingErased() admincall.TableTask {
	w.t.Helper()
	w.expectTaskError(w.repairTable(), "--allow-erased")
	req := actortest.TableTaskFor(w.c, w.table())
	req.AllowErased = true
	return actortest.RunTableTask(w.c, w.client, admincall.RepairTable, req)
}

func (w fixture) followRepairAdvice() {
	w.t.Helper()
	w.AwaitRemedy(health.TableFilesMissing, remedy.RepairTable)
	task := w.repairTable()
	if task.Error != "" {
		w.t.Fatal(task.Error)
	}
	w.awaitResolved(health.TableFilesMissing)
}
