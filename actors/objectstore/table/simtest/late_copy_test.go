//go:build e2e

package simtest

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest"
	"chronik/actors/actortest/suite"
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
	w.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"k"}})
	w.TakePoint()
	w.erase("key-k")
	rows := byOffset{0: {"a"}, 1: {"b"}}
	for offset := 3; offset <= 7; offset++ {
		w.put("c")
		rows = rows.with(offset, "c")
		w.expectRows(rows)
	}
	theirs := w.contents("")
	next := w.replicaSuccessor(w.emptyPrefix)
	next.Boot()
	next.put("x")
	next.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"k"}, 3: {"x"}})
	next.Trim("t", 4)
	next.copyLate(theirs)
	next.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"k"}, 3: {"x"}})
}

// TestLateCopyIntoOriginalPrefixBelowLevel6: the table's state has no signature, so it stalls.
func TestLateCopyIntoOriginalPrefixBelowLevel6(t *testing.T) {
	suite.Require(t, suite.Integration)
	w := newTableWithHistory(t, cluster.Level5)
	w.TakePoint()
	atPoint, rows := w.contents(""), byOffset{0: {"a"}, 1: {"b"}}
	for offset := 2; offset <= 6; offset++ {
		w.put("c")
		rows = rows.with(offset, "c")
		w.expectRows(rows)
	}
	theirs := w.contents("")
	next := w.replicaSuccessor(w.emptyPrefix)
	next.store(atPoint)
	actortest.AtLevel(cluster.Level5, next.Boot)
	next.put("x")
	next.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"x"}})
	next.put("y")
	next.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"x"}, 3: {"y"}})
	next.Trim("t", 4)
	next.store(theirs)
	next.put("z")
	next.AwaitRemedy(health.TableStalled, remedy.DropTable)
	maps.DeleteFunc(theirs, func(key string, _ []byte) bool { return atPoint[key] != nil })
	next.expectKept(theirs)
	next.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"x"}, 3: {"y"}})
}

// TestRestoreFromReplicaOfMovedPrefix: the later versions are signed for neither the point's prefix nor the source.
func TestRestoreFromReplicaOfMovedPrefix(t *testing.T) {
	first := newTableWithHistory(t, cluster.MaxLevel)
	first.TakePoint()
	w := first.restored(restoreOptions{})
	w.expectRows(byOffset{0: {"a"}, 1: {"b"}})
	w.AwaitIndependence()
	w.TakePoint()
	w.c.Nodes[0].Settings.ObjectStore = w.replicate()
	w.RestartAll()
	w.put("c")
	w.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"c"}})
	next := w.successorAt(w.prefix()+"-third", w.replicate())
	next.Boot()
	next.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"c"}})
}

// newForkedTable returns a cluster, and one that was restored from its replica. Both have added rows since. The original
// has the higher version, and the restored cluster the rows a, b and x.
func newForkedTable(t *testing.T, level cluster.FeatureLevel) (original, restored fixture) {
	original = newTableWithHistory(t, level)
	original.TakePoint()
	restored = original.successorAt(original.prefix()+"-second", original.replicate())
	restored.store(original.contents(""))
	actortest.AtLevel(level, restored.Boot)
	restored.put("x")
	restored.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"x"}})
	restored.AwaitIndependence()
	for rows := int64(3); rows < 9; rows++ {
		original.put("c")
		original.Await("the row", func() bool { return original.table().Rows == rows })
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
			second.TakePoint()
			w.keepOnlyTables()
			w.store(second.objects()) // as a replication back to the original prefix does
			third := w.successorAt(w.prefix()+"-third", w.prefix())
			third.c.Nodes[0].Skew = second.c.Nodes[0].Skew + second.c.Now
			third.Boot()
			third.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"x"}})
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
			second.Trim("t", 3)
			second.TakePoint()
			second.c.Nodes[0].Crash()
			second.store(w.contents(""))
			third := second.successorAt(w.prefix()+"-third", second.prefix())
			third.store(second.contents(""))
			second.remove(second.files()...)
			third.Boot()
			third.Await("the copy", func() bool { return third.table() != nil && third.table().Version > 0 })
			third.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"x"}})
		})
	}
}

