//go:build e2e

package tables

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/cmd/internal/e2e"
	"chronik/protocol/must"
)

// site tells the scripts of testdata/tables where the cluster is.
type site struct {
	Reader string `json:"reader"`
	// Stride is n if only every nth filter is tried.
	Stride   int               `json:"stride"`
	Kafka    map[string]string `json:"kafka"` // settings of librdkafka
	Registry string            `json:"registry"`
	Catalog  string            `json:"catalog"`
	// Admin fills the tables and User reads them. Each is a name and a password, or nil.
	Admin     []string `json:"admin"`
	User      []string `json:"user"`
	TableList []string `json:"table_list"` // the command

	env []string
}

func siteOf(t *testing.T, n *e2e.Node) site {
	return site{Reader: "pyiceberg", Kafka: map[string]string{"bootstrap.servers": n.Addr},
		Registry: "http://" + n.MetricsAddr() + "/registry", Catalog: catalogOf(n), env: n.Env,
		TableList: []string{e2e.Binary(t), "table", "list", "-o", "json", "--bootstrap-server", n.Addr}}
}

func catalogOf(n *e2e.Node) string { return "http://" + n.MetricsAddr() + "/iceberg" }

func scriptPath(name ...string) string {
	return filepath.Join(e2e.Root(), "testdata", "tables", filepath.Join(name...))
}

// needsModules does not import the modules, which takes seconds.
func needsModules(t *testing.T, install string, modules ...string) {
	t.Helper()
	e2e.Needs(t, "python3")
	const find = "import importlib.util, sys; sys.exit(not all(map(importlib.util.find_spec, sys.argv[1:])))"
	if _, err := e2e.Run(t, time.Minute, "", "python3", append([]string{"-c", find}, modules...)...); err != nil {
		e2e.Unavailable(t, fmt.Sprintf("Python lacks one of %v: run %s", modules, install))
	}
}

func needsPyiceberg(t *testing.T) {
	t.Helper()
	needsModules(t, ".ci/install", "pyiceberg", "pyarrow", "confluent_kafka", "fastavro")
}

// run runs a script that must succeed, and returns its output.
func (s site) run(t *testing.T, script string, args ...string) string {
	t.Helper()
	dir := t.TempDir()
	file := filepath.Join(dir, "site.json")
	if err := os.WriteFile(file, must.JSON(s), 0o600); err != nil {
		t.Fatal(err)
	}
	// The engines get no settings from the developer's home, and do not look for a cloud's credentials.
	env := slices.Concat(s.env, []string{"HOME=" + dir, "AWS_EC2_METADATA_DISABLED=true", "SPARK_LOCAL_IP=127.0.0.1",
		"PYTHONDONTWRITEBYTECODE=1", "PYTHONUTF8=1"})
	p := e2e.Start(t, script, dir, env, "python3", append([]string{scriptPath(script), file}, args...)...)
	code := p.WaitExit(t, 30*time.Minute)
	out := strings.Join(p.Lines(), "\n")
	if code != 0 {
		t.Fatalf("%s exited with %d:\n%s", script, code, out)
	}
	return out
}
