package actortest

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"testing"
	"time"

	"chronik/actors/cluster"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/actors/objectstore/restorepoint"
	"chronik/protocol/iceberg"
	"chronik/protocol/kafka"
	"chronik/protocol/must"
)

// TestLateCopyIntoOriginalPrefix: the replica's later versions have the table's location, but lack the restored cluster's rows.
func TestLateCopyIntoOriginalPrefix(t *testing.T) {
	w := newTableWithHistory(t, cluster.MaxLevel)
	w.putKeys("k")
	w.expectRows("0a 1b 2k")
	w.takePoint()
	w.erase("key-k")
	rows := "0a 1b"
	for _, offset := range "34567" {
		w.put(0, "c")
		rows += " " + string(offset) + "c"
		w.expectRows(rows)
	}
	theirs := w.contents("")
	next := w.replicaSuccessor(w.emptyPrefix)
	next.boot()
	next.put(0, "x")
	next.expectRows("0a 1b 2k 3x")
	next.trim("t", 4)
	next.copyLate(theirs)
	next.expectRows("0a 1b 2k 3x")
}

// TestLateCopyIntoOriginalPrefixBelowLevel6: the table's state has no signature, so it stalls.
func TestLateCopyIntoOriginalPrefixBelowLevel6(t *testing.T) {
	w := newTableWithHistory(t, cluster.Level5)
	w.takePoint()
	atPoint, rows := w.contents(""), "0a 1b"
	for _, offset := range "23456" {
		w.put(0, "c")
		rows += " " + string(offset) + "c"
		w.expectRows(rows)
	}
	theirs := w.contents("")
	next := w.replicaSuccessor(w.emptyPrefix)
	next.store(atPoint)
	atLevel(cluster.Level5, next.boot)
	next.put(0, "x")
	next.expectRows("0a 1b 2x")
	next.put(0, "y")
	next.expectRows("0a 1b 2x 3y")
	next.trim("t", 4)
	next.store(theirs)
	next.put(0, "z")
	next.awaitRemedy(health.TableStalled, remedy.DropTable)
	maps.DeleteFunc(theirs, func(key string, _ []byte) bool { return atPoint[key] != nil })
	next.expectKept(theirs)
	next.expectRows("0a 1b 2x 3y")
}

// TestRestoreFromReplicaOfMovedPrefix: the later versions are signed for neither the point's prefix nor the source.
func TestRestoreFromReplicaOfMovedPrefix(t *testing.T) {
	first := newTableWithHistory(t, cluster.MaxLevel)
	first.takePoint()
	w := first.restored(false)
	w.expectRows("0a 1b")
	w.awaitIndependence()
	w.takePoint()
	w.c.Nodes[0].Settings.ObjectStore = w.replicate()
	w.restartAll()
	w.put(0, "c")
	w.expectRows("0a 1b 2c")
	next := w.successorAt(w.prefix()+"-third", w.replicate())
	next.boot()
	next.expectRows("0a 1b 2c")
}

// newForkedTable returns a cluster, and one that was restored from its replica. Both have added rows since. The original
// has the higher version, and the restored cluster the rows "0a 1b 2x".
func newForkedTable(t *testing.T, level cluster.FeatureLevel) (original, restored lakeScene) {
	original = newTableWithHistory(t, level)
	original.takePoint()
	restored = original.successorAt(original.prefix()+"-second", original.replicate())
	restored.store(original.contents(""))
	atLevel(level, restored.boot)
	restored.put(0, "x")
	restored.expectRows("0a 1b 2x")
	restored.awaitIndependence()
	for rows := int64(3); rows < 9; rows++ {
		original.put(0, "c")
		original.await("the row", func() bool { return original.table().Rows == rows })
	}
	return original, restored
}

// TestRestoreSkipsLateCopy: the source has both histories. The table has had no commit at level 6.
func TestRestoreSkipsLateCopy(t *testing.T) {
	for _, level := range []cluster.FeatureLevel{cluster.Level5, cluster.Level6} {
		t.Run(fmt.Sprint(level), func(t *testing.T) {
			w, second := newForkedTable(t, cluster.Level5)
			if level == cluster.Level6 {
				second.restartAtLevel6()
			}
			second.takePoint()
			w.keepOnlyTables()
			w.store(second.objects()) // as a replication back to the original prefix does
			third := w.successorAt(w.prefix()+"-third", w.prefix())
			third.c.Nodes[0].Skew = second.c.Nodes[0].Skew + second.c.Now
			third.boot()
			third.expectRows("0a 1b 2x")
			if named := len(third.table().Progress.NotRestored) > 0; named != (level == cluster.Level5) {
				t.Errorf("not restored: %v", third.table().Progress.NotRestored)
			}
		})
	}
}

