//go:build e2e

package tables

import (
	"crypto/rand"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/actors/api/admincall"
	"chronik/cmd/internal/e2e"
	"chronik/protocol/extension"
	"chronik/protocol/schema"
	"chronik/protocol/schemaapi"
)

const (
	outsideNamespace       = "lake"
	otherChecks            = "--skip security," + e2e.MachineChecks
	clientID, clientSecret = "chronik", "s3:cr&t ="
	unpublished            = "the outside catalog lacks the newest version"
	replace                = "table publish " + topic + " --replace"
)

// TestOutsideCatalog commits to Apache Iceberg's own REST catalog.
func TestOutsideCatalog(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	o := startOutside(t)
	o.awaitPublished()
	o.write([]byte("text"), "text")
	o.awaitPublished()
	o.writeTyped(`{"name":"n","type":"int"}`, "n=1", 1)
	o.awaitPublished()
	o.writeTyped(`{"name":"n","type":"long"},{"name":"m","type":"int"}`, "n=1099511627776,m=2", 1<<40, 2)
	o.awaitPublished()

	o.Log("the catalog misses a schema")
	o.gate.down.Store(true)
	o.writeTyped(`{"name":"p","type":"int"}`, "p=3", 3)
	o.writeTyped(`{"name":"q","type":"int"}`, "q=4", 4)
	o.write([]byte("later"), "later")
	o.gate.down.Store(false)
	o.awaitPublished()

	o.Log("someone else changes the table")
	o.client(o.direct, "add-column", outsideNamespace)
	before := o.rows
	o.write([]byte("after-change"), "after-change")
	o.awaitFinding(unpublished, replace)
	o.wantRows(o.direct, outsideNamespace, before)
	o.Run(replace + " --yes")
	o.awaitPublished()

	o.Log("a copy of the node replaces it")
	o.node.Stopped(t)
	copied := filepath.Join(t.TempDir(), "copy")
	o.Must(os.CopyFS(copied, os.DirFS(o.node.Dir)))
	o.node.MoveData(copied)
	o.node.Restart(t)
	before = o.rows
	o.write([]byte("copied"), "copied")
	e2e.Eventually(t, time.Minute, "the pause", func() error { return o.Diagnosis(1, otherChecks, "is paused", "table publish") })
	o.wantRows(o.direct, outsideNamespace, before)
	o.Run("table publish --yes")
	o.awaitPublished()
}

// TestOutsideCatalogOutage: the snapshot that the catalog has keeps its files, also through a restart.
func TestOutsideCatalogOutage(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	o := startOutside(t)
	o.write([]byte("before"), "before")
	o.awaitPublished()
	before := o.rows

	o.gate.down.Store(true)
	o.outliveSnapshot()
	o.node.Kill()
	o.node.Restart(t)
	o.write([]byte("restarted"), "restarted")
	o.awaitFinding(unpublished, "status 503", "check the catalog")
	o.wantRows(catalogOf(o.node), admincall.CatalogNamespace, o.rows)
	o.wantRows(o.direct, outsideNamespace, before)
	o.gate.down.Store(false)
	o.awaitPublished()

	o.Log("the token expires")
	o.gate.token.Store(nil)
	o.write([]byte("after"), "after")
	o.awaitPublished()
}

// TestOutsideCatalogOutageAtStart: no commit lies between the last publication and the restart.
func TestOutsideCatalogOutageAtStart(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	o := startOutside(t)
	o.write([]byte("before"), "before")
	o.awaitPublished()
	before := o.rows

	o.gate.down.Store(true)
	o.node.Stopped(t)
	o.node.Restart(t)
	for _, row := range []string{"a", "b", "c"} {
		o.write([]byte(row), row)
	}
	if kept := o.own().Metadata.Snapshots; len(kept) < 4 {
		t.Errorf("snapshots have expired, although the outside catalog may have any of them: %v", kept)
	}
	o.wantRows(o.direct, outsideNamespace, before)
	o.gate.down.Store(false)
	o.awaitPublished()
	o.outliveSnapshot()
}

// TestOutsideCatalogAfterDrop: the node replaces its entry, before and after the dropped table's files are deleted.
func TestOutsideCatalogAfterDrop(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	for name, delay := range map[string]time.Duration{"files kept": time.Hour, "files deleted": 0} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := startOutside(t, fmt.Sprint("object.store.delete.delay.ms=", delay.Milliseconds()))
			o.write([]byte("a"), "a")
			o.awaitPublished()
			old := o.own()

			o.gate.down.Store(delay == 0) // so that the node does not see the old table while that has files
			if r := o.Try("", "table drop --yes "+topic); r.Code != 0 {
				t.Fatalf("%+v", r)
			}
			if delay == 0 {
				e2e.Eventually(t, time.Minute, "the deletion of the old files", func() error { return holdsNoFile(old.Metadata.Location) })
			}
			o.gate.down.Store(false)
			o.write([]byte("b"), "b")
			o.awaitPublished()
		})
	}
}

