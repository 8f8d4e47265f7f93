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
	"chronik/protocol/iceberg"
)

// keepOnlyTables deletes all else from the cluster's prefix.
func (w lakeScene) keepOnlyTables() {
	err := objectstore.Walk(w.t.Context(), w.bucket(), "", func(o objectstore.Object) error {
		if strings.HasPrefix(o.Key, cluster.TablesDir) {
			return nil
		}
		return w.bucket().Delete(w.t.Context(), o.Key)
	})
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w lakeScene) emptyPrefix() {
	err := objectstore.Walk(w.t.Context(), w.bucket(), "", func(o objectstore.Object) error {
		return w.bucket().Delete(w.t.Context(), o.Key)
	})
	if err != nil {
		w.t.Fatal(err)
	}
}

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

// replicaSuccessor copies the cluster's prefix, lets lose delete from it, and prepares to restore the copy into it.
func (w lakeScene) replicaSuccessor(lose func()) lakeScene {
	replica := w.successor(1)
	err := objectstore.Walk(w.t.Context(), w.bucket(), "", func(o objectstore.Object) error {
		data, err := w.bucket().Get(w.t.Context(), o.Key, o.Size)
		replica.store(map[string][]byte{o.Key: data})
		return err
	})
	if err != nil {
		w.t.Fatal(err)
	}
	lose()

	next := w.successor(1)
	next.c.UseObjectStore(w.c.Objects, w.prefix())
	next.c.Nodes[0].Settings.RestoreFrom = replica.prefix()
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
	replica := w.replicaSuccessor(func() {}).c.Nodes[0].Settings.RestoreFrom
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