// TestRestoreFromHandCopySkipsLateCopy: the old prefix has lost its tables, and the operator's copy has both histories.
func TestRestoreFromHandCopySkipsLateCopy(t *testing.T) {
	for _, level := range []cluster.FeatureLevel{cluster.Level5, cluster.Level6} {
		t.Run(fmt.Sprint(level), func(t *testing.T) {
			w, second := newForkedTable(t, level)
			second.trim("t", 3)
			second.takePoint()
			second.c.Nodes[0].Crash()
			second.store(w.contents(""))
			third := second.successorAt(w.prefix()+"-third", second.prefix())
			third.store(second.contents(""))
			second.remove(second.files()...)
			third.boot()
			third.await("the copy", func() bool { return third.table() != nil && third.table().Version > 0 })
			third.expectRows("0a 1b 2x")
		})
	}
}

// TestRestoreWithoutOwnVersionKeepsSource: only another cluster's copy can be restored, and it lacks the point's rows.
func TestRestoreWithoutOwnVersionKeepsSource(t *testing.T) {
	w, second := newForkedTable(t, cluster.Level5)
	second.takePoint()
	table := second.table()
	second.c.Nodes[0].Crash()
	second.remove(second.filesWith(".metadata.json")...)
	second.store(w.contents(""))
	third := second.restored(false)
	third.await("the copy", func() bool { return third.table() != nil && third.table().Version > 0 })
	if got, want := third.table().Progress.NotRestored, second.prefix()+"/"+table.Root(); !slices.Contains(got, want) {
		t.Errorf("not restored: %v, want %s", got, want)
	}
}

// TestRestoreAfterMoveBack: a restored cluster has moved to the original prefix, and committed without its signature,
// as release 0.4.0 does.
func TestRestoreAfterMoveBack(t *testing.T) {
	w := newTableWithHistory(t, cluster.Level5)
	w.takePoint()
	second := w.successor(1)
	second.store(w.contents(""))
	atLevel(cluster.Level5, second.boot)
	second.awaitIndependence()
	second.takePoint()
	second.put(0, "x")
	second.expectRows("0a 1b 2x")
	table := second.table()
	second.c.Nodes[0].Crash()

	position := table.Progress.Positions[0]
	position.Epoch++
	moved := cluster.TableProgress{Partitions: 1, BadRows: 7, Positions: map[kafka.PartitionIndex]cluster.TablePosition{0: position}}
	w.emptyPrefix()
	w.store(second.objects())
	opened, err := iceberg.Open(lateCopy{tableFiles: tableFiles{w.bucket(), table.Dir()}, model: &tableModel{}}, table.Metadata)
	if err == nil {
		_, err = opened.Commit(iceberg.Change{Location: w.prefix() + "/" + path.Clean(table.Dir()), Now: Epoch, Rand: w.c.Rand,
			Properties: map[string]string{restorepoint.ProgressProperty: string(must.JSON(moved))}})
	}
	if err != nil {
		t.Fatal(err)
	}
	third := w.successorAt(w.prefix()+"-third", w.prefix())
	third.boot()
	third.expectRows("0a 1b 2x")
	if got := third.table().Progress; got.BadRows != moved.BadRows || len(got.NotRestored) > 0 {
		t.Errorf("the moved version was not restored: %+v", got)
	}
}

// TestLateCopyOfALaterGeneration: the original was itself restored, so both clusters record a signature.
func TestLateCopyOfALaterGeneration(t *testing.T) {
	first := newTableWithHistory(t, cluster.MaxLevel)
	first.takePoint()
	w := first.restored(false)
	w.expectRows("0a 1b")
	w.awaitIndependence()
	w.takePoint()
	w.drop()
	w.put(0, "c")
	w.expectRows("1b 2c")
	theirs := w.contents("")
	next := w.replicaSuccessor(w.emptyPrefix)
	next.boot()
	next.put(0, "x")
	next.expectRows("0a 1b 2x")
	next.trim("t", 3)
	next.copyLate(theirs)
	next.expectRows("0a 1b 2x")
}

// TestLateCopyDoesNotUndoAnErasure: the erasure has left the table without rows.
func TestLateCopyDoesNotUndoAnErasure(t *testing.T) {
	w := newTableWithHistory(t, cluster.MaxLevel)
	w.trim("t", 2)
	w.takePoint()
	w.eraseBefore(Epoch.Add(w.c.Now).UnixMilli()) // so that the point's version is restored
	for i := range int64(5) {
		w.put(0, "c")
		w.await("the row", func() bool { return w.table().Rows == i+1 })
	}
	theirs := w.contents("")
	next := w.replicaSuccessor(w.emptyPrefix)
	next.boot()
	next.await("the copy", func() bool { return next.table() != nil && next.table().Rows > 0 })
	next.c.RunFor(3 * time.Second)
	next.expectTask(next.eraseBefore(Epoch.Add(w.c.Now).UnixMilli()), 2, 0)
	next.copyLate(theirs)
	if rows := next.table().Rows; rows != 0 {
		t.Fatalf("the erased table has %d rows", rows)
	}
}
