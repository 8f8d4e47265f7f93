package actortest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/actors/cluster"
	"chronik/actors/env"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/iceberg"
	"chronik/protocol/must"
)

// outsideCatalog is a REST catalog with one namespace, for tables whose columns do not change.
type outsideCatalog struct {
	t        *testing.T
	stores   *ObjectStores
	tables   map[string]*outsideTable
	down     bool
	requests int
}

type outsideSnapshot struct {
	ID       int64 `json:"snapshot-id"`
	Sequence int64 `json:"sequence-number"`
}

type outsideTable struct {
	UUID         string `json:"table-uuid"`
	LastSequence int64  `json:"last-sequence-number"`
	SchemaID     int    `json:"current-schema-id"`
	SpecID       int    `json:"default-spec-id"`
	Location     string
	Schemas      json.RawMessage
	Properties   map[string]string
	Refs         map[string]outsideSnapshot
	Snapshots    []outsideSnapshot

	file string
}

func newOutsideCatalog(t *testing.T, stores *ObjectStores) *outsideCatalog {
	return &outsideCatalog{t: t, stores: stores, tables: map[string]*outsideTable{}}
}

func (o *outsideCatalog) read(url string) ([]byte, error) {
	store, key, _ := strings.Cut(url, "/"+cluster.TablesDir)
	return o.stores.At(store).Get(o.t.Context(), cluster.TablesDir+key, 1<<20)
}

func (o *outsideCatalog) exchange(r *http.Request) (env.HTTPResponse, error) {
	var request struct {
		Name    string
		File    string `json:"metadata-location"`
		Updates []struct {
			Action, Location string
			Snapshot         outsideSnapshot
			Updates          map[string]string
		}
	}
	_ = json.NewDecoder(r.Body).Decode(&request) // most have no body
	o.requests++
	name := path.Base(r.URL.Path)
	table := o.tables[name]
	switch {
	case o.down:
		return env.HTTPResponse{Status: http.StatusServiceUnavailable}, nil
	case name == "config":
		return env.HTTPResponse{Status: http.StatusOK, Body: []byte("{}")}, nil
	case name == "register":
		table = &outsideTable{file: request.File}
		data, err := o.read(request.File)
		if err != nil || json.Unmarshal(data, table) != nil || o.tables[request.Name] != nil {
			return env.HTTPResponse{Status: http.StatusConflict}, nil
		}
		o.tables[request.Name] = table
	case table == nil:
		return env.HTTPResponse{Status: http.StatusNotFound}, nil
	case r.Method == http.MethodDelete:
		if r.URL.Query().Get("purgeRequested") != "false" {
			o.t.Errorf("%s purges", r.URL)
		}
		delete(o.tables, name)
		return env.HTTPResponse{Status: http.StatusNoContent}, nil
	}
	if _, err := o.read(table.file); err != nil {
		return env.HTTPResponse{Status: http.StatusInternalServerError, Body: []byte("cannot open " + table.file)}, nil
	}
	for _, u := range request.Updates {
		maps.Copy(table.Properties, u.Updates)
		switch u.Action {
		case "add-snapshot":
			table.Snapshots = []outsideSnapshot{u.Snapshot}
			table.Refs["main"], table.LastSequence = u.Snapshot, u.Snapshot.Sequence
		case "set-location":
			table.Location = u.Location
		}
	}
	return env.HTTPResponse{Status: http.StatusOK, Body: must.JSON(map[string]*outsideTable{"metadata": table})}, nil
}

// publishingScene is a lakeScene with an outside catalog.
type publishingScene struct {
	lakeScene
	outside *outsideCatalog
}

func (o *outsideCatalog) boot(w *tieredCluster) publishingScene {
	for _, n := range w.c.Nodes {
		n.Settings.Kafka["iceberg.catalog.uri"], n.Exchange = "http://catalog.invalid", o.exchange
	}
	w.boot()
	return publishingScene{lakeScene{w}, o}
}

func newPublishingScene(t *testing.T, nodes int, configs ...string) publishingScene {
	x := newRestoreCluster(t, 1, nodes, nil, ObjectStoreURL)
	w := newOutsideCatalog(t, x.c.Objects).boot(&tieredCluster{lossClients: x})
	w.awaitWritable()
	w.createTable(1, nodes, configs...)
	w.put(0, "a")
	w.expectRows("0a")
	w.expectPublished("t")
	return w
}

func (w publishingScene) store() string { return w.c.Nodes[0].Settings.ObjectStore }

