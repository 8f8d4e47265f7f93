package inprocess_test

import (
	"log/slog"
	"runtime"
	"runtime/debug"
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
	c, err := inprocess.Start(inprocess.Options{Dir: t.TempDir(), Nodes: 1})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Stop)
	if after := read(); after != before || after.metrics != 0 {
		t.Errorf("globals were %+v, and are %+v", before, after)
	}
	if cmap.SHARD_COUNT != 32 {
		t.Errorf("concurrent-map has %d shards, not its default of 32", cmap.SHARD_COUNT)
	}
}
