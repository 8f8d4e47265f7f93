//go:build e2e

package simtest

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/iceberg"
	"chronik/protocol/must"
)

// catalogFixture is a fixture with an outside catalog.
type catalogFixture struct {
	fixture
	outside *actortest.OutsideCatalog
}

func (w fixture) bootWithCatalog(o *actortest.OutsideCatalog) catalogFixture {
	for _, n := range w.c.Nodes {
		n.Settings.Kafka["iceberg.catalog.uri"], n.Exchange = "http://catalog.invalid", o.Exchange
	}
	w.Boot()
	return catalogFixture{w, o}
}

func newPublishedTable(t *testing.T, nodes int, configs ...string) catalogFixture {
	x := prepareCluster(t, nodes)
	w := x.bootWithCatalog(actortest.NewOutsideCatalog(t, x.c.Objects))
	w.AwaitWritable()
	w.createTable(layout{partitions: 1, replicas: nodes}, configs...)
	w.put("a")
	w.expectRows(byOffset{0: {"a"}})
	w.expectPublished("t")
	return w
}

// expectPublished waits until the catalog has only the current snapshot of topic t's table, or else of the only table.
func (w catalogFixture) expectPublished(name string) {
	w.t.Helper()
	w.c.RunFor(2 * time.Second)
	w.Await("the publication of "+name, func() bool {
		table, entry := w.table(), w.outside.Tables[name]
		if topic := w.Newest().Topics["t"]; topic != nil {
			table = w.Newest().Tables[topic.StoredAs()]
		}
		if entry == nil || len(w.outside.Tables) > 1 || w.HasCondition(health.TableUnpublished) || entry.Location+"/" != w.prefix()+"/"+table.Dir() {
			return false
		}
		opened, err := iceberg.Open(actortest.TableFiles{Store: w.c.Objects.At(w.prefix()), Dir: table.Dir()}, table.Metadata)
		return err == nil && opened.Snapshot() == entry.Refs["main"].ID
	})
}

func (w catalogFixture) publishAll() {
	w.command(message.CmdPublishTables, must.JSON(message.PublishTables{Store: w.prefix()}))
}

func (w catalogFixture) replaceEntry(topic string) {
	w.command(message.CmdPublishTables, must.JSON(message.PublishTables{Store: w.prefix(), Topic: topic, Replace: true}))
}

func TestOutsideTableFollowsItsTopic(t *testing.T) {
	w := newPublishedTable(t, threeNodes)
	w.SetConfigs("t", config.TableName+"=renamed")
	w.expectPublished("renamed")
	w.SetConfigs("t", config.TableName+"=t")
	w.expectPublished("t")

	w.outside.Down = true // until the files are gone
	w.drop()
	w.awaitProblem(health.TableUnpublished, "still has the obsolete table t")
	w.outside.Down = false
	w.expectPublished("t")

	w.deleteTopic()
	w.expectPublished("t")
	stranded := w.table().ID()
	w.createTable(layout{partitions: 1, replicas: 3})
	w.put("b")
	w.expectPublished("t")
	w.command(message.CmdAttachTable, must.JSON(message.AttachTable{Table: stranded, Topic: w.Newest().Topics["t"].StoredAs()}))
	w.expectPublished("t")
	if location := w.outside.Tables["t"].Location; !strings.Contains(location, stranded.String()) {
		t.Fatalf("after attaching, the entry points to %s", location)
	}

	w.deleteTopic()
	w.outside.Down = true // until the tables are forgotten
	for _, table := range w.Newest().SortedTables() {
		w.command(message.CmdDropTable, must.JSON(message.DropTable{Topic: table.Topic, Home: table.Home, Generation: table.Generation}))
	}
	w.Await("the end of the tables", func() bool { return w.table() == nil })
	w.RestartAll()
	w.outside.Down = false
	w.Await("the drop", func() bool { return len(w.outside.Tables) == 0 && len(w.Newest().Outside.Entries) == 0 })
}

func TestForeignOutsideTableStays(t *testing.T) {
	w := newPublishedTable(t, oneNode)
	foreign := w.outside.Tables["t"]
	foreign.UUID, foreign.Location = "other", "s3://other/table"
	w.SetConfigs("t", config.TableName+"=renamed")
	w.c.RunFor(time.Second)
	w.SetConfigs("t", config.TableName+"=t")
	w.publishAll()
	w.AwaitRemedy(health.TableUnpublished, remedy.ReplaceEntry)
	if w.outside.Tables["t"] != foreign {
		t.Fatal("another table was dropped")
	}
	w.replaceEntry("t")
	w.expectPublished("t")
}

