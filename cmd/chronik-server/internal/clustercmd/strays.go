package clustercmd

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"chronik/actors/api/admincall"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
)

func straysCommand() command.Command {
	return command.Command{
		Name: "strays", Run: listStrays,
		Summary: "list replicas that are set aside: the metadata neither list them nor record their deletion",
	}
}

func adoptStraysCommand() command.Command {
	return command.Command{
		Name: "adopt-strays", Args: "TOPIC", Run: adoptStrays, Example: "orders",
		Summary: "bring back a topic from its stray replicas, by name or id",
		Options: []command.Option{command.String("as", "NAME", "name of the topic, if its former name is taken")},
	}
}

func deleteStraysCommand() command.Command {
	return command.Command{
		Name: "delete-strays", Args: "TOPIC", Run: deleteStrays, Confirm: command.Ask, Example: "orders",
		Summary: "delete the stray replicas of a topic that no longer exists, by name or id",
	}
}

func listStrays(r *command.Run) error {
	topics, err := command.Query(r, r.Client.Replicas.Strays)
	if err != nil {
		return err
	}
	states, err := command.Query(r, r.Client.Nodes.States)
	if err != nil {
		return err
	}
	for _, id := range downBrokers(states) {
		r.Note("node %d is down, so its replicas are missing from this list", id)
	}
	return r.Show(topics, func(s *term.Sheet) {
		s.Row("TOPIC", "ID", "REPLICAS", "NODES")
		for _, t := range topics {
			s.Row(t.Name, t.ID, t.Replicas, term.IDText(t.Nodes))
		}
	})
}

func downBrokers(states admincall.NodeStatesResponse) []int32 {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(states.Nodes)), func(id int32) bool {
		return !states.Nodes[id].Down || states.Nodes[id].Controller
	})
}

func namedStrays(r *command.Run) (*admin.StrayTopic, error) {
	return command.Query(r, func(ctx context.Context) (*admin.StrayTopic, error) {
		return r.Client.Replicas.StraysOf(ctx, r.CLI.Args().First())
	})
}

func adoptStrays(r *command.Run) error {
	t, err := namedStrays(r)
	if err != nil {
		return err
	}
	t.Name = cmp.Or(r.CLI.String("as"), t.Name)
	if err := r.Do(func(ctx context.Context) error { return r.Client.Replicas.AdoptStrays(ctx, t) }); err != nil {
		return err
	}
	return r.Show(t, func(s *term.Sheet) {
		s.Line("adopted the stray replicas of %s; check its configs, partition count and replication factor", t.Name)
	})
}

func deleteStrays(r *command.Run) error {
	t, err := namedStrays(r)
	if err != nil {
		return err
	}
	if err := r.Confirm(fmt.Sprintf("delete all records of the former topic %s (id %s)", t.Name, t.ID)); err != nil {
		return err
	}
	if err := r.Do(func(ctx context.Context) error { return r.Client.Replicas.DeleteStrays(ctx, t) }); err != nil {
		return err
	}
	return r.Show(t, func(s *term.Sheet) { s.Line("deleted the stray replicas of %s", t.Name) })
}
