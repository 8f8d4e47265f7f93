//go:build e2e

package simtest

import (
	"fmt"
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
	"chronik/actors/objectstore"
	"chronik/protocol/config"
	"chronik/protocol/iceberg"
)

// TestLateCopyOfTable: both clusters have started a table since the point. Neither loses a file or a row.
func TestLateCopyOfTable(t *testing.T) {
	suite.Require(t, suite.Integration)
	for _, c := range []struct {
		level       cluster.FeatureLevel
		theirs, own int // commits
		suffix      string
	}{
		{level: cluster.Level6, theirs: 4, own: 1},
		{level: cluster.Level6, theirs: 1, own: 4},
		{level: cluster.Level6, theirs: 1, own: 4, suffix: ".parquet"},
		{level: cluster.Level6, theirs: 4, own: 1, suffix: ".parquet"},
		{level: cluster.Level5, theirs: 4, own: 1},
		{level: cluster.Level5, theirs: 1, own: 4},
		{level: cluster.Level5, theirs: 4, own: 1, suffix: ".parquet"},
		{level: cluster.Level5, theirs: 1, own: 4, suffix: ".parquet"},
	} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			fill := func(w fixture, value string, commits int) (rows byOffset) {
				w.SetConfigs("t", config.TableEnable+"=true", config.TableInterval+"=500")
				for i := range commits {
					w.put(value)
					rows = rows.with(i, value)
					w.expectRows(rows)
				}
				w.Trim("t", int64(commits))
				return rows
			}
			var w fixture
			actortest.AtLevel(c.level, func() { w = startCluster(t, oneNode) })
			w.createTopic(nil)
			w.TakePoint()
			theirs, next := fill(w, "a", c.theirs), w.successor(oneNode)
			actortest.AtLevel(c.level, func() {
				next.Boot()
				next.AwaitIndependence()
			})
			own := fill(next, "x", c.own)
			next.store(w.contents(c.suffix))
			next.AwaitRemedy(health.SweepBlocked, remedy.DropTable)
			next.RestartAll()
			next.c.RunFor(10 * time.Second)
			next.expectRows(own)
			for key := range w.contents(c.suffix) {
				if !slices.Contains(next.files(), key) {
					t.Fatalf("%s was deleted", key)
				}
				_ = next.bucket().Delete(t.Context(), key)
			}
			next.awaitResolved(health.SweepBlocked)

			for key, data := range w.contents("") {
				next.store(map[string][]byte{next.table().Root() + "000001/" + path.Base(key): data})
			}
			next.drop()
			next.expectRows(theirs)
		})
	}
}

// TestSweepFindsMissingTableFiles: the table is quiet, and its node may not have opened it since it started.
func TestSweepFindsMissingTableFiles(t *testing.T) {
	w := newTableWithHistory(t, cluster.MaxLevel)
	w.c.RunFor(5 * time.Second)
	intact := w.contents("")
	for _, key := range slices.Concat(w.filesWith(".parquet")[:1], w.filesWith(".avro"), []string{w.table().Dir() + w.table().Metadata}) {
		w.store(map[string][]byte{key: intact[key][:10]})
		w.awaitProblem(health.TableFilesMissing, key)
		w.LoseObjects(key)
		w.RestartAll()
		w.AwaitRemedy(health.TableFilesMissing, remedy.RepairTable)
		w.store(intact)
		w.awaitResolved(health.TableFilesMissing)
	}
}

// TestRestoredClusterDeletesOnlyItsOwnFiles: a stranger among the old versions outlasts an erasure and a drop.
func TestRestoredClusterDeletesOnlyItsOwnFiles(t *testing.T) {
	w := newTable(t, oneNode)
	w.putKeys("ab")
	w.expectRows(byOffset{0: {"a"}, 1: {"b"}})
	w.TakePoint()
	next := w.successor(oneNode)
	next.Boot()
	next.expectRows(byOffset{0: {"a"}, 1: {"b"}})
	dir, inherited := next.table().Dir(), next.filesWith(".parquet")
	stranger := dir + iceberg.DataFileName(1, w.c.Rand)
	next.store(map[string][]byte{stranger: []byte("x")})
	next.awaitProblem(health.SweepBlocked, stranger)
	next.erase("key-a", "key-b")
	next.awaitDeletion(inherited...)
	own := next.filesWith(".json")
	next.drop()
	next.awaitDeletion(own...)
	next.c.RunFor(10 * time.Second)
	next.awaitProblem(health.SweepBlocked, stranger)
	next.remove(stranger)
	next.Await("the drop", func() bool { return !next.table().Dropping && len(actortest.StoredKeys(next.bucket(), dir)) == 0 })
}

// TestRestoredClusterOwnsWhatItsVersionsName: release 0.4.0 wrote no ownership lists.
func TestRestoredClusterOwnsWhatItsVersionsName(t *testing.T) {
	w := newTableWithHistory(t, cluster.MaxLevel)
	w.TakePoint()
	next := w.successor(oneNode)
	next.Boot()
	next.expectRows(byOffset{0: {"a"}, 1: {"b"}})
	next.failTables(objectstore.ErrUnavailable, objectstore.OpList)
	files := next.files()
	next.drop()
	next.remove(next.filesWith(".txt")...)
	next.healStore()
	next.awaitDeletion(files...)
	next.Await("the drop", func() bool { return !next.table().Dropping })
}

// TestAbandonedTableCopyIsSwept: the source's newest version loses a file during the copy, so the point's is restored.
func TestAbandonedTableCopyIsSwept(t *testing.T) {
	w := newTableWithHistory(t, cluster.MaxLevel)
	w.TakePoint()
	w.put("c")
	w.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"c"}})
	later := slices.Max(w.filesWith(".parquet"))
	w.c.Objects.Before = func(_ *actortest.Node, _ string, op objectstore.Operation, key string) error {
		if op == objectstore.OpPut && strings.HasSuffix(key, ".avro") {
			return objectstore.ErrUnavailable
		}
		return nil
	}
	next := w.successor(oneNode)
	next.Boot()
	next.Await("the copy", func() bool { return slices.Contains(next.files(), later) })
	next.c.RunFor(time.Second)
	w.LoseObjects(later)
	next.RestartAll()
	w.healStore()
	next.expectRows(byOffset{0: {"a"}, 1: {"b"}})
	next.awaitDeletion(later)
	next.expectNotReported(health.SweepBlocked)
}