// expectPublished waits until the catalog has only the current snapshot of topic t's table, or else of the only table.
func (w publishingScene) expectPublished(name string) {
	w.t.Helper()
	w.c.RunFor(2 * time.Second)
	w.await("the publication of "+name, func() bool {
		table, entry := w.table(), w.outside.tables[name]
		if topic := w.newest().Topics["t"]; topic != nil {
			table = w.newest().Tables[topic.StoredAs()]
		}
		if entry == nil || len(w.outside.tables) > 1 || w.has(health.TableUnpublished) || entry.Location+"/" != w.store()+"/"+table.Dir() {
			return false
		}
		opened, err := iceberg.Open(tableFiles{w.c.Objects.At(w.store()), table.Dir()}, table.Metadata)
		return err == nil && opened.Snapshot() == entry.Refs["main"].ID
	})
}

func (w publishingScene) publish(topic string, replace bool) {
	w.command(message.CmdPublishTables, must.JSON(message.PublishTables{Store: w.store(), Topic: topic, Replace: replace}))
}

func TestOutsideTableFollowsItsTopic(t *testing.T) {
	w := newPublishingScene(t, 3)
	w.setConfigs("t", config.TableName+"=renamed")
	w.expectPublished("renamed")
	w.setConfigs("t", config.TableName+"=t")
	w.expectPublished("t")

	w.outside.down = true // until the files are gone
	w.drop()
	w.c.awaitProblem(t, health.TableUnpublished, "still has the obsolete table t")
	w.outside.down = false
	w.expectPublished("t")

	w.deleteTopic()
	w.expectPublished("t")
	stranded := w.table().ID()
	w.createTable(1, 3)
	w.put(0, "b")
	w.expectPublished("t")
	w.command(message.CmdAttachTable, must.JSON(message.AttachTable{Table: stranded, Topic: w.newest().Topics["t"].StoredAs()}))
	w.expectPublished("t")
	if location := w.outside.tables["t"].Location; !strings.Contains(location, stranded.String()) {
		t.Fatalf("after attaching, the entry points to %s", location)
	}

	w.deleteTopic()
	w.outside.down = true // until the tables are forgotten
	for _, table := range w.newest().SortedTables() {
		w.command(message.CmdDropTable, must.JSON(message.DropTable{Topic: table.Topic, Home: table.Home, Generation: table.Generation}))
	}
	w.await("the end of the tables", func() bool { return w.table() == nil })
	w.restartAll()
	w.outside.down = false
	w.await("the drop", func() bool { return len(w.outside.tables) == 0 && len(w.newest().Outside.Entries) == 0 })
}

func TestForeignOutsideTableStays(t *testing.T) {
	w := newPublishingScene(t, 1)
	foreign := w.outside.tables["t"]
	foreign.UUID, foreign.Location = "other", "s3://other/table"
	w.setConfigs("t", config.TableName+"=renamed")
	w.c.RunFor(time.Second)
	w.setConfigs("t", config.TableName+"=t")
	w.publish("", false)
	w.awaitRemedy(health.TableUnpublished, remedy.ReplaceEntry)
	if w.outside.tables["t"] != foreign {
		t.Fatal("another table was dropped")
	}
	w.publish("t", true)
	w.expectPublished("t")
}

const copiedStoreURL = "s3://simulated/copy"

// copyObjects copies the cluster's objects below a prefix to copiedStoreURL.
func (w *tieredCluster) copyObjects(prefix string) {
	store := w.c.Objects.At(w.c.Nodes[0].Settings.ObjectStore)
	for _, key := range storedKeys(store, prefix) {
		data, _ := store.Get(w.t.Context(), key, 1<<30)
		_ = w.c.Objects.At(copiedStoreURL).Put(w.t.Context(), key, int64(len(data)), bytes.NewReader(data))
	}
}

