package offline

import (
	"github.com/urfave/cli/v2"

	"chronik/cmd/chronik-server/internal/term"
	"chronik/wal/verify"
)

// onDirectory returns the action of a command whose argument is a data directory.
func onDirectory(action func(c *cli.Context, dir string, progress verify.Progress) error) cli.ActionFunc {
	return func(c *cli.Context) error {
		if c.Args().First() == "" {
			return term.Usage("the name of the data directory is empty")
		}
		status := term.NewStatusLine(c.App.ErrWriter)
		defer status.Clear()
		return action(c, c.Args().First(), func(done, total int64) {
			status.Update("%3d %% of %d MB", 100*done/max(total, 1), total>>20)
			if done >= total {
				status.Clear()
			}
		})
	}
}