// outside is a standalone node whose table goes to an outside catalog.
type outside struct {
	e2e.CommandLine
	node     *e2e.Node
	producer *kgo.Client
	gate     *loginGate
	direct   string   // the catalog's URL behind the gate
	rows     []string // as client.py prints them
}

// startOutside has snapshots expire and files go at once, unless further settings say otherwise.
func startOutside(t *testing.T, settings ...string) *outside {
	needsPyiceberg(t)
	e2e.Needs(t, "java")
	jars, dir := scriptPath("outside", "target", "dependency"), t.TempDir()
	if _, err := os.Stat(jars); err != nil {
		e2e.Unavailable(t, "Iceberg's REST catalog is not installed: run .ci/install extended")
	}
	catalog := e2e.Start(t, "catalog", dir, nil, "java", "-Xmx300m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
		"-Dorg.slf4j.simpleLogger.defaultLogLevel=off", "-cp", jars+"/*", scriptPath("outside", "Catalog.java"), dir)
	o := &outside{direct: catalog.WaitLine(t, `^http://127\.0\.0\.1:\d+$`, 2*time.Minute)}
	target, err := url.Parse(o.direct)
	if err != nil {
		t.Fatal(err)
	}
	o.gate = &loginGate{next: httputil.NewSingleHostReverseProxy(target)}
	server := httptest.NewServer(o.gate)
	t.Cleanup(server.Close)

	o.node = e2e.StartStandalone(t, "--config", e2e.ConfigFile(t, append([]string{"iceberg.catalog.uri=" + server.URL,
		"iceberg.catalog.namespace=" + outsideNamespace, "iceberg.catalog.credential=" + clientID + ":" + clientSecret,
		"object.store.sweep.interval.ms=200", "object.store.delete.delay.ms=0"}, settings...)...))
	o.CommandLine = e2e.CommandLine{T: t, Addrs: []string{o.node.Addr}}
	configs := tableConfigs()
	configs["iceberg.snapshot.retention.ms"] = new("1")
	e2e.CreateTopic(t, o.Addrs, topic, 1, 1, configs)
	o.producer = e2e.Client(t, o.Addrs)
	t.Cleanup(o.producer.Close)
	return o
}

// write returns when the node's own table has the row.
func (o *outside) write(value []byte, row string) {
	o.Helper()
	o.Must(o.producer.ProduceSync(e2e.Within(o.T), &kgo.Record{Topic: topic, Value: value}).FirstErr())
	o.rows = append(o.rows, row)
	laptop{o.CommandLine, o.node}.awaitRows(int64(len(o.rows)))
}

// writeTyped writes an Avro record whose fields are all integers.
func (o *outside) writeTyped(fields, row string, values ...int64) {
	o.Helper()
	r, err := extension.Do(e2e.Within(o.T), o.producer, admincall.SchemaRegistry, schemaapi.Request{Method: http.MethodPost,
		Path: fmt.Sprintf("/subjects/s%d/versions", len(o.rows)),
		Body: fmt.Appendf(nil, `{"schema":%q}`, `{"type":"record","name":"R","fields":[`+fields+`]}`)})
	var registered schemaapi.Schema
	if err != nil || r.Status != http.StatusOK || json.Unmarshal(r.Body, &registered) != nil {
		o.Fatalf("registering the schema: %v, %s", err, r.Body)
	}
	value := schema.AppendPrefix(nil, schema.Avro, registered.ID, nil)
	for _, v := range values {
		value = binary.AppendVarint(value, v)
	}
	o.write(value, row)
}

// snapshots is a part of what a catalog says about a table.
type snapshots struct {
	Metadata struct {
		Location  string
		Schema    int   `json:"current-schema-id"`
		Current   int64 `json:"current-snapshot-id"`
		Snapshots []struct {
			ID   int64  `json:"snapshot-id"`
			List string `json:"manifest-list"`
		}
	}
}

func loadSnapshots(catalog, namespace string) (snapshots, error) {
	return decode[snapshots](e2e.Web.Get(catalog + "/v1/namespaces/" + namespace + "/tables/" + topic))
}

func (o *outside) own() snapshots {
	o.Helper()
	table, err := loadSnapshots(catalogOf(o.node), admincall.CatalogNamespace)
	o.Must(err)
	return table
}

