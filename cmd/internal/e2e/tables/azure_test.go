//go:build e2e

package tables

import (
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestTableOnAzurite reads a table with the text that `table list` prints, after a restore and the loss of its source.
func TestTableOnAzurite(t *testing.T) {
	suite.Require(t, suite.Extended)
	needsModules(t, ".ci/install", "pyiceberg", "pyarrow", "adlfs")
	t.Parallel()
	a := e2e.StartAzurite(t)
	start := func(prefix string, flags ...string) laptop {
		n := e2e.StandaloneIn(t, filepath.Join(t.TempDir(), "data"), append(flags, "--object-store", a.URL(prefix))...)
		// pyiceberg gets these too. Its connection string replaces the host in the table's paths.
		n.Env = append(a.Env(), "PYICEBERG_CATALOG__CHRONIK__ADLS__CONNECTION_STRING="+a.ConnectionString())
		n.Restart(t)
		return laptop{e2e.CommandLine{T: t, Addrs: []string{n.Addr}}, n}
	}
	const root = "abfss://" + e2e.AzureContainer + "@" + e2e.AzureAccount + ".dfs.core.windows.net/"
	lost := start("lost")
	e2e.CreateTopic(t, lost.Addrs, topic, 1, 1, tableConfigs())
	lost.Pipe("a\nb\n", "topic produce "+topic)
	lost.awaitRows(2)
	lost.awaitLocation(root + "lost")
	lost.CreateBackup()
	lost.node.Kill()

	l := start("restored", "--restore-from", a.URL("lost"))
	l.awaitLocation(root + "restored")
	l.Pipe("c\n", "topic produce "+topic)
	l.awaitRows(3)
	source := a.Open(t, a.URL("lost"), "AZURE_STORAGE_KEY="+e2e.AzureKey)
	page, err := source.List(t.Context(), "tables/", "")
	l.Must(err)
	for _, o := range page.Objects {
		l.Must(source.Delete(t.Context(), o.Key))
	}
	table, err := loadTable(l.node)
	if err != nil || !strings.HasPrefix(table.File, root) {
		t.Fatalf("the catalog names the file %q (%v)", table.File, err)
	}
	l.reads("a b c")
	out := l.Run("table list " + topic)
	for _, want := range []string{root + "restored/tables/", "TYPE azure", "iceberg-azure-bundle"} {
		if !strings.Contains(out, want) || strings.Contains(out, e2e.AzureKey) {
			t.Errorf("table list has the key, or lacks %q:\n%s", want, out)
		}
	}
}

// TestMoveToAnotherAccountPausesPublishing keeps --object-store as it is. The catalog is down throughout.
func TestMoveToAnotherAccountPausesPublishing(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	a := e2e.StartAzurite(t)
	catalog := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	t.Cleanup(catalog.Close)
	n := e2e.StandaloneIn(t, filepath.Join(t.TempDir(), "data"), "--object-store", a.URL("moved"),
		"--config", e2e.ConfigFile(t, "iceberg.catalog.uri="+catalog.URL, "iceberg.catalog.namespace="+outsideNamespace))
	n.Env = a.Env()
	n.Restart(t)
	l := laptop{e2e.CommandLine{T: t, Addrs: []string{n.Addr}}, n}
	e2e.CreateTopic(t, l.Addrs, topic, 1, 1, tableConfigs())
	l.Pipe("a\n", "topic produce "+topic)
	l.awaitRows(1)
	l.Fails(1, "the cluster keeps trying", "table publish --yes --timeout 3s") // it records the store
	n.Stopped(t)

	a.CopyToOther(t, "moved")
	n.Env = a.Other.Env()
	n.Restart(t)
	e2e.Eventually(t, time.Minute, "the pause", func() error { return l.Diagnosis(1, otherChecks, "is paused", "table publish") })
}
