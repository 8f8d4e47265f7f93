//go:build e2e

package simtest

import (
	"strings"
	"testing"

	"chronik/actors/actortest"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/protocol/config"
)

// rollBack starts a copy of the data directories that was made before the table was started.
func (w fixture) rollBack(next fixture) {
	w.put("a")
	w.expectRows(byOffset{0: {"a"}})
	actortest.RunTogether(w)
	next.Boot()
	actortest.RunTogether(next)
	next.AlterFence(message.FenceTakeOver)
	actortest.RunTogether(next)
	next.expectReported(health.ObjectUnexplained)
}

// TestTableForgottenWithItsTopic follows the steps in table-reference.md.
func TestTableForgottenWithItsTopic(t *testing.T) {
	w := startCluster(t, oneNode)
	next := w.clone()
	w.createTable(layout{partitions: 1, replicas: 1})
	w.rollBack(next)
	old, files := w.files(), w.contents("")

	next.createTable(layout{partitions: 1, replicas: 1})
	next.put("x")
	next.expectRows(byOffset{0: {"x"}})
	target := cluster.TableSource{ID: next.table().ID(), Generation: 1}
	copies := map[string][]byte{}
	for key, data := range files {
		copies[target.Dir()+strings.TrimPrefix(key, w.table().Dir())] = data
	}
	next.store(copies)
	next.drop()
	next.expectRows(byOffset{0: {"a", "x"}})
	next.remove(old...)
	next.awaitResolved(health.ObjectUnexplained)
	next.put("y")
	next.expectRows(byOffset{0: {"a", "x"}, 1: {"y"}})
}

// TestTableForgottenByItsTopic: the first step is enough, since the topic's id names the directory.
func TestTableForgottenByItsTopic(t *testing.T) {
	w := startCluster(t, oneNode)
	w.createTopic(map[string]string{config.TableInterval: "500"})
	actortest.RunTogether(w)
	next := w.clone()
	w.SetConfigs("t", config.TableEnable+"=true")
	w.Await("the table", func() bool { return w.table() != nil && w.table().Version > 0 })
	w.rollBack(next)

	next.put("x")
	next.SetConfigs("t", config.TableEnable+"=true")
	next.Await("the table", func() bool { return next.table() != nil && next.table().Version > 0 })
	next.expectRows(byOffset{0: {"a", "x"}})
	next.awaitResolved(health.ObjectUnexplained)
}
