package clustercmd

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/urfave/cli/v2"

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
