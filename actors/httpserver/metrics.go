package httpserver

import (
	"hash/crc32"
	"io"
	"net/http"
	"runtime"

	"github.com/VictoriaMetrics/metrics"

	"chronik/actors"
	"chronik/actors/node/background"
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
		report := node.CheckHealth()
		writeTasks(w, report.Tasks)
		metric.Sample(w, int64(crc32.ChecksumIEEE([]byte(report.ObjectStore.URL))), "chronik_object_store_url_hash")
		for kind, n := range node.Health.Conditions.Counts() {
			metric.Sample(w, n, "chronik_conditions", "kind", kind.Name, "severity", string(kind.Severity))
		}
	})
}

// writeTasks leaves out the figures that are unknown.
func writeTasks(w io.Writer, tasks []background.Task) {
	for _, task := range tasks {
		kind, behind := string(task.Kind), 0
		if task.Behind != "" {
			behind = 1
		}
		metric.Sample(w, behind, "chronik_task_behind", "task", kind)
		metric.Sample(w, task.Done, "chronik_task_done_bytes", "task", kind)
		if task.Total != background.Unknown {
			metric.Sample(w, task.Total, "chronik_task_total_bytes", "task", kind)
		}
		if task.Rate != background.Unknown {
			metric.Sample(w, task.Rate, "chronik_task_bytes_per_second", "task", kind)
		}
		if task.TimeLeft != background.Unknown {
			metric.Sample(w, task.TimeLeft.Seconds(), "chronik_task_remaining_seconds", "task", kind)
		}
	}
}
