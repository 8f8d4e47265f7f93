package streams

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/pace"
)

// TestManyTasks: reading a long list of a member's tasks is fast enough, in any order and with duplicates.
func TestManyTasks(t *testing.T) {
	const n = 1_000_000
	down := make([]int32, n)
	for i := range down {
		down[i] = int32(n - i - 1)
	}
	pace.Check(t, "reading 1,000,000 tasks", 50_000_000, func() {
		tasks := tasksOf([]kmsg.TaskIDs{{SubtopologyID: "0", Partitions: down}, {SubtopologyID: "1"}, {SubtopologyID: "0", Partitions: down[:9]}})
		if len(tasks) != 1 || len(tasks["0"]) != n || !slices.IsSorted(tasks["0"]) {
			t.Errorf("%d subtopologies, %d tasks", len(tasks), len(tasks["0"]))
		}
	})
}
