package actortest

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/actors"
	"chronik/actors/cluster"
	"chronik/actors/env"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/restore"
	"chronik/actors/objectstore/restorepoint"
	"chronik/protocol/config"
	"chronik/protocol/iceberg"
	"chronik/protocol/kafka"
	"chronik/protocol/must"
)

// deleteObjects deletes the objects of the cluster's prefix, except the tables if keepTables is set.
func (w lakeScene) deleteObjects(keepTables bool) {
	err := objectstore.Walk(w.t.Context(), w.bucket(), "", func(o objectstore.Object) error {
		if keepTables && strings.HasPrefix(o.Key, cluster.TablesDir) {
			return nil
		}
		return w.bucket().Delete(w.t.Context(), o.Key)
	})
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w lakeScene) keepOnlyTables() { w.deleteObjects(true) }
func (w lakeScene) emptyPrefix()    { w.deleteObjects(false) }

// TestRestoreRefusesTablesOfDrill: the drill's rows would take the place of those that the point has.
func TestRestoreRefusesTablesOfDrill(t *testing.T) {
	w := newTableWithHistory(t, cluster.MaxLevel)
	w.takePoint()
	drill := w.successor(1)
	drill.boot()
	drill.put(0, "x")
	drill.expectRows("0a 1b 2x")
	drill.keepOnlyTables()
	w.successor(1).expectPrefixRefused()
}

func (w lakeScene) expectPrefixRefused() {
	var refusal error
	n := w.c.Nodes[0]
	n.Boot = func(e *env.Env, _ *actors.Runtime) error {
		_, refusal = restore.NewPlan(w.t.Context(), e, &n.Settings)
		return nil
	}
	n.Start()
	if refusal == nil || !strings.Contains(refusal.Error(), "the restore source lacks") {
		w.t.Fatalf("got %v, want a refusal", refusal)
	}
}

// objects returns everything in the cluster's prefix.
func (w lakeScene) objects() map[string][]byte {
	all := map[string][]byte{}
	err := objectstore.Walk(w.t.Context(), w.bucket(), "", func(o objectstore.Object) (err error) {
		all[o.Key], err = w.bucket().Get(w.t.Context(), o.Key, o.Size)
		return err
	})
	if err != nil {
		w.t.Fatal(err)
	}
	return all
}

// replicate copies the cluster's prefix, and returns the copy's URL.
func (w lakeScene) replicate() string {
	replica := w.successor(1)
	replica.store(w.objects())
	return replica.prefix()
}

// replicaSuccessor copies the cluster's prefix, lets lose delete from it, and prepares to restore the copy into it.
func (w lakeScene) replicaSuccessor(lose func()) lakeScene {
	replica := w.replicate()
	lose()

	next := w.successor(1)
	next.c.UseObjectStore(w.c.Objects, w.prefix())
	next.c.Nodes[0].Settings.RestoreFrom = replica
	return next
}

// TestRestoreBesideOriginalTables: a replica of the bucket is restored into the original prefix, which has kept its tables.
// A second restore must not continue what the first has added to them.
func TestRestoreBesideOriginalTables(t *testing.T) {
	w := newTableWithHistory(t, cluster.MaxLevel)
	w.takePoint()
	next := w.replicaSuccessor(w.keepOnlyTables)
	next.boot()
	next.put(0, "x")
	next.expectRows("0a 1b 2x")
	next.keepOnlyTables()

	again := w.successor(1)
	again.c.UseObjectStore(w.c.Objects, w.prefix())
	again.c.Nodes[0].Settings.RestoreFrom = next.c.Nodes[0].Settings.RestoreFrom
	again.expectPrefixRefused()
}

// TestRestoreIntoEmptiedOriginalPrefix: the table keeps its location, but needs new manifests all the same.
func TestRestoreIntoEmptiedOriginalPrefix(t *testing.T) {
	w := newTableWithHistory(t, cluster.MaxLevel)
	w.takePoint()
	next := w.replicaSuccessor(w.emptyPrefix)
	next.boot()
	next.put(0, "x")
	next.expectRows("0a 1b 2x")
}

// TestRestoreBesideLaterVersions: the original prefix has versions from after the point, which an erasure rules out.
func TestRestoreBesideLaterVersions(t *testing.T) {
	w := newTableWithHistory(t, cluster.MaxLevel)
	w.putKeys("k")
	w.expectRows("0a 1b 2k")
	w.takePoint()
	w.erase("key-k")
	w.put(0, "c")
	w.expectRows("0a 1b 3c")
	next := w.replicaSuccessor(w.keepOnlyTables)
	next.boot()
	next.put(0, "x")
	next.expectRows("0a 1b 2k 3x")
}

