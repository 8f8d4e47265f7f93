package iceberg

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/protocol/must"
)

// fakeCatalog has one table, and refuses what Apache Iceberg's catalog refuses.
type fakeCatalog struct {
	*fixture
	namespace  bool
	meta       *metadata
	calls      int
	loseAt     int    // the call whose response is lost, if not 0
	meddle     func() // runs before each commit
	last       int64
	unloadable string // the message with which loading fails
	drops      int
}

func (c *fakeCatalog) Do(method, path string, body []byte) (int, []byte, error) {
	status, response := c.serve(method+" "+path, body)
	c.calls++
	if c.calls == c.loseAt {
		return 0, nil, errInjected
	}
	return status, response, nil
}

func (c *fakeCatalog) serve(route string, body []byte) (int, []byte) {
	switch route {
	case "GET /v1/config?warehouse=a+b":
		return 200, []byte(`{"defaults":{"prefix":"x"},"overrides":{"prefix":"p"}}`)
	case "POST /v1/p/namespaces":
		c.namespace = true
		return 200, body
	case "POST /v1/p/namespaces/n%2F/register":
		if c.namespace {
			var request map[string]string
			c.ok(json.Unmarshal(body, &request))
			meta, err := decodeMetadata(c.dir.files[baseName(request["metadata-location"])])
			c.ok(err)
			c.meta = &meta
		}
	case "POST /v1/p/namespaces/n%2F/tables/t":
		if c.meddle != nil {
			c.meddle()
		}
		if !c.update(body) {
			return 409, []byte(`{"error":{"message":"requirement failed"}}`)
		}
	case "DELETE /v1/p/namespaces/n%2F/tables/t?purgeRequested=false":
		c.meta, c.unloadable = nil, ""
		c.drops++
		return 204, nil
	case "GET /v1/p/namespaces/n%2F/tables/t":
		if c.unloadable != "" {
			return 404, []byte(c.unloadable)
		}
	default:
		c.Fatalf("unexpected %s", route)
	}
	if c.meta == nil {
		return 404, nil
	}
	return 200, must.JSON(map[string]json.RawMessage{"metadata": c.meta.encode()})
}

func (c *fakeCatalog) update(body []byte) bool {
	var request struct {
		Requirements, Updates []struct {
			Type, Action, Location string
			SnapshotID             int64   `json:"snapshot-id"`
			SnapshotIDs            []int64 `json:"snapshot-ids"`
			SchemaID               int     `json:"current-schema-id"`
			Schema                 Schema
			Snapshot               snapshot
			Updates                map[string]string
		}
	}
	c.ok(json.Unmarshal(body, &request))
	m := c.meta
	for _, r := range request.Requirements {
		if (r.Type == "assert-ref-snapshot-id" && r.SnapshotID != m.current().ID) ||
			(r.Type == "assert-current-schema-id" && r.SchemaID != m.SchemaID) {
			return false
		}
	}
	for _, u := range request.Updates {
		switch u.Action {
		case "add-schema":
			u.Schema.ID = m.schema().ID + 1
			m.Schemas = append(m.Schemas, u.Schema)
			m.LastUpdated = c.now.UnixMilli()
		case "set-current-schema":
			m.SchemaID = m.schema().ID
		case "add-snapshot":
			if s := u.Snapshot; s.Sequence <= m.LastSequence || s.SchemaID > m.SchemaID || s.Time < m.LastUpdated-60_000 {
				c.Fatalf("invalid snapshot %+v", s)
			}
			m.Snapshots = append(m.Snapshots, u.Snapshot)
			m.LastSequence = u.Snapshot.Sequence
		case "set-snapshot-ref":
			m.SnapshotID = u.SnapshotID
		case "remove-snapshots":
			m.Snapshots = slices.DeleteFunc(m.Snapshots, func(s snapshot) bool { return slices.Contains(u.SnapshotIDs, s.ID) })
		case "set-location":
			m.Location = u.Location
		}
		for key, value := range u.Updates {
			m.Properties[key] = value
		}
	}
	return true
}

func (c *fakeCatalog) entry() Entry {
	return Entry{Catalog: c, Warehouse: "a b", Namespace: "n/", Name: "t"}
}

func (c *fakeCatalog) publish(t *Table) error {
	err := t.Publish(c.entry())
	if err == nil {
		c.last = t.Snapshot()
	}
	return err
}

func TestPublish(t *testing.T) {
	for seed := range uint64(8) {
		f := newFixture(t, seed)
		c := &fakeCatalog{fixture: f}
		for range 30 {
			for range f.rand.IntN(4) {
				change := Change{KeepSnapshot: c.last, ExpireBefore: f.now.Add(-2 * time.Hour)}
				switch f.rand.IntN(8) {
				case 0: // as erasing does, this ends the published snapshot
					change = Change{Append: []DataFile{f.file(1, epoch, epoch)}, ExpireBefore: f.now.Add(time.Hour)}
				case 1:
					change.Schema = new(testSchema(Long))
					change.Schema.Fields[0].Doc = strings.Repeat("\xff", int(f.table.Version()))
				case 2:
				default:
					change.Append = []DataFile{f.file(1, epoch, epoch)}
				}
				f.commit(change)
				f.now = f.now.Add(time.Hour)
			}
			c.loseAt = c.calls + 1 + f.rand.IntN(8)
			err := c.publish(f.table)
			if errors.Is(err, errInjected) {
				continue
			}
			f.ok(err)
			same := func(a, b snapshot) bool {
				return a.ID == b.ID && a.List == b.List && a.Summary == b.Summary && a.SchemaID == b.SchemaID
			}
			got, want := c.meta, f.table.meta
			if !slices.EqualFunc(got.Snapshots, want.Snapshots, same) || got.SnapshotID != want.SnapshotID || c.last != want.current().ID ||
				got.SchemaID != want.SchemaID || checksum(must.JSON(got.schema())) != checksum(must.JSON(want.schema())) {
				t.Fatalf("got %+v, want %+v", got, want)
			}
		}
	}
}

