package simtest

import (
	"maps"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/actors"
	"chronik/actors/actortest"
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
func (w fixture) deleteObjects(keepTables bool) {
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

func (w fixture) keepOnlyTables() { w.deleteObjects(true) }
func (w fixture) emptyPrefix()    { w.deleteObjects(false) }

// TestRestoreRefusesTablesOfDrill: the drill's rows would take the place of those that the point has.
func TestRestoreRefusesTablesOfDrill(t *testing.T) {
	w := newTableWithHistory(t, cluster.MaxLevel)
	w.TakePoint()
	drill := w.successor(1)
	drill.Boot()
	drill.put(0, "x")
	drill.expectRows("0a 1b 2x")
	drill.keepOnlyTables()
	w.successor(1).expectPrefixRefused()
}

func (w fixture) expectPrefixRefused() {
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
func (w fixture) objects() map[string][]byte {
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
func (w fixture) replicate() string {
	replica := w.successor(1)
	replica.store(w.objects())
	return replica.prefix()
}

// successorAt prepares a node with the prefix url that restores the newest point of source.
func (w fixture) successorAt(url, source string) fixture {
	next := w.successor(1)
	next.c.UseObjectStore(w.c.Objects, url)
	next.c.Nodes[0].Settings.RestoreFrom = source
	return next
}

// replicaSuccessor copies the cluster's prefix, lets lose delete from it, and prepares to restore the copy into it.
func (w fixture) replicaSuccessor(lose func()) fixture {
	replica := w.replicate()
	lose()
	return w.successorAt(w.prefix(), replica)
}

// TestRestoreBesideOriginalTables: a replica of the bucket is restored into the original prefix, which has kept its tables.
// A second restore must not continue what the first has added to them.
func TestRestoreBesideOriginalTables(t *testing.T) {
	w := newTableWithHistory(t, cluster.MaxLevel)
	w.TakePoint()
	next := w.replicaSuccessor(w.keepOnlyTables)
	next.Boot()
	next.put(0, "x")
	next.expectRows("0a 1b 2x")
	next.keepOnlyTables()

	again := w.successorAt(w.prefix(), next.c.Nodes[0].Settings.RestoreFrom)
	again.expectPrefixRefused()
}

// TestRestoreIntoEmptiedOriginalPrefix: the table keeps its location, but needs new manifests all the same.
func TestRestoreIntoEmptiedOriginalPrefix(t *testing.T) {
	w := newTableWithHistory(t, cluster.MaxLevel)
	w.TakePoint()
	next := w.replicaSuccessor(w.emptyPrefix)
	next.Boot()
	next.put(0, "x")
	next.expectRows("0a 1b 2x")
}

// TestRestoreBesideLaterVersions: the original prefix has versions from after the point, which an erasure rules out.
func TestRestoreBesideLaterVersions(t *testing.T) {
	w := newTableWithHistory(t, cluster.MaxLevel)
	w.putKeys("k")
	w.expectRows("0a 1b 2k")
	w.TakePoint()
	w.erase("key-k")
	w.put(0, "c")
	w.expectRows("0a 1b 3c")
	next := w.replicaSuccessor(w.keepOnlyTables)
	next.Boot()
	next.put(0, "x")
	next.expectRows("0a 1b 2k 3x")
}

// TestRestoreKeepsVersionsThatSourceLacks: the copy in the new prefix is more recent than the old prefix.
func TestRestoreKeepsVersionsThatSourceLacks(t *testing.T) {
	w := newTableWithHistory(t, cluster.MaxLevel)
	w.TakePoint()
	replica := w.replicate()
	before := w.contents("")
	w.put(0, "c")
	w.expectRows("0a 1b 2c")
	later := w.contents("")

	next := w.successorAt(w.prefix()+"-third", replica)
	next.store(later)
	next.Boot()
	next.put(0, "x")
	next.expectRows("0a 1b 2x")
	maps.DeleteFunc(later, func(key string, _ []byte) bool { return before[key] != nil })
	next.expectKept(later)
	next.drop()
	next.expectKept(later)
	if rows, err := actortest.TableRows(next.bucket(), w.table()); len(rows) != 3 {
		t.Errorf("the copy has %d rows, want 3: %v", len(rows), err)
	}
}

// TestRestoreFromLaggingReplicaBelowLevel6: such a point continues from the newest version, as in release 0.4.0.
func TestRestoreFromLaggingReplicaBelowLevel6(t *testing.T) {
	w := newTableWithHistory(t, cluster.Level5)
	w.TakePoint()
	next := w.replicaSuccessor(func() {
		w.put(0, "c")
		w.expectRows("0a 1b 2c")
		w.keepOnlyTables()
	})
	next.Boot()
	next.expectRows("0a 1b 2c")
}

// TestFailBackBelowLevel6: the original prefix has old versions that the second cluster has swept.
func TestFailBackBelowLevel6(t *testing.T) {
	w := newTableWithHistory(t, cluster.Level5)
	w.TakePoint()
	actortest.AtLevel(cluster.Level5, func() {
		second := w.successor(1)
		second.store(w.contents(""))
		second.Boot()
		second.put(0, "x")
		second.expectRows("0a 1b 2x")
		second.AwaitIndependence()
		second.c.RunFor(2 * time.Minute)
		second.TakePoint()
		w.keepOnlyTables()
		back := second.successorAt(w.prefix(), second.prefix())
		back.store(second.contents(""))
		back.Boot()
		back.expectRows("0a 1b 2x")
	})
}

// TestFailBackRefusesRowsThatSourceLacks: the original, below level 6, got a row that the second cluster never had.
func TestFailBackRefusesRowsThatSourceLacks(t *testing.T) {
	w := newTableWithHistory(t, cluster.Level5)
	w.TakePoint()
	replica := w.replicate()
	w.put(0, "c")
	w.expectRows("0a 1b 2c")
	second := w.successorAt(w.prefix()+"-second", replica)
	second.Boot()
	second.expectRows("0a 1b")
	second.AwaitIndependence()
	second.TakePoint()
	w.keepOnlyTables()
	back := second.successorAt(w.prefix(), second.prefix())
	back.expectPrefixRefused()
}

// TestCopiedLeftoversKeepNoErasedRows: an old version of the restored history is copied in, and names the erased file.
func TestCopiedLeftoversKeepNoErasedRows(t *testing.T) {
	w := newTableWithHistory(t, cluster.MaxLevel)
	w.putKeys("k")
	w.expectRows("0a 1b 2k")
	w.TakePoint()
	next := w.restored(false)
	next.expectRows("0a 1b 2k")
	next.AwaitIndependence()
	files := next.filesWith(".parquet")
	next.store(w.contents(""))
	next.AwaitRemedy(health.SweepBlocked, remedy.DropTable)
	next.erase("key-k")
	next.awaitDeletion(files[len(files)-1])
}

// TestRestoreOfImportedTable: the table's versions have had two clusters' signatures.
func TestRestoreOfImportedTable(t *testing.T) {
	first := newTableWithHistory(t, cluster.MaxLevel)
	first.TakePoint()
	other := first.restored(false)
	other.expectRows("0a 1b")
	w := newTable(t, 1)
	w.put(0, "x")
	w.expectRows("0x")
	for key, data := range other.contents("") {
		w.store(map[string][]byte{w.table().Root() + "000001/" + path.Base(key): data})
	}
	w.drop()
	w.expectRows("0a 0x 1b")
	w.TakePoint()
	w.put(0, "y")
	w.expectRows("0a 0x 1b 1y")
	w.restored(false).expectRows("0a 0x 1b 1y")
}

// TestAdoptionInOriginalPrefix: the table was started after the point, and its unused files come with it.
func TestAdoptionInOriginalPrefix(t *testing.T) {
	w, created := startCluster(t, 1), false
	w.client.CreateTopicWith("t", 1, 1, nil, func() { created = true })
	w.Await("the topic", func() bool { return created })
	w.TakePoint()
	w.keepOldFiles()
	w.SetConfigs("t", config.TableEnable+"=true", config.TableInterval+"=500", config.TableSnapshots+"=1000")
	w.put(0, "a")
	w.expectRows("0a")
	w.put(0, "b")
	w.expectRows("0a 1b")
	next := w.replicaSuccessor(w.keepOnlyTables)
	w.c.Objects.Before = nil
	next.Boot()
	next.SetConfigs("t", config.TableEnable+"=true", config.TableInterval+"=500")
	next.put(0, "x")
	next.expectRows("0a 0x 1b")
	next.c.RunFor(2 * time.Minute)
	next.ExpectCondition(health.SweepBlocked, false)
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

func (w fixture) expectKept(files map[string][]byte) {
	w.t.Helper()
	w.AwaitRemedy(health.SweepBlocked, remedy.DropTable)
	w.c.RunFor(5 * time.Minute)
	kept := w.files()
	for key := range files {
		if !slices.Contains(kept, key) {
			w.t.Errorf("%s was deleted", key)
		}
	}
}
