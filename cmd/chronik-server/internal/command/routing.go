package command

import (
	"context"
	"errors"
	"fmt"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/term"
)

// PreferQuorum points a client at nodes that have contact with their quorum, and warns if seeds has none.
func (r *Run) PreferQuorum(client *admin.Client, seeds string) error {
	ctx, cancel := context.WithTimeout(r.Ctx, r.stepTimeout())
	defer cancel()
	err := client.Cluster.PreferQuorum(ctx, r.command.IfCutOff)
	if errors.Is(err, admin.ErrMisdirected) {
		return fmt.Errorf("%s: %w", seeds, err)
	}
	if err != nil && r.Ctx.Err() == nil {
		r.Note("warning: cluster at %s: %v", seeds, err)
	}
	return nil
}

// WatchClient makes the command's error name the advertised addresses at which a client has failed, and warn
// of a change whose response it has lost.
func (r *Run) WatchClient(client *admin.Client) { r.watched = append(r.watched, client) }

func (r *Run) explain(err error) error {
	if _, usage := errors.AsType[*term.UsageError](err); usage {
		return err
	}
	if exit, ok := errors.AsType[*term.ExitError](err); ok { // only its cause is printed
		exit.Cause = r.explain(exit.Cause)
		return err
	}
	for _, client := range r.watched {
		if !r.CLI.Bool("dry-run") {
			err = client.ExplainLostChange(err, r.checkedAt)
		}
		err = client.ExplainAddresses(err)
	}
	return err
}
