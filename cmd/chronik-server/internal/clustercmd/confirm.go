package clustercmd

import (
	"context"
	"fmt"

	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
)

func confirmCommand() command.Command {
	return command.Command{
		Name: "confirm", Args: "SETTING", Run: confirmExpiry, Confirm: command.Ask,
		Summary: "after the loss of nodes, let data expire by the remaining nodes' SETTING, or by their clock",
		Example: "clock",
	}
}

func confirmExpiry(r *command.Run) error {
	subject := r.CLI.Args().First()
	if err := r.Confirm(fmt.Sprintf("delete what has expired by the remaining nodes' %s", subject)); err != nil {
		return err
	}
	changed, err := command.Query(r, func(ctx context.Context) (bool, error) { return r.Client.ConfirmExpiry(ctx, subject) })
	if err != nil {
		return err
	}
	result := "confirmed %s"
	if !changed {
		result = "%s needs no confirmation; `chronik-server cluster doctor` names what does"
	}
	return r.Show(struct {
		Subject string `json:"subject"`
		Changed bool   `json:"changed"`
	}{subject, changed}, func(s *term.Sheet) { s.Line(result, subject) })
}
