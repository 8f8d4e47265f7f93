//go:build e2e

package simtest

import (
	"strings"
	"testing"
	"time"

	"chronik/actors/node/health"
	"chronik/protocol/iceberg"
)

// forkTable returns a table with the rows a and b, and the files of a rival history that is one version ahead. Two
// copies of a cluster leave these if both commit before one of them learns that it is fenced.
func forkTable(t *testing.T) (w fixture, rival map[string][]byte) {
	history := func(values ...string) fixture {
		w := newTable(t, oneNode)
		w.put("a")
		w.expectRows(byOffset{0: {"a"}})
		for range values { // so that the files get other names
			w.RestartAll()
		}
		for i, value := range values {
			w.put(value)
			w.Await("the row", func() bool { return w.table().Rows == int64(2+i) })
		}
		return w
	}
	rival = history("b", "c").contents("")
	w = history("b")
	w.expectRows(byOffset{0: {"a"}, 1: {"b"}})
	for _, key := range w.files() {
		delete(rival, key)
	}
	return w, rival
}

func TestTableSweepKeepsTheFilesOfARivalVersion(t *testing.T) {
	w, rival := forkTable(t)
	w.store(rival)
	w.c.RunFor(10 * time.Second)
	w.put("x")
	w.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"c", "x"}})
}

func TestTableAdoptsNoRivalVersionThatLacksFiles(t *testing.T) {
	w, rival := forkTable(t)
	for key := range rival {
		if version, _, _ := iceberg.ParseName(strings.TrimPrefix(key, w.table().Dir())); version <= w.table().Version {
			delete(rival, key)
		}
	}
	w.store(rival)
	w.put("x")
	w.awaitProblem(health.TableStalled, "incomplete")
	w.expectRows(byOffset{0: {"a"}, 1: {"b"}})
}