func TestOutsideTableOfACopy(t *testing.T) {
	restore := func(w catalogFixture) catalogFixture {
		w.TakePoint()
		x := fixtureOf(w.t, actortest.NewScene(w.t, 2, oneNode, w.c.Objects, actortest.CopiedStoreURL))
		x.c.Nodes[0].Skew, x.c.Nodes[0].Settings.RestoreFrom = w.c.Now, actortest.ObjectStoreURL
		return x.bootWithCatalog(w.outside)
	}
	for name, start := range map[string]func(catalogFixture) catalogFixture{
		"restored":              restore,
		"restored from level 5": restore,
		"restored at level 5": func(w catalogFixture) (next catalogFixture) {
			w.CopyObjects(cluster.TablesDir)
			actortest.AtLevel(cluster.Level5, func() { next = restore(w) })
			return next
		},
		"copied with its store": func(w catalogFixture) catalogFixture {
			w.CopyObjects("")
			x := w.clone()
			x.c.Nodes[0].Settings.ObjectStore = actortest.CopiedStoreURL
			return x.bootWithCatalog(w.outside)
		},
	} {
		t.Run(name, func(t *testing.T) {
			var w catalogFixture
			level := cluster.MaxLevel
			if strings.HasSuffix(name, "level 5") {
				level = cluster.Level5
			}
			actortest.AtLevel(level, func() { w = newPublishedTable(t, oneNode) })
			w.put("b") // its commit records the published snapshot
			w.expectPublished("t")
			next := start(w)
			before := w.outside.Requests
			next.put("x")
			next.expectRows(byOffset{0: {"a"}, 1: {"b"}, 2: {"x"}})
			next.replaceEntry("t")
			next.AwaitRemedy(health.TableUnpublished, remedy.PublishTables)
			if w.outside.Requests != before {
				t.Fatal("the copy has contacted the catalog")
			}
			w.put("c")
			w.expectPublished("t")

			next.publishAll()
			next.expectPublished("t")
			w.put("d")
			w.AwaitRemedy(health.TableUnpublished, remedy.ReplaceEntry)

			w.replaceEntry("t") // the way back
			w.expectPublished("t")
			next.put("y")
			next.AwaitRemedy(health.TableUnpublished, remedy.ReplaceEntry)
			w.expectPublished("t")
			if recorded := w.Newest().Outside; level == cluster.Level5 && recorded.Store != "" {
				t.Errorf("level 5 has recorded %+v", recorded)
			}
			if raised := next.Newest().AtLeast(cluster.Level6); raised == (name == "restored at level 5") {
				t.Errorf("the copy is at level 6: %v", raised)
			}
		})
	}
}

func TestOutsideTableKeepsNoExpiredRows(t *testing.T) {
	w := newPublishedTable(t, oneNode, config.TableRetention+"=20000", config.TableSnapshots+"=1000")
	w.outside.Down = true
	w.Await("the deletion of the expired file", func() bool {
		return w.table().Rows == 0 && !slices.ContainsFunc(w.files(), func(key string) bool { return strings.HasSuffix(key, ".parquet") })
	})
	w.outside.Down = false
	w.put("b")
	w.expectPublished("t")
}

func TestOutsideTableOfADeletedTopicExpires(t *testing.T) {
	w := newPublishedTable(t, oneNode, config.TableRetention+"=20000", config.TableSnapshots+"=1000")
	w.deleteTopic()
	w.Await("the expiry", func() bool { return w.table().Rows == 0 })
	w.expectPublished("t")
}

func TestOutsideTableKeepsNoErasedRows(t *testing.T) {
	w := newPublishedTable(t, oneNode)
	entry := w.outside.Tables["t"]
	for _, event := range []func(){func() {}, w.RestartAll, w.deleteTopic} {
		w.putRecord(0, batch.Record{Key: []byte("k"), Value: []byte("b")})
		w.expectPublished("t")
		published := entry.Refs["main"].ID
		w.outside.Down = true
		event()
		w.c.RunFor(5 * time.Second)
		w.expectTask(w.erase("k"), taskResult{rows: 1})
		metadata, err := w.outside.Read(w.prefix() + "/" + w.table().Dir() + w.table().Metadata)
		if err != nil || bytes.Contains(metadata, fmt.Append(nil, `"snapshot-id":`, published)) {
			t.Fatalf("the published snapshot is kept (%v)", err)
		}
		w.outside.Down = false
		w.expectPublished("t")
	}
}

func TestOutsideTableOfARestoredTopic(t *testing.T) {
	w := newPublishedTable(t, oneNode)
	w.SetConfigs("t", config.TableName+"=named")
	w.expectPublished("named")
	original := w.outside.Tables["named"]
	w.TakePoint()
	w.RestoreTopic("t", "beside", time.Time{})
	w.Await("its own entry", func() bool { return w.outside.Tables["beside"] != nil })
	w.deleteTopic()
	w.RestoreTopic("t", "again", time.Time{})
	w.c.RunFor(5 * time.Second)
	if name := w.Newest().Topics["again"].TableName(); name != "named" || w.outside.Tables[name] != original {
		t.Errorf("the table is named %s, and the catalog has %v", name, w.outside.Tables)
	}
}

func TestOutsideTakeoverOutlastsTheUpgrade(t *testing.T) {
	var w catalogFixture
	actortest.AtLevel(cluster.Level5, func() { w = newPublishedTable(t, oneNode) })
	w.outside.Down = true
	w.replaceEntry("t")
	w.restartAtLevel6()
	w.Await("the pending entry", func() bool { return w.Newest().Outside.Entries["t"].Replace })
	w.outside.Down = false
	w.Await("the takeover", func() bool { return !w.Newest().Outside.Entries["t"].Replace })
	w.expectPublished("t")
}
