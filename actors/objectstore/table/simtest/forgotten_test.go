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
	w.put(0, "a")
	w.expectRows("0a")
	actortest.RunTogether(w)
	next.Boot()
	actortest.RunTogether(next)
	next.AlterFence(message.FenceTakeOver)
	actortest.RunTogether(next)
	next.ExpectCondition(health.ObjectUnexplained, true)
}

// TestTableForgottenWithItsTopic follows the steps in table-reference.md.
func TestTableForgottenWithItsTopic(t *testing.T) {
	w := startCluster(t, 1)
	next := w.clone()
	w.createTable(1, 1)
	w.rollBack(next)
	old, files := w.files(), w.contents("")

	next.createTable(1, 1)
	next.put(0, "x")
	next.expectRows("0x")
	target := cluster.TableSource{ID: next.table().ID(), Generation: 1}
	copies := map[string][]byte{}
	for key, data := range files {
		copies[target.Dir()+strings.TrimPrefix(key, w.table().Dir())] = data
	}
	next.store(copies)
	next.drop()
	next.expectRows("0a 0x")
	next.remove(old...)
	next.c.AwaitProblem(t, health.ObjectUnexplained, "")
	next.put(0, "y")
	next.expectRows("0a 0x 1y")
}

// TestTableForgottenByItsTopic: the first step is enough, since the topic's id names the directory.
func TestTableForgottenByItsTopic(t *testing.T) {
	w, created := startCluster(t, 1), false
	w.client.CreateTopicWith("t", 1, 1, map[string]string{config.TableInterval: "500"}, func() { created = true })
	w.Await("the topic", func() bool { return created })
	actortest.RunTogether(w)
	next := w.clone()
	w.SetConfigs("t", config.TableEnable+"=true")
	w.Await("the table", func() bool { return w.table() != nil && w.table().Version > 0 })
	w.rollBack(next)

	next.put(0, "x")
	next.SetConfigs("t", config.TableEnable+"=true")
	next.Await("the table", func() bool { return next.table() != nil && next.table().Version > 0 })
	next.expectRows("0a 0x")
	next.c.AwaitProblem(t, health.ObjectUnexplained, "")
}
