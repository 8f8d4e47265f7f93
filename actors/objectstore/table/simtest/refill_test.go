package simtest

import (
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest"
	"chronik/actors/cluster"
	"chronik/actors/objectstore"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

// TestTableSecondRefillPassIsBounded: a released table of several windows loses its manifests, and one row for good.
func TestTableSecondRefillPassIsBounded(t *testing.T) {
	const files, perFile = 6, 1 << 14
	for name, test := range map[string]struct {
		timeout  bool
		twin     bool // only the last window finds a row
		maxReads int
	}{
		"in time":                  {false, true, 300},
		"timeout":                  {true, false, 100},
		"timeout, unchecked files": {true, true, 150},
	} {
		t.Run(name, func(t *testing.T) {
			var w fixture
			actortest.AtLevel(cluster.Level5, func() { w = newTable(t, 1) })
			putFiles := func(value string, shift kafka.Timestamp) {
				for i := range files / 2 {
					records, rows := make([]batch.Record, perFile), w.table().Rows
					for j := range records {
						records[j] = batch.Record{Offset: kafka.Offset(j), Value: []byte(value), Timestamp: shift + kafka.Timestamp(i*perFile+j)}
					}
					w.putBatch(0, records)
					w.Await("the rows", func() bool { return w.table().Rows == rows+perFile })
				}
			}
			putFiles("a", 1)
			w.putAt(1, "b")
			w.Await("the row", func() bool { return w.table().Rows%perFile == 1 })
			w.putKeys("c")
			gone := w.filesOf("parquet") // all but the last are merged
			w.restartAtLevel6()
			w.repeatOffsets()
			putFiles("x", 1e6)
			if test.twin {
				w.putAt(1, "y")
				w.Await("the row", func() bool { return w.table().Rows%perFile == 3 })
			}
			w.c.RunFor(time.Minute) // for the merge
			rows := w.table().Rows
			w.LoseObjects(append(w.filesOf("avro"), gone...)...)

			reads, down := 0, test.timeout
			w.c.Objects.Before = func(_ *actortest.Node, _ string, op objectstore.Operation, key string) error {
				if op == objectstore.OpGet && strings.HasSuffix(key, ".parquet") && w.table().Progress.Rewrites.Refilled > 0 {
					if down {
						return objectstore.ErrUnavailable
					}
					reads++
				}
				return nil
			}
			w.repairTable() // the refill outlasts the command
			if down {
				w.c.RunFor(time.Hour)
				down = false
				w.c.RunFor(2 * time.Minute)
			}
			if reads > test.maxReads {
				t.Errorf("%d reads of data files", reads)
			}
			if got := w.table(); got.Progress.Rewrites.Refill != nil || got.Rows != rows-1 {
				t.Fatalf("%d of %d rows: %+v", got.Rows, rows, got.Progress.Rewrites)
			}
		})
	}
}
