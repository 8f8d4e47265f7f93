package clustercmd

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/urfave/cli/v2"

	"chronik/actors/autopilot/placement"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
)

func TestReassignmentProgressStream(t *testing.T) {
	for _, format := range []string{"table", "yaml"} {
		synctest.Test(t, func(t *testing.T) {
			tree := command.Command{Subcommands: []command.Command{reassigning(func(r *command.Run, _ *moveResult) error {
				<-time.After(time.Minute)
				r.Progress.Report("halfway")
				return nil
			}, command.Command{Name: "move", Summary: "move"})}}
			var out, errs strings.Builder
			app := &cli.App{Commands: tree.Build()}
			app.Commands[0].Action = func(line *cli.Context) error {
				return tree.Subcommands[0].Run(&command.Run{CLI: line, Format: format, Out: &out, Progress: term.NewStatusLine(&errs)})
			}
			err := app.Run([]string{"chronik-server", "move"})
			if table := format == "table"; err != nil || strings.Contains(out.String(), "halfway") != table ||
				strings.Contains(errs.String(), "halfway") == table {
				t.Errorf("%s: stdout %q, stderr %q, %v", format, &out, &errs, err)
			}
		})
	}
}

func TestRoomWarnings(t *testing.T) {
	const gib = 1 << 30
	first, second := placement.PartitionID{Topic: "t"}, placement.PartitionID{Topic: "t", Index: 1}
	v := &admin.View{
		Parts: []*admin.PartView{{PartitionID: first, Size: 5 * gib}, {PartitionID: second, Size: 5 * gib}},
		Nodes: []*admin.NodeView{{ID: 1, Total: 50 * gib}, {ID: 2, Total: 50 * gib, Usable: 12 * gib},
			{ID: 3, Total: -1, Usable: -1}},
	}
	plan := []placement.Change{{PartitionID: first, From: []int32{1}, To: []int32{1, 2, 3}},
		{PartitionID: second, From: []int32{1}, To: []int32{1, 2, 3}}}
	if got := roomWarnings(v, plan[:1]); len(got) != 0 {
		t.Errorf("one partition fits, but: %q", got)
	}
	if got := roomWarnings(v, plan); len(got) != 1 || !strings.Contains(got[0], "node 2 lacks room") {
		t.Errorf("two partitions do not fit on node 2, but: %q", got)
	}
}
