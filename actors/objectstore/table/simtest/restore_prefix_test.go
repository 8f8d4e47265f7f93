//go:build e2e

package simtest

import (
	"maps"
	"path"
	"strings"
	"testing"
	"time"

	"chronik/actors"
	"chronik/actors/actortest"
	"chronik/actors/cluster"
	"chronik/actors/env"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/actors/objectstore/restore"
	"chronik/protocol/config"
)

// TestRestoreRefusesTablesOfDrill: the drill's rows would take the place of those that the point has.
func TestRestoreRefusesTablesOfDrill(t *testing.T) {
	w := newTableWithHistory(t, cluster.MaxLevel)
	w.TakePoint()
	drill := w.successor(oneNode)
	drill.Boot()
	drill.put("x")
	drill.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"x"}})
	drill.keepOnlyTables()
	w.successor(oneNode).expectPrefixRefused()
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

// TestRestoreBesideOriginalTables: a replica of the bucket is restored into the original prefix, which has kept its tables.
// A second restore must not continue what the first has added to them.
func TestRestoreBesideOriginalTables(t *testing.T) {
	w := newTableWithHistory(t, cluster.MaxLevel)
	w.TakePoint()
	next := w.replicaSuccessor(w.keepOnlyTables)
	next.Boot()
	next.put("x")
	next.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"x"}})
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
	next.put("x")
	next.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"x"}})
}

// TestRestoreBesideLaterVersions: the original prefix has versions from after the point, which an erasure rules out.
func TestRestoreBesideLaterVersions(t *testing.T) {
	w := newTableWithHistory(t, cluster.MaxLevel)
	w.putKeys("k")
	w.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"k"}})
	w.TakePoint()
	w.erase("key-k")
	w.put("c")
	w.expectRows(byOffset{0: {"a"}, 1: {"b"}, 3: {"c"}})
	next := w.replicaSuccessor(w.keepOnlyTables)
	next.Boot()
	next.put("x")
	next.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"k"}, 3: {"x"}})
}

// TestRestoreKeepsVersionsThatSourceLacks: the copy in the new prefix is more recent than the old prefix.
func TestRestoreKeepsVersionsThatSourceLacks(t *testing.T) {
	w := newTableWithHistory(t, cluster.MaxLevel)
	w.TakePoint()
	replica := w.replicate()
	before := w.contents("")
	w.put("c")
	w.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"c"}})
	later := w.contents("")

	next := w.successorAt(w.prefix()+"-third", replica)
	next.store(later)
	next.Boot()
	next.put("x")
	next.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"x"}})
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
		w.put("c")
		w.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"c"}})
		w.keepOnlyTables()
	})
	next.Boot()
	next.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"c"}})
}

// TestFailBackBelowLevel6: the original prefix has old versions that the second cluster has swept.
func TestFailBackBelowLevel6(t *testing.T) {
	w := newTableWithHistory(t, cluster.Level5)
	w.TakePoint()
	actortest.AtLevel(cluster.Level5, func() {
		second := w.successor(oneNode)
		second.store(w.contents(""))
		second.Boot()
		second.put("x")
		second.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"x"}})
		second.AwaitIndependence()
		second.c.RunFor(2 * time.Minute)
		second.TakePoint()
		w.keepOnlyTables()
		back := second.successorAt(w.prefix(), second.prefix())
		back.store(second.contents(""))
		back.Boot()
		back.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"x"}})
	})
}

// TestFailBackRefusesRowsThatSourceLacks: the original, below level 6, got a row that the second cluster never had.
func TestFailBackRefusesRowsThatSourceLacks(t *testing.T) {
	w := newTableWithHistory(t, cluster.Level5)
	w.TakePoint()
	replica := w.replicate()
	w.put("c")
	w.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"c"}})
	second := w.successorAt(w.prefix()+"-second", replica)
	second.Boot()
	second.expectRows(byOffset{0: {"a"}, 1: {"b"}})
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
	w.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"k"}})
	w.TakePoint()
	next := w.restored(restoreOptions{})
	next.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"k"}})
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
	other := first.restored(restoreOptions{})
	other.expectRows(byOffset{0: {"a"}, 1: {"b"}})
	w := newTable(t, oneNode)
	w.put("x")
	w.expectRows(byOffset{0: {"x"}})
	for key, data := range other.contents("") {
		w.store(map[string][]byte{w.table().Root() + "000001/" + path.Base(key): data})
	}
	w.drop()
	w.expectRows(byOffset{0: {"a", "x"}, 1: {"b"}})
	w.TakePoint()
	w.put("y")
	w.expectRows(byOffset{0: {"a", "x"}, 1: {"b", "y"}})
	w.restored(restoreOptions{}).expectRows(byOffset{0: {"a", "x"}, 1: {"b", "y"}})
}

// TestAdoptionInOriginalPrefix: the table was started after the point, and its unused files come with it.
func TestAdoptionInOriginalPrefix(t *testing.T) {
	w := startCluster(t, oneNode)
	w.createTopic(nil)
	w.TakePoint()
	w.keepOldFiles()
	w.SetConfigs("t", config.TableEnable+"=true", config.TableInterval+"=500", config.TableSnapshots+"=1000")
	w.put("a")
	w.expectRows(byOffset{0: {"a"}})
	w.put("b")
	w.expectRows(byOffset{0: {"a"}, 1: {"b"}})
	next := w.replicaSuccessor(w.keepOnlyTables)
	w.healStore()
	next.Boot()
	next.SetConfigs("t", config.TableEnable+"=true", config.TableInterval+"=500")
	next.put("x")
	next.expectRows(byOffset{0: {"a", "x"}, 1: {"b"}})
	next.c.RunFor(2 * time.Minute)
	next.expectNotReported(health.SweepBlocked)
}
