//go:build e2e

package console

import (
	"strings"
	"testing"

	"chronik/actors/httpserver"
	"chronik/actors/node/background"
	"chronik/protocol/config"
)

func TestTaskShowsInMetricsPageAndFindings(t *testing.T) {
	t.Parallel()
	r := start(t, config.Settings{})
	node := r.console.Node
	httpserver.RegisterClusterMetrics(node)
	r.says(200, "GET /tasks", "", `"tasks":[`)
	// No actor owns this kind, so none ends the task.
	node.ReportTask("test", background.Progress{Done: 7, Total: background.Unknown, Behind: "too slow"})

	var page strings.Builder
	node.Metrics.WritePrometheus(&page)
	for series, want := range map[string]bool{
		`chronik_conditions{kind="task_behind",severity="warning"} 1`: true,
		`chronik_task_behind{task="test"} 1`:                          true,
		`chronik_task_done_bytes{task="test"} 7`:                      true,
		`chronik_task_total_bytes{task="test"}`:                       false,
		`chronik_task_remaining_seconds{task="test"}`:                 false,
	} {
		equal(t, series, strings.Contains(page.String(), series), want)
	}
	r.says(200, "GET /tasks", "", `"kind":"test","done_bytes":7,"total_bytes":-1,"behind":"too slow"`)
	r.says(200, "GET /doctor", "", "the test task is behind: too slow")
}
