package clustercmd

import (
	"strings"
	"testing"
	"time"

	"chronik/actors/node/background"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/term"
)

func TestTasksSheet(t *testing.T) {
	const unknown = background.Unknown
	nodes := []admin.NodeTasks{
		{Node: 1, Tasks: []background.Task{
			{Kind: background.BackupTask, Progress: background.Progress{Total: unknown}, Rate: unknown, TimeLeft: unknown},
			{Kind: background.ScrubTask, Rate: 16 << 20, TimeLeft: 100 * time.Hour,
				Progress: background.Progress{Done: 20 << 30, Total: 6000 << 30, Behind: "too slow", Detail: "2 logs"}},
		}},
		{Node: 2, Tasks: []background.Task{}},
		{Node: 3, Error: "the node is down"},
	}
	const want = `NODE  TASK    DONE    TOTAL     RATE      TIME LEFT  STATUS
1     backup  0 B     -         -         -          running
1     scrub   20 GiB  6000 GiB  16 MiB/s  4 days     behind: too slow; 2 logs
2     -       -       -         -         -          no tasks
3     -       -       -         -         -          unknown: the node is down
`
	var out strings.Builder
	err := term.WriteSheet(&out, func(s *term.Sheet) { tasksSheet(s, nodes) })
	if err != nil || out.String() != want {
		t.Errorf("%v\n%s", err, &out)
	}
}