func TestOutsideTableOfACopy(t *testing.T) {
	restore := func(w publishingScene) publishingScene {
		w.takePoint()
		x := newRestoreCluster(w.t, 2, 1, w.c.Objects, copiedStoreURL)
		x.c.Nodes[0].Skew, x.c.Nodes[0].Settings.RestoreFrom = w.c.Now, ObjectStoreURL
		return w.outside.boot(&tieredCluster{lossClients: x})
	}
	for name, start := range map[string]func(publishingScene) publishingScene{
		"restored":              restore,
		"restored from level 5": restore,
		"restored at level 5": func(w publishingScene) (next publishingScene) {
			w.copyObjects(cluster.TablesDir)
			atLevel(cluster.Level5, func() { next = restore(w) })
			return next
		},
		"copied with its store": func(w publishingScene) publishingScene {
			w.copyObjects("")
			x := w.clone()
			x.c.Nodes[0].Settings.ObjectStore = copiedStoreURL
			return w.outside.boot(x)
		},
	} {
		t.Run(name, func(t *testing.T) {
			var w publishingScene
			level := cluster.MaxLevel
			if strings.HasSuffix(name, "level 5") {
				level = cluster.Level5
			}
			atLevel(level, func() { w = newPublishingScene(t, 1) })
			w.put(0, "b") // its commit records the published snapshot
			w.expectPublished("t")
			next := start(w)
			before := w.outside.requests
			next.put(0, "x")
			next.expectRows("0a 1b 2x")
			next.publish("t", true)
			next.awaitRemedy(health.TableUnpublished, remedy.PublishTables)
			if w.outside.requests != before {
				t.Fatal("the copy has contacted the catalog")
			}
			w.put(0, "c")
			w.expectPublished("t")

			next.publish("", false)
			next.expectPublished("t")
			w.put(0, "d")
			w.awaitRemedy(health.TableUnpublished, remedy.ReplaceEntry)

			w.publish("t", true) // the way back
			w.expectPublished("t")
			next.put(0, "y")
			next.awaitRemedy(health.TableUnpublished, remedy.ReplaceEntry)
			w.expectPublished("t")
			if recorded := w.newest().Outside; level == cluster.Level5 && recorded.Store != "" {
				t.Errorf("level 5 has recorded %+v", recorded)
			}
			if raised := next.newest().AtLeast(cluster.Level6); raised == (name == "restored at level 5") {
				t.Errorf("the copy is at level 6: %v", raised)
			}
		})
	}
}

func TestOutsideTableKeepsNoExpiredRows(t *testing.T) {
	w := newPublishingScene(t, 1, config.TableRetention+"=20000", config.TableSnapshots+"=1000")
	w.outside.down = true
	w.await("the deletion of the expired file", func() bool {
		return w.table().Rows == 0 && !slices.ContainsFunc(w.files(), func(key string) bool { return strings.HasSuffix(key, ".parquet") })
	})
	w.outside.down = false
	w.put(0, "b")
	w.expectPublished("t")
}

func TestOutsideTableOfADeletedTopicExpires(t *testing.T) {
	w := newPublishingScene(t, 1, config.TableRetention+"=20000", config.TableSnapshots+"=1000")
	w.deleteTopic()
	w.await("the expiry", func() bool { return w.table().Rows == 0 })
	w.expectPublished("t")
}

func TestOutsideTableKeepsNoErasedRows(t *testing.T) {
	w := newPublishingScene(t, 1)
	entry := w.outside.tables["t"]
	for _, event := range []func(){func() {}, w.restartAll, w.deleteTopic} {
		w.putRecord(0, batch.Record{Key: []byte("k"), Value: []byte("b")})
		w.expectPublished("t")
		published := entry.Refs["main"].ID
		w.outside.down = true
		event()
		w.c.RunFor(5 * time.Second)
		w.expectTask(w.erase("k"), 1, 0)
		metadata, err := w.outside.read(w.store() + "/" + w.table().Dir() + w.table().Metadata)
		if err != nil || bytes.Contains(metadata, fmt.Append(nil, `"snapshot-id":`, published)) {
			t.Fatalf("the published snapshot is kept (%v)", err)
		}
		w.outside.down = false
		w.expectPublished("t")
	}
}

func TestOutsideTableOfARestoredTopic(t *testing.T) {
	w := newPublishingScene(t, 1)
	w.setConfigs("t", config.TableName+"=named")
	w.expectPublished("named")
	original := w.outside.tables["named"]
	w.takePoint()
	w.restoreTopic("t", "beside", time.Time{})
	w.await("its own entry", func() bool { return w.outside.tables["beside"] != nil })
	w.deleteTopic()
	w.restoreTopic("t", "again", time.Time{})
	w.c.RunFor(5 * time.Second)
	if name := w.newest().Topics["again"].TableName(); name != "named" || w.outside.tables[name] != original {
		t.Errorf("the table is named %s, and the catalog has %v", name, w.outside.tables)
	}
}

func TestOutsideTakeoverOutlastsTheUpgrade(t *testing.T) {
	var w publishingScene
	atLevel(cluster.Level5, func() { w = newPublishingScene(t, 1) })
	w.outside.down = true
	w.publish("t", true)
	w.c.Nodes[0].Crash()
	w.boot()
	w.awaitWritable()
	w.command(message.CmdUpdateFeatures, must.JSON(message.UpdateFeatures{Features: []message.UpdateFeature{
		{Name: cluster.ChronikVersion, Level: int16(cluster.Level6), Type: 1}}}))
	w.await("the pending entry", func() bool { return w.newest().Outside.Entries["t"].Replace })
	w.outside.down = false
	w.await("the takeover", func() bool { return !w.newest().Outside.Entries["t"].Replace })
	w.expectPublished("t")
}
