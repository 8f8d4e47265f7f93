package inprocess_test

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/VictoriaMetrics/metrics"
	cmap "github.com/orcaman/concurrent-map"

	"chronik/actors/inprocess"
)

// TestLeavesGlobalsAlone checks that importing the package and running a cluster change nothing that belongs to the
// application.
func TestLeavesGlobalsAlone(t *testing.T) {
	type globals struct {
		logger         *slog.Logger
		procs, metrics int
		memoryLimit    int64
	}
	read := func() globals {
		return globals{slog.Default(), runtime.GOMAXPROCS(0), len(metrics.ListMetricNames()), debug.SetMemoryLimit(-1)}
	}
	before := read()
	c, err := inprocess.Start(inprocess.Options{Dir: t.TempDir(), Nodes: 1, HTTP: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Stop)
	if after := read(); after != before || after.metrics != 0 {
		t.Errorf("globals were %+v, and are %+v", before, after)
	}
	if _, pattern := http.DefaultServeMux.Handler(httptest.NewRequest("GET", "/debug/pprof/", nil)); pattern != "" {
		t.Errorf("http.DefaultServeMux serves %s", pattern)
	}
	var page strings.Builder
	metrics.WriteProcessMetrics(&page)
	if strings.Contains(page.String(), "# TYPE") {
		t.Error("the application's metrics have gained metadata")
	}
	if cmap.SHARD_COUNT != 32 {
		t.Errorf("concurrent-map has %d shards, not its default of 32", cmap.SHARD_COUNT)
	}
}