// outliveSnapshot writes until files were merged, and a later snapshot has expired and was swept.
func (o *outside) outliveSnapshot() {
	o.Helper()
	next := func() {
		row := fmt.Sprint("r", len(o.rows))
		o.write([]byte(row), row)
	}
	next() // a node has the metric only once it works on a table
	merges := e2e.Metric(o.T, o.node, "chronik_table_merges_total")
	for e2e.Metric(o.T, o.node, "chronik_table_merges_total") == merges {
		next()
		if len(o.rows) > 100 {
			o.Fatal("no files are merged")
		}
	}
	table := o.own().Metadata
	next()
	for _, s := range table.Snapshots {
		if s.ID == table.Current {
			e2e.Eventually(o.T, time.Minute, "the sweep of an expired snapshot", func() error { return holdsNoFile(s.List) })
			return
		}
	}
	o.Fatalf("the table has no current snapshot: %+v", table)
}

// holdsNoFile returns an error if a file:// URL is that of a file, or of a directory with one.
func holdsNoFile(location string) error {
	return filepath.WalkDir(strings.TrimPrefix(location, "file://"), func(name string, entry fs.DirEntry, err error) error {
		switch {
		case errors.Is(err, fs.ErrNotExist):
			return nil
		case err != nil, entry.IsDir(), filepath.Ext(name) == ".crc": // Hadoop's checksums are unknown to the node
			return err
		}
		return fmt.Errorf("%s is still there", name)
	})
}

// awaitPublished waits until the outside catalog has the current snapshot and doctor is content, and checks its rows.
func (o *outside) awaitPublished() {
	o.Helper()
	e2e.Eventually(o.T, 3*time.Minute, "the commit to the outside catalog", func() error {
		own, err := loadSnapshots(catalogOf(o.node), admincall.CatalogNamespace)
		if err != nil {
			return err
		}
		other, err := loadSnapshots(o.direct, outsideNamespace)
		sameSnapshot := max(other.Metadata.Current, 0) == max(own.Metadata.Current, 0) // none is 0 or -1
		if err == nil && (!sameSnapshot || other.Metadata.Schema != own.Metadata.Schema) {
			err = fmt.Errorf("it has %+v, and the node %+v", other, own)
		}
		return err
	})
	e2e.Eventually(o.T, time.Minute, "no finding", func() error { return o.Diagnosis(0, otherChecks) })
	o.wantRows(o.direct, outsideNamespace, o.rows)
}

func (o *outside) awaitFinding(texts ...string) {
	o.Helper()
	o.node.WaitLine(o.T, "cannot commit table to the outside catalog", 2*time.Minute) // cheaper than asking doctor
	e2e.Eventually(o.T, 2*time.Minute, "the finding", func() error { return o.Diagnosis(1, otherChecks, texts...) })
}

// client runs a command of client.py.
func (o *outside) client(catalog, command, namespace string) string {
	o.Helper()
	return site{Catalog: catalog}.run(o.T, "outside/client.py", command, namespace, topic)
}

func (o *outside) wantRows(catalog, namespace string, rows []string) {
	o.Helper()
	want := strings.Join(append([]string{"rows:"}, rows...), " ")
	if out := o.client(catalog, "read", namespace); !strings.HasSuffix(out, want) {
		o.Fatalf("pyiceberg does not read %q from %s:\n%s", want, namespace, out)
	}
}

// loginGate demands an OAuth login for a catalog that has none. Only the newest token is valid.
type loginGate struct {
	next  http.Handler
	down  atomic.Bool
	token atomic.Pointer[string]
}

func (g *loginGate) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch token := g.token.Load(); {
	case g.down.Load():
		http.Error(w, "down", http.StatusServiceUnavailable)
	case r.URL.Path == "/v1/oauth/tokens":
		g.logIn(w, r)
	case token == nil || r.Header.Get("Authorization") != "Bearer "+*token:
		http.Error(w, "log in", http.StatusUnauthorized)
	default:
		g.next.ServeHTTP(w, r)
	}
}

func (g *loginGate) logIn(w http.ResponseWriter, r *http.Request) {
	for field, want := range map[string]string{"grant_type": "client_credentials", "scope": "catalog",
		"client_id": clientID, "client_secret": clientSecret} {
		if r.PostFormValue(field) != want {
			http.Error(w, `{"error":"invalid_client"}`, http.StatusUnauthorized)
			return
		}
	}
	token := rand.Text()
	g.token.Store(&token)
	_, _ = fmt.Fprintf(w, `{"access_token":%q,"token_type":"bearer"}`, token) // the node reports a lost response
}