// TestRestoreKeepsVersionsThatSourceLacks: the copy in the new prefix is more recent than the old prefix.
func TestRestoreKeepsVersionsThatSourceLacks(t *testing.T) {
	w := newTableWithHistory(t, cluster.MaxLevel)
	w.takePoint()
	replica := w.replicate()
	before := w.contents("")
	w.put(0, "c")
	w.expectRows("0a 1b 2c")
	later := w.contents("")

	next := w.successor(1)
	next.c.UseObjectStore(w.c.Objects, w.prefix()+"-third")
	next.c.Nodes[0].Settings.RestoreFrom = replica
	next.store(later)
	next.boot()
	next.put(0, "x")
	next.expectRows("0a 1b 2x")
	maps.DeleteFunc(later, func(key string, _ []byte) bool { return before[key] != nil })
	next.expectKept(later)
	next.drop()
	next.expectKept(later)
	if rows, err := TableRows(next.bucket(), w.table()); len(rows) != 3 {
		t.Errorf("the copy has %d rows, want 3: %v", len(rows), err)
	}
}

// TestRestoreFromLaggingReplicaBelowLevel6: such a point continues from the newest version, as in release 0.4.0.
func TestRestoreFromLaggingReplicaBelowLevel6(t *testing.T) {
	w := newTableWithHistory(t, cluster.Level5)
	w.takePoint()
	next := w.replicaSuccessor(func() {
		w.put(0, "c")
		w.expectRows("0a 1b 2c")
		w.keepOnlyTables()
	})
	next.boot()
	next.expectRows("0a 1b 2c")
}

// TestFailBackBelowLevel6: the original prefix has old versions that the second cluster has swept.
func TestFailBackBelowLevel6(t *testing.T) {
	w := newTableWithHistory(t, cluster.Level5)
	w.takePoint()
	atLevel(cluster.Level5, func() {
		second := w.successor(1)
		second.store(w.contents(""))
		second.boot()
		second.put(0, "x")
		second.expectRows("0a 1b 2x")
		second.awaitIndependence()
		second.c.RunFor(2 * time.Minute)
		second.takePoint()
		w.keepOnlyTables()
		back := second.successor(1)
		back.c.UseObjectStore(w.c.Objects, w.prefix())
		back.store(second.contents(""))
		back.boot()
		back.expectRows("0a 1b 2x")
	})
}

// TestFailBackRefusesRowsThatSourceLacks: the original, below level 6, got a row that the second cluster never had.
func TestFailBackRefusesRowsThatSourceLacks(t *testing.T) {
	w := newTableWithHistory(t, cluster.Level5)
	w.takePoint()
	replica := w.replicate()
	w.put(0, "c")
	w.expectRows("0a 1b 2c")
	second := w.successor(1)
	second.c.UseObjectStore(w.c.Objects, w.prefix()+"-second")
	second.c.Nodes[0].Settings.RestoreFrom = replica
	second.boot()
	second.expectRows("0a 1b")
	second.awaitIndependence()
	second.takePoint()
	w.keepOnlyTables()
	back := second.successor(1)
	back.c.UseObjectStore(w.c.Objects, w.prefix())
	back.expectPrefixRefused()
}

// TestCopiedLeftoversKeepNoErasedRows: an old version of the restored history is copied in, and names the erased file.
func TestCopiedLeftoversKeepNoErasedRows(t *testing.T) {
	w := newTableWithHistory(t, cluster.MaxLevel)
	w.putKeys("k")
	w.expectRows("0a 1b 2k")
	w.takePoint()
	next := w.restored(false)
	next.expectRows("0a 1b 2k")
	next.awaitIndependence()
	files := next.filesWith(".parquet")
	next.store(w.contents(""))
	next.awaitRemedy(health.SweepBlocked, remedy.DropTable)
	next.erase("key-k")
	next.awaitDeletion(files[len(files)-1])
}

// TestRestoreOfImportedTable: the table's versions have had two clusters' signatures.
func TestRestoreOfImportedTable(t *testing.T) {
	first := newTableWithHistory(t, cluster.MaxLevel)
	first.takePoint()
	other := first.restored(false)
	other.expectRows("0a 1b")
	w := newLakeScene(t, 1)
	w.put(0, "x")
	w.expectRows("0x")
	for key, data := range other.contents("") {
		w.store(map[string][]byte{w.table().Root() + "000001/" + path.Base(key): data})
	}
	w.drop()
	w.expectRows("0a 0x 1b")
	w.takePoint()
	w.put(0, "y")
	w.expectRows("0a 0x 1b 1y")
	w.restored(false).expectRows("0a 0x 1b 1y")
}