// TestRestoreWithoutOwnVersionKeepsSource: only another cluster's copy can be restored, and it lacks the point's rows.
func TestRestoreWithoutOwnVersionKeepsSource(t *testing.T) {
	w, second := newForkedTable(t, cluster.Level5)
	second.TakePoint()
	table := second.table()
	second.c.Nodes[0].Crash()
	second.remove(second.filesWith(".metadata.json")...)
	second.store(w.contents(""))
	third := second.restored(restoreOptions{})
	third.Await("the copy", func() bool { return third.table() != nil && third.table().Version > 0 })
	if got, want := third.table().Progress.NotRestored, second.prefix()+"/"+table.Root(); !slices.Contains(got, want) {
		t.Errorf("not restored: %v, want %s", got, want)
	}
}

// TestRestoreAfterMoveBack: a restored cluster has moved to the original prefix, and committed without its signature,
// as release 0.4.0 does.
func TestRestoreAfterMoveBack(t *testing.T) {
	w := newTableWithHistory(t, cluster.Level5)
	w.TakePoint()
	second := w.successor(oneNode)
	second.store(w.contents(""))
	actortest.AtLevel(cluster.Level5, second.Boot)
	second.AwaitIndependence()
	second.TakePoint()
	second.put("x")
	second.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"x"}})
	table := second.table()
	second.c.Nodes[0].Crash()

	position := table.Progress.Positions[0]
	position.Epoch++
	moved := cluster.TableProgress{Partitions: 1, BadRows: 7,
		Positions: map[kafka.PartitionIndex]cluster.TablePosition{0: position}}
	w.emptyPrefix()
	w.store(second.objects())
	opened, err := iceberg.Open(writableFiles{actortest.TableFiles{Store: w.bucket(), Dir: table.Dir()}}, table.Metadata)
	if err == nil {
		_, err = opened.Commit(iceberg.Change{Location: w.prefix() + "/" + path.Clean(table.Dir()), Now: actortest.Epoch, Rand: w.c.Rand,
			Properties: map[string]string{restorepoint.ProgressProperty: string(must.JSON(moved))}})
	}
	if err != nil {
		t.Fatal(err)
	}
	third := w.successorAt(w.prefix()+"-third", w.prefix())
	third.Boot()
	third.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"x"}})
	if got := third.table().Progress; got.BadRows != moved.BadRows || len(got.NotRestored) > 0 {
		t.Errorf("the moved version was not restored: %+v", got)
	}
}

// TestLateCopyOfALaterGeneration: the original was itself restored, so both clusters record a signature.
func TestLateCopyOfALaterGeneration(t *testing.T) {
	first := newTableWithHistory(t, cluster.MaxLevel)
	first.TakePoint()
	w := first.restored(restoreOptions{})
	w.expectRows(byOffset{0: {"a"}, 1: {"b"}})
	w.AwaitIndependence()
	w.TakePoint()
	w.drop()
	w.put("c")
	w.expectRows(byOffset{1: {"b"}, 2: {"c"}})
	theirs := w.contents("")
	next := w.replicaSuccessor(w.emptyPrefix)
	next.Boot()
	next.put("x")
	next.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"x"}})
	next.Trim("t", 3)
	next.copyLate(theirs)
	next.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"x"}})
}

// TestLateCopyDoesNotUndoAnErasure: the erasure has left the table without rows.
func TestLateCopyDoesNotUndoAnErasure(t *testing.T) {
	w := newTableWithHistory(t, cluster.MaxLevel)
	w.Trim("t", 2)
	w.TakePoint()
	w.eraseBefore(actortest.Epoch.Add(w.c.Now).UnixMilli()) // so that the point's version is restored
	for i := range int64(5) {
		w.put("c")
		w.Await("the row", func() bool { return w.table().Rows == i+1 })
	}
	theirs := w.contents("")
	next := w.replicaSuccessor(w.emptyPrefix)
	next.Boot()
	next.Await("the copy", func() bool { return next.table() != nil && next.table().Rows > 0 })
	next.c.RunFor(3 * time.Second)
	next.expectTask(next.eraseBefore(actortest.Epoch.Add(w.c.Now).UnixMilli()), taskResult{rows: 2})
	next.copyLate(theirs)
	if rows := next.table().Rows; rows != 0 {
		t.Fatalf("the erased table has %d rows", rows)
	}
}

// copyLate stores another cluster's files in the prefix, and checks that those of later versions are reported and kept.
func (w fixture) copyLate(files map[string][]byte) {
	w.t.Helper()
	w.store(files)
	maps.DeleteFunc(files, func(key string, _ []byte) bool {
		version, _, _ := iceberg.ParseName(path.Base(key))
		return strings.HasPrefix(key, w.table().Dir()) && version < w.table().Progress.SignedFrom
	})
	w.RestartAll()
	w.expectKept(files)
}
