package clustercmd

import (
	"context"
	"fmt"

	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
)

func takeOverStoreCommand() command.Command {
	return command.Command{
		Name: "take-over-store", Run: takeOverStore, Confirm: command.Ask,
		Summary: "make this copy of the cluster the owner of its object store prefix",
	}
}

func detachStoreCommand() command.Command {
	return command.Command{
		Name: "detach-store", Run: detachStore, Confirm: command.Ask,
		Summary: "make this copy of the cluster give up the prefix; it then only reads",
	}
}

func takeOverStore(r *command.Run) error {
	return changeStore(r, r.Client.Backups.TakeOverStore, true,
		"fence all other copies of the cluster and expire the objects of %s by retention and deletions",
		"this cluster now owns %s; other copies of it can only read")
}

func detachStore(r *command.Run) error {
	return changeStore(r, r.Client.Backups.DetachStore, false,
		"give up %s, whose owner may then delete any tiered record, and stop uploads and restore points",
		"this cluster is detached from %s; it reads tiered records for as long as the owner keeps them")
}

// changeStore asks before it changes who owns the prefix. question and result are formats for its URL.
func changeStore(r *command.Run, change func(context.Context) error,
	owner bool, question, result string) error {
	store, err := command.Query(r, r.Client.Backups.Store)
	if err != nil {
		return err
	}
	if err := r.Confirm(fmt.Sprintf(question, store.URL)); err != nil {
		return err
	}
	if err := r.Do(change); err != nil {
		return err
	}
	return r.Show(struct {
		URL   string `json:"url"`
		Owner bool   `json:"owner"`
	}{store.URL, owner}, func(s *term.Sheet) { s.Line(result, store.URL) })
}
