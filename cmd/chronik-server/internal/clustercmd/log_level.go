package clustercmd

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"strings"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
)

func logLevelCommand() command.Command {
	return command.Command{
		Name: "log-level", Args: "[LEVEL]", Run: logLevel,
		Summary: "show the running brokers' log levels, or set them until a restart",
		Details: "LEVEL is debug, info, warn or error.",
		Options: []command.Option{command.IntOr("node", "ID", admin.AllNodes, "only this node")},
	}
}

func logLevel(r *command.Run) error {
	node, err := r.Number("node", 0, math.MaxInt32)
	if err != nil {
		return err
	}
	levels, err := command.Query(r, func(ctx context.Context) ([]admin.LogLevel, error) {
		return r.Client.Nodes.LogLevels(ctx, int32(node), strings.ToUpper(r.CLI.Args().First()))
	})
	if err != nil {
		return err
	}
	for _, l := range levels {
		if l.Error != "" && err == nil {
			err = fmt.Errorf("node %d: %s", l.Node, l.Error)
		}
	}
	return cmp.Or(err, r.Show(levels, func(s *term.Sheet) {
		s.Row("NODE", "LEVEL")
		for _, l := range levels {
			s.Row(l.Node, term.Dash(l.Level))
		}
	}))
}
