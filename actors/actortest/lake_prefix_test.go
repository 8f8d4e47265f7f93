package actortest

import (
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
	"chronik/protocol/config"
	"chronik/protocol/iceberg"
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

// successorAt prepares a node with the prefix url that restores the newest point of source.
func (w lakeScene) successorAt(url, source string) lakeScene {
	next := w.successor(1)
	next.c.UseObjectStore(w.c.Objects, url)
	next.c.Nodes[0].Settings.RestoreFrom = source
	return next
}

// replicaSuccessor copies the cluster's prefix, lets lose delete from it, and prepares to restore the copy into it.
func (w lakeScene) replicaSuccessor(lose func()) lakeScene {
	replica := w.replicate()
	lose()
	return w.successorAt(w.prefix(), replica)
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

	again := w.successorAt(w.prefix(), next.c.Nodes[0].Settings.RestoreFrom)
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

	next := w.successorAt(w.prefix()+"-third", replica)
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
		back := second.successorAt(w.prefix(), second.prefix())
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
	second := w.successorAt(w.prefix()+"-second", replica)
	second.boot()
	second.expectRows("0a 1b")
	second.awaitIndependence()
	second.takePoint()
	w.keepOnlyTables()
	back := second.successorAt(w.prefix(), second.prefix())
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
