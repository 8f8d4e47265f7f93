//go:build e2e

package simtest

import (
	"fmt"
	"path"
	"slices"
	"testing"
	"time"

	"chronik/actors/actortest"
	"chronik/actors/cluster"
	"chronik/actors/node/health"
	"chronik/actors/objectstore"
	"chronik/protocol/config"
	"chronik/protocol/iceberg/datafile/datafiletest"
)

// mergeAfterPoint returns a table with ten rows in one file, of which a restore point has a and b in two others.
// The point's topic has no records.
func mergeAfterPoint(t *testing.T) (w fixture, pinned []string, merged string) {
	w = newTableWithHistory(t, cluster.MaxLevel)
	w.Trim("t", 2)
	w.TakePoint()
	pinned = w.filesWith(".parquet")
	for i, value := range "cdefghij" {
		w.put(string(value))
		w.Await("the row", func() bool { return w.table().Rows == int64(i+3) })
	}
	w.Await("the merge", func() bool { return w.table().Files == 1 })
	return w, pinned, slices.Max(w.filesWith(".parquet"))
}

func (w fixture) spoil(key string, corrupt bool) {
	if corrupt {
		actortest.FlipStoredBit(w.t, w.bucket(), key, 20)
	} else {
		w.LoseObjects(key)
	}
}

// TestRestoreFallsBackToIntactPoint: only a file from after the point is lost.
func TestRestoreFallsBackToIntactPoint(t *testing.T) {
	for _, corrupt := range []bool{false, true} {
		for _, partial := range []bool{false, true} {
			t.Run(fmt.Sprint(corrupt, partial), func(t *testing.T) {
				w, _, merged := mergeAfterPoint(t)
				w.spoil(merged, corrupt)
				next := w.restored(restoreOptions{partial: partial})
				next.expectRows(byOffset{0: {"a"}, 1: {"b"}})
				next.awaitProblem(health.RestoreNeedsSource, w.table().Metadata)
			})
		}
	}
}

// TestPartialRestoreBringsUnnamedFiles: no version is whole, and the repair needs the inputs of the merge.
func TestPartialRestoreBringsUnnamedFiles(t *testing.T) {
	for _, corrupt := range []bool{false, true} {
		t.Run(fmt.Sprint(corrupt), func(t *testing.T) {
			w, pinned, merged := mergeAfterPoint(t)
			w.spoil(merged, corrupt)
			w.spoil(pinned[0], corrupt)
			broken, _ := w.bucket().Get(t.Context(), merged, 1<<20)
			next := w.restored(restoreOptions{partial: true})
			next.awaitProblem(health.TableFilesMissing, path.Base(merged))
			copied := false
			for _, data := range next.contents(".parquet") {
				copied = copied || slices.Equal(data, broken)
			}
			if copied != corrupt {
				t.Errorf("the corrupt file was copied: %v", copied)
			}
			next.c.RunFor(time.Minute) // the sweep must keep them
			next.followRepairAdvice()
			if rows := next.rows(); !slices.ContainsFunc(rows, func(r datafiletest.Row) bool { return r.Offset == 1 }) {
				t.Fatal(rows)
			}
		})
	}
}

// TestBrokenPointKeepsItsOtherRows: the later version is whole, but has given up the rows.
func TestBrokenPointKeepsItsOtherRows(t *testing.T) {
	w := newTableWithHistory(t, cluster.MaxLevel)
	w.Trim("t", 2)
	w.TakePoint()
	lost := w.filesWith(".parquet")[0]
	w.SetConfigs("t", config.TableRetention+"=1000")
	w.Await("retention", func() bool { return w.table().Rows == 0 })
	w.LoseObjects(lost)
	next := w.restored(restoreOptions{})
	next.awaitProblem(health.TableStalled, path.Base(lost))
	next.c.Nodes[0].Settings.RestorePartial = true
	next.RestartAll()
	next.followRepairAdvice()
	next.expectRows(byOffset{1: {"b"}})
}

// TestRestorePrefersRepairedVersion: the repair has already saved all that the point's version has.
func TestRestorePrefersRepairedVersion(t *testing.T) {
	for _, partial := range []bool{false, true} {
		w := newTableWithHistory(t, cluster.MaxLevel)
		w.TakePoint()
		w.LoseObjects(w.filesWith(".parquet")[0])
		w.followRepairAdvice()
		w.put("c")
		w.expectRows(byOffset{1: {"b"}, 2: {"c"}})
		w.restored(restoreOptions{partial: partial}).expectRows(byOffset{1: {"b"}, 2: {"c"}})
	}
}

// TestRestoredTopicReportsItsGap: the gap is dated by the restore, however old the kept table's last commit is.
func TestRestoredTopicReportsItsGap(t *testing.T) {
	w := newTableWithHistory(t, cluster.MaxLevel)
	w.TakePoint()
	w.RestartAll()
	w.put("c")
	w.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"c"}})
	w.deleteTopic()
	w.c.Nodes[0].Skew += 48 * time.Hour
	w.RestartAll()
	w.RestoreTopic("t", "t", time.Time{})
	w.awaitProblem(health.TableGap, "offsets occur again")
}

// TestRestoreNamesALaterGeneration: the dropped generation has a usable version from after the point.
func TestRestoreNamesALaterGeneration(t *testing.T) {
	w := newTableWithHistory(t, cluster.MaxLevel)
	w.TakePoint()
	w.put("c")
	w.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"c"}})
	w.keepOldFiles()
	w.drop()
	w.put("d")
	w.expectRows(byOffset{1: {"b"}, 2: {"c"}, 3: {"d"}})
	next := w.restored(restoreOptions{})
	next.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"c"}})
	next.awaitProblem(health.RestoreNeedsSource, w.table().Dir())
}

// TestUnrecordedDeletionGapIsDatedByTheRestore: the outage that causes the gap also keeps it from being recorded.
func TestUnrecordedDeletionGapIsDatedByTheRestore(t *testing.T) {
	w := newTableWithHistory(t, cluster.MaxLevel)
	w.TakePoint()
	w.c.Nodes[0].Skew += 48 * time.Hour
	w.failTables(objectstore.ErrUnavailable, objectstore.OpPut, objectstore.OpList)
	w.RestartAll()
	w.put("c")
	w.deleteTopic()
	w.RestoreTopic("t", "t", time.Time{})
	w.healStore()
	w.awaitProblem(health.TableGap, "was deleted")
}
