package actortest

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"chronik/actors/message"
	"chronik/actors/objectstore"
)

// TestTableAfterTakeOver: a copy adopts the original's rows, and adds each of its own once.
func TestTableAfterTakeOver(t *testing.T) {
	for restarts := range 3 { // the original ends in an earlier, the same or a later epoch than the copy
		for _, own := range [][]string{{"x"}, {"x", "y", "z"}} {
			t.Run(fmt.Sprint(restarts, own), func(t *testing.T) {
				w := newLakeScene(t, 1)
				w.put(0, "a")
				w.expectRows("0a")
				w.failTables(objectstore.ErrUnavailable, objectstore.OpList)
				w.put(0, "b") // both have it, but the copy's table does not
				w.c.RunFor(time.Second)
				next := lakeScene{w.clone()}
				w.c.Objects.Before = nil
				for range restarts {
					w.restartAll()
					w.c.RunFor(3 * time.Second)
				}
				w.put(0, "c", "d")
				w.expectRows("0a 1b 2c 3d")
				files := w.files()
				next.boot()
				next.put(0, own...)
				if runTogether(next.tieredCluster); !slices.Equal(w.files(), files) {
					t.Fatal("the fenced copy has changed the table")
				}
				next.alterFence(message.FenceTakeOver)
				next.expectRows(map[int]string{1: "0a 1b 2c 2x 3d", 3: "0a 1b 2c 2x 3d 3y 4z"}[len(own)])
				next.expectGaps(0, 2)
			})
		}
	}
}

// TestTableAfterRecover: the survivor's metadata and log are both older than the table.
func TestTableAfterRecover(t *testing.T) {
	w := newLakeScene(t, 3)
	w.put(0, "a")
	w.expectRows("0a")
	survivor := w.c.Nodes[0]
	survivor.Leave()
	w.put(0, "b", "c")
	w.expectRows("0a 1b 2c")
	for _, n := range w.c.Nodes {
		n.Leave()
	}
	recoverWithPowerCuts(t, survivor)
	survivor.Return()
	w.put(0, "x", "y", "z")
	w.alterFence(message.FenceTakeOver)
	w.expectRows("0a 1b 1x 2c 2y 3z")
	w.expectGaps(0, 2)
}
