package httpserver

import (
	"io"
	"net/http"
	"runtime"

	"github.com/VictoriaMetrics/metrics"

	"chronik/actors"
	"chronik/actors/node/metric"
	"chronik/protocol/version"
)

// metricsRoutes serves a node's metrics and those of the process.
func metricsRoutes(n *Server) Routes {
	id := version.CommitID()
	return Routes{"GET /metrics": func(w http.ResponseWriter, _ *http.Request) {
		var page metric.Page
		metric.Sample(&page, 1, "chronik_build_info", "version", version.Name(), "commit", id, "goversion", runtime.Version())
		n.Metrics.WritePrometheus(&page)
		metrics.WriteProcessMetrics(&page)
		w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
		_, _ = page.WriteTo(w)
	}}
}

// RegisterClusterMetrics adds the series that are computed when a started node is scraped.
func RegisterClusterMetrics(node *actors.Node) {
	// An alert on the increase of a counter misses the first event unless the counter starts at 0.
	node.Metrics.GetOrCreateCounter("chronik_segments_damaged_total")
	node.Metrics.GetOrCreateCounter("chronik_segments_repaired_total")
	partitions := &partitionMetrics{node: node}
	node.Metrics.RegisterMetricsWriter(func(w io.Writer) {
		writeMembership(w, node.View)
		partitions.write(w)
		for kind, n := range node.Health.Conditions.Counts() {
			metric.Sample(w, n, "chronik_conditions", "kind", kind.Name, "severity", string(kind.Severity))
		}
	})
}
