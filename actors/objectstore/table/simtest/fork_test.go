package simtest

import (
	"strings"
	"testing"
	"time"

	"chronik/actors/node/health"
	"chronik/protocol/iceberg"
)

// forkTable returns a table with the rows "0a 1b", and the files of a rival history that is one version ahead. Two
// copies of a cluster leave these if both commit before one of them learns that it is fenced.
func forkTable(t *testing.T) (w fixture, rival map[string][]byte) {
	history := func(values ...string) fixture {
		w := newTable(t, 1)
		w.put(0, "a")
		w.expectRows("0a")
		for range values { // so that the files get other names
			w.RestartAll()
		}
		for i, value := range values {
			w.put(0, value)
			w.Await("the row", func() bool { return w.table().Rows == int64(2+i) })
		}
		return w
	}
	rival = history("b", "c").contents("")
	w = history("b")
	w.expectRows("0a 1b")
	for _, key := range w.files() {
		delete(rival, key)
	}
	return w, rival
}

func TestTableSweepKeepsTheFilesOfARivalVersion(t *testing.T) {
	w, rival := forkTable(t)
	w.store(rival)
	w.c.RunFor(10 * time.Second)
	w.put(0, "x")
	w.expectRows("0a 1b 2c 2x")
}

func TestTableAdoptsNoRivalVersionThatLacksFiles(t *testing.T) {
	w, rival := forkTable(t)
	for key := range rival {
		if version, _, _ := iceberg.ParseName(strings.TrimPrefix(key, w.table().Dir())); version <= w.table().Version {
			delete(rival, key)
		}
	}
	w.store(rival)
	w.put(0, "x")
	w.c.AwaitProblem(t, health.TableStalled, "incomplete")
	w.expectRows("0a 1b")
}