// TestAdoptionInOriginalPrefix: the table was started after the point, and its unused files come with it.
func TestAdoptionInOriginalPrefix(t *testing.T) {
	w, created := lakeScene{newTieredCluster(t, 1)}, false
	w.client.CreateTopicWith("t", 1, 1, nil, func() { created = true })
	w.await("the topic", func() bool { return created })
	w.takePoint()
	w.keepOldFiles()
	w.setConfigs("t", config.TableEnable+"=true", config.TableInterval+"=500", config.TableSnapshots+"=1000")
	w.put(0, "a")
	w.expectRows("0a")
	w.put(0, "b")
	w.expectRows("0a 1b")
	next := w.replicaSuccessor(w.keepOnlyTables)
	w.c.Objects.Before = nil
	next.boot()
	next.setConfigs("t", config.TableEnable+"=true", config.TableInterval+"=500")
	next.put(0, "x")
	next.expectRows("0a 0x 1b")
	next.c.RunFor(2 * time.Minute)
	next.expectCondition(health.SweepBlocked, false)
}

// copyLate stores another cluster's files in the prefix, and checks that those of later versions are reported and kept.
func (w lakeScene) copyLate(files map[string][]byte) {
	w.t.Helper()
	w.store(files)
	maps.DeleteFunc(files, func(key string, _ []byte) bool {
		version, _, _ := iceberg.ParseName(path.Base(key))
		return strings.HasPrefix(key, w.table().Dir()) && version < w.table().Progress.SignedFrom
	})
	w.restartAll()
	w.expectKept(files)
}

func (w lakeScene) expectKept(files map[string][]byte) {
	w.t.Helper()
	w.awaitRemedy(health.SweepBlocked, remedy.DropTable)
	w.c.RunFor(5 * time.Minute)
	kept := w.files()
	for key := range files {
		if !slices.Contains(kept, key) {
			w.t.Errorf("%s was deleted", key)
		}
	}
}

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
	next := w.successor(1)
	next.c.UseObjectStore(w.c.Objects, w.prefix()+"-third")
	next.c.Nodes[0].Settings.RestoreFrom = w.replicate()
	next.boot()
	next.expectRows("0a 1b 2c")
}

// TestRestoreSkipsLateCopy: the source has both histories. The table has had no commit at level 6.
func TestRestoreSkipsLateCopy(t *testing.T) {
	for _, level := range []cluster.FeatureLevel{cluster.Level5, cluster.Level6} {
		t.Run(fmt.Sprint(level), func(t *testing.T) {
			w := newTableWithHistory(t, cluster.Level5)
			w.takePoint()
			second := w.successor(1)
			second.c.UseObjectStore(w.c.Objects, w.prefix()+"-second")
			second.c.Nodes[0].Settings.RestoreFrom = w.replicate()
			second.store(w.contents(""))
			atLevel(cluster.Level5, second.boot)
			second.put(0, "x")
			second.expectRows("0a 1b 2x")
			second.awaitIndependence()
			for rows := int64(3); rows < 9; rows++ {
				w.put(0, "c")
				w.await("the row", func() bool { return w.table().Rows == rows })
			}
			if level == cluster.Level6 {
				second.restartAtLevel6()
			}
			second.takePoint()
			w.keepOnlyTables()
			w.store(second.objects()) // as a replication back to the original prefix does
			third := w.successor(1)
			third.c.UseObjectStore(w.c.Objects, w.prefix()+"-third")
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
			w := newTableWithHistory(t, level)
			w.takePoint()
			second := w.successor(1)
			second.c.UseObjectStore(w.c.Objects, w.prefix()+"-second")
			second.c.Nodes[0].Settings.RestoreFrom = w.replicate()
			second.store(w.contents(""))
			atLevel(level, second.boot)
			second.put(0, "x")
			second.expectRows("0a 1b 2x")
			second.awaitIndependence()
			for rows := int64(3); rows < 9; rows++ {
				w.put(0, "c")
				w.await("the row", func() bool { return w.table().Rows == rows })
			}
			second.trim("t", 3)
			second.takePoint()
			second.c.Nodes[0].Crash()
			second.store(w.contents(""))
			third := second.successor(1)
			third.c.UseObjectStore(w.c.Objects, w.prefix()+"-third")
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
	w := newTableWithHistory(t, cluster.Level5)
	w.takePoint()
	second := w.successor(1)
	second.store(w.contents(""))
	atLevel(cluster.Level5, second.boot)
	second.put(0, "x")
	second.expectRows("0a 1b 2x")
	second.awaitIndependence()
	for rows := int64(3); rows < 9; rows++ {
		w.put(0, "c")
		w.await("the row", func() bool { return w.table().Rows == rows })
	}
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
	third := w.successor(1)
	third.c.UseObjectStore(w.c.Objects, w.prefix()+"-third")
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
