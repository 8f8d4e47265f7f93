package actortest

import (
	"testing"

	"chronik/actors/message"
	"chronik/actors/node/health"
)

// TestTableForgottenByARollback: the table was started after the data directories were copied.
func TestTableForgottenByARollback(t *testing.T) {
	w := lakeScene{newTieredCluster(t, 1)}
	next := lakeScene{w.clone()}
	w.createTable(1, 1)
	w.put(0, "a")
	w.expectRows("0a")
	runTogether(w.tieredCluster)
	next.boot()
	runTogether(next.tieredCluster)
	next.alterFence(message.FenceTakeOver)
	runTogether(next.tieredCluster)
	next.expectCondition(health.ObjectUnexplained, true)
}