func TestPublishStopsForOtherWriters(t *testing.T) {
	for name, meddle := range map[string]func(*fakeCatalog){
		"schema": func(c *fakeCatalog) {
			c.meta.SchemaID++
			c.meta.Schemas = append(c.meta.Schemas, Schema{ID: c.meta.SchemaID})
		},
		"snapshot": func(c *fakeCatalog) {
			c.meta.LastSequence++
			c.meta.Snapshots = append(c.meta.Snapshots, snapshot{ID: 7, Sequence: c.meta.LastSequence})
		},
		"rollback": func(c *fakeCatalog) { c.meta.Snapshots = c.meta.Snapshots[:1] },
	} {
		f := newFixture(t, 1)
		c := &fakeCatalog{fixture: f}
		f.append(f.file(1, epoch, epoch))
		f.append(f.file(1, epoch, epoch))
		f.ok(c.publish(f.table))
		f.append(f.file(1, epoch, epoch))
		c.meddle = func() { meddle(c) }
		if err := c.publish(f.table); err == nil || !strings.Contains(err.Error(), "requirement failed") {
			t.Errorf("%s during a commit: %v", name, err)
		}
		if err := c.publish(f.table); !errors.Is(err, ErrForeign) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestPublishRefusesOtherVersions(t *testing.T) {
	f := newFixture(t, 1)
	c := &fakeCatalog{fixture: f}
	f.append(f.file(1, epoch, epoch))
	old := f.table
	f.commit(Change{Schema: new(testSchema(Long))})
	f.ok(c.publish(f.table))
	if err := c.publish(old); !errors.Is(err, ErrAhead) {
		t.Errorf("an older version: %v", err)
	}
	if err := c.publish(newFixture(t, 2).table); !errors.Is(err, ErrForeign) {
		t.Errorf("another table: %v", err)
	}
}

func TestOverwritingAnEntry(t *testing.T) {
	const unasked, takeOver, replace = 0, 1, 2
	for name, test := range map[string]struct {
		change       func(*fakeCatalog)
		needs, drops int
		ours         bool // for Drop
	}{
		"unchanged": {func(*fakeCatalog) {}, unasked, 0, true},
		"moved":     {func(c *fakeCatalog) { c.commit(Change{Location: testLocation + "x"}) }, takeOver, 0, false},
		"a copy that is ahead": {func(c *fakeCatalog) {
			c.meta.Location, c.meta.Properties[publishedVersion] = "s3://copy", "99"
		}, takeOver, 1, false},
		"a copy without its files": {func(c *fakeCatalog) {
			c.meta.Location, c.meta.UUID = strings.Replace(testLocation, "://", "://copy/", 1), "other"
		}, takeOver, 1, false},
		"another table":        {func(c *fakeCatalog) { c.meta.Location, c.meta.UUID = "s3://other", "other" }, replace, 1, false},
		"registered by a user": {func(c *fakeCatalog) { clear(c.meta.Properties) }, replace, 1, false},
		"our file is gone":     {func(c *fakeCatalog) { c.unloadable = joinPath(testLocation, "metadata/1.metadata.json") }, replace, 1, true},
		"another file is gone": {func(c *fakeCatalog) { c.unloadable = "s3://other/metadata/1.metadata.json" }, replace, 1, false},
	} {
		start := func() *fakeCatalog {
			c := &fakeCatalog{fixture: newFixture(t, 1)}
			c.append(c.file(1, epoch, epoch))
			c.ok(c.publish(c.table))
			test.change(c)
			return c
		}
		for given := range replace + 1 {
			c := start()
			e := c.entry()
			e.TakeOver, e.Replace = given >= takeOver, given == replace
			err := c.table.Publish(e)
			refused := err != nil && c.drops == 0
			published := err == nil && c.drops == test.drops && c.publish(c.table) == nil
			if refused != (given < test.needs) || published == refused {
				t.Errorf("%s, permission %d: %d drops, %v", name, given, c.drops, err)
			}
		}
		c := start()
		if err := c.entry().Drop(c.table.Location()); (c.drops == 1) != test.ours {
			t.Errorf("%s: %d drops, %v", name, c.drops, err)
		}
	}
}

// fixedCatalog gives one response to all calls.
type fixedCatalog []byte

func (c fixedCatalog) Do(string, string, []byte) (int, []byte, error) { return 200, c, nil }

func FuzzPublish(f *testing.F) {
	c := &fakeCatalog{fixture: sample(f)}
	c.ok(c.publish(c.table))
	f.Add([]byte(`{"metadata":` + string(c.meta.encode()) + `}`))
	c.append(c.file(1, epoch, epoch))
	f.Fuzz(func(t *testing.T, response []byte) {
		if err := c.table.Publish(Entry{Catalog: fixedCatalog(response)}); err == nil && !json.Valid(response) {
			t.Fatal("accepted a response that is not JSON")
		}
	})
}
