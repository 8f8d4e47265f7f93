package simtest

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest"
	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/actors/objectstore"
	"chronik/protocol/config"
	"chronik/protocol/iceberg"
)

// TestLateCopyOfTable: both clusters have started a table since the point. Neither loses a file or a row.
func TestLateCopyOfTable(t *testing.T) {
	for _, c := range []struct {
		level       cluster.FeatureLevel
		theirs, own int // commits
		suffix      string
	}{{cluster.Level6, 4, 1, ""}, {cluster.Level6, 1, 4, ""}, {cluster.Level6, 1, 4, ".parquet"}, {cluster.Level6, 4, 1, ".parquet"},
		{cluster.Level5, 4, 1, ""}, {cluster.Level5, 1, 4, ""}, {cluster.Level5, 4, 1, ".parquet"}, {cluster.Level5, 1, 4, ".parquet"}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			fill := func(w fixture, value string, commits int) (rows []string) {
				w.SetConfigs("t", config.TableEnable+"=true", config.TableInterval+"=500")
				for i := range commits {
					w.put(0, value)
					rows = append(rows, fmt.Sprint(i, value))
					w.expectRows(strings.Join(rows, " "))
				}
				w.Trim("t", int64(commits))
				return rows
			}
			w, created := fixture{}, false
			actortest.AtLevel(c.level, func() { w = startCluster(t, 1) })
			w.client.CreateTopicWith("t", 1, 1, nil, func() { created = true })
			w.Await("the topic", func() bool { return created })
			w.TakePoint()
			theirs, next := fill(w, "a", c.theirs), w.successor(1)
			actortest.AtLevel(c.level, func() {
				next.Boot()
				next.AwaitIndependence()
			})
			own := fill(next, "x", c.own)
			next.store(w.contents(c.suffix))
			next.AwaitRemedy(health.SweepBlocked, remedy.DropTable)
			next.RestartAll()
			next.c.RunFor(10 * time.Second)
			next.expectRows(strings.Join(own, " "))
			for key := range w.contents(c.suffix) {
				if !slices.Contains(next.files(), key) {
					t.Fatalf("%s was deleted", key)
				}
				_ = next.bucket().Delete(t.Context(), key)
			}
			next.c.AwaitProblem(t, health.SweepBlocked, "")

			for key, data := range w.contents("") {
				next.store(map[string][]byte{next.table().Root() + "000001/" + path.Base(key): data})
			}
			next.drop()
			next.expectRows(strings.Join(theirs, " "))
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
		w.c.AwaitProblem(t, health.TableFilesMissing, key)
		w.LoseObjects(key)
		w.RestartAll()
		w.AwaitRemedy(health.TableFilesMissing, remedy.RepairTable)
		w.store(intact)
		w.c.AwaitProblem(t, health.TableFilesMissing, "")
	}
}

// TestRestoredClusterDeletesOnlyItsOwnFiles: a stranger among the old versions outlasts an erasure and a drop.
func TestRestoredClusterDeletesOnlyItsOwnFiles(t *testing.T) {
	w := newTable(t, 1)
	w.putKeys("ab")
	w.expectRows("0a 1b")
	w.TakePoint()
	next := w.successor(1)
	next.Boot()
	next.expectRows("0a 1b")
	dir, inherited := next.table().Dir(), next.filesWith(".parquet")
	stranger := dir + iceberg.DataFileName(1, w.c.Rand)
	next.store(map[string][]byte{stranger: []byte("x")})
	next.c.AwaitProblem(t, health.SweepBlocked, stranger)
	actortest.RunTableTask(next.c, next.client, admincall.EraseRows, actortest.TableTaskFor(next.c, next.table(), "key-a", "key-b"))
	next.awaitDeletion(inherited...)
	own := next.filesWith(".json")
	next.drop()
	next.awaitDeletion(own...)
	next.c.RunFor(10 * time.Second)
	next.c.AwaitProblem(t, health.SweepBlocked, stranger)
	next.remove(stranger)
	next.Await("the drop", func() bool { return !next.table().Dropping && len(actortest.StoredKeys(next.bucket(), dir)) == 0 })
}

func (w fixture) remove(keys ...string) {
	for _, key := range keys {
		if err := w.bucket().Delete(w.t.Context(), key); err != nil {
			w.t.Fatal(err)
		}
	}
}

func (w fixture) awaitDeletion(keys ...string) {
	w.t.Helper()
	w.Await(fmt.Sprint("the deletion of ", keys), func() bool {
		return !slices.ContainsFunc(w.files(), func(key string) bool { return slices.Contains(keys, key) })
	})
}

// TestRestoredClusterOwnsWhatItsVersionsName: release 0.4.0 wrote no ownership lists.
func TestRestoredClusterOwnsWhatItsVersionsName(t *testing.T) {
	w := newTableWithHistory(t, cluster.MaxLevel)
	w.TakePoint()
	next := w.successor(1)
	next.Boot()
	next.expectRows("0a 1b")
	next.failTables(objectstore.ErrUnavailable, objectstore.OpList)
	files := next.files()
	next.drop()
	next.remove(next.filesWith(".txt")...)
	next.c.Objects.Before = nil
	next.awaitDeletion(files...)
	next.Await("the drop", func() bool { return !next.table().Dropping })
}

// TestAbandonedTableCopyIsSwept: the source's newest version loses a file during the copy, so the point's is restored.
func TestAbandonedTableCopyIsSwept(t *testing.T) {
	w := newTableWithHistory(t, cluster.MaxLevel)
	w.TakePoint()
	w.put(0, "c")
	w.expectRows("0a 1b 2c")
	later := slices.Max(w.filesWith(".parquet"))
	w.c.Objects.Before = func(_ *actortest.Node, _ string, op objectstore.Operation, key string) error {
		if op == objectstore.OpPut && strings.HasSuffix(key, ".avro") {
			return objectstore.ErrUnavailable
		}
		return nil
	}
	next := w.successor(1)
	next.Boot()
	next.Await("the copy", func() bool { return slices.Contains(next.files(), later) })
	next.c.RunFor(time.Second)
	w.LoseObjects(later)
	next.RestartAll()
	w.c.Objects.Before = nil
	next.expectRows("0a 1b")
	next.awaitDeletion(later)
	next.ExpectCondition(health.SweepBlocked, false)
}
