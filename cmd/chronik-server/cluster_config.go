package main

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/urfave/cli/v2"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/term"
)

const configUsage = `chronik-server cluster config COMMAND [OPTIONS]

Shows and changes broker configs while the cluster runs.

  get [KEY...] [--all] [--node ID]   show the given configs, or those that are not at their default, as they apply on
                                     one node (default: the running node with the lowest id)
  set [KEY=VALUE...] [--delete KEY]... [--node ID]
                                     change configs of the whole cluster, or override them on one node
` + adminOptions

func configCommand() *cli.Command {
	node := func() cli.Flag { return &cli.Int64Flag{Name: "node", Value: admin.AllNodes, Usage: "id of a node"} }
	return commandGroup("config", "show and change broker configs", configUsage,
		adminCommand("get", "show broker configs", "[KEY...]", (*adminRun).getConfigs, node(),
			&cli.BoolFlag{Name: "all", Usage: "include configs that are at their default"}),
		adminCommand("set", "change broker configs", "[KEY=VALUE...]", (*adminRun).setConfigs, node(),
			repeatedFlag("delete", "remove a value that was set")))
}

func configTable(s *term.Sheet, configs []admin.Config) {
	s.Row("CONFIG", "SOURCE", "VALUE")
	for _, c := range configs {
		value := ""
		if c.Sensitive {
			value = "(hidden)"
		} else if c.Value != nil {
			value = *c.Value
		}
		s.Row(c.Name, c.Source, value)
	}
}

func parseConfigChange(set, remove []string, syntax string) (admin.ConfigChange, error) {
	pairs, err := parsePairs(set)
	if err == nil && len(set)+len(remove) == 0 {
		err = term.Usage("nothing to change; specify %s", syntax)
	}
	for _, name := range remove {
		if _, both := pairs[name]; both {
			err = term.Usage("config %s is both set and deleted", name)
		}
	}
	return admin.ConfigChange{Set: pairs, Delete: remove}, err
}

// showChanged prints the values that now apply for the configs of a change.
func (r *adminRun) showChanged(configs []admin.Config, change admin.ConfigChange) error {
	configs = slices.DeleteFunc(configs, func(c admin.Config) bool {
		_, set := change.Set[c.Name]
		return !set && !slices.Contains(change.Delete, c.Name)
	})
	return r.show(configs, func(s *term.Sheet) { configTable(s, configs) })
}

func (r *adminRun) getConfigs() error {
	node, err := r.number("node", 0, math.MaxInt32)
	if err != nil {
		return err
	}
	configs, err := query(r, func(ctx context.Context) ([]admin.Config, error) {
		return r.client.NodeConfigs(ctx, int32(node))
	})
	if err != nil {
		return err
	}
	names := r.c.Args().Slice()
	for _, name := range names {
		if !slices.ContainsFunc(configs, func(c admin.Config) bool { return c.Name == name }) {
			return fmt.Errorf("unknown config %q; %s lists them", name, r.command("config get --all"))
		}
	}
	configs = slices.DeleteFunc(configs, func(c admin.Config) bool {
		if len(names) > 0 {
			return !slices.Contains(names, c.Name)
		}
		return c.Source == "default" && !r.c.Bool("all")
	})
	return r.show(configs, func(s *term.Sheet) { configTable(s, configs) })
}

func (r *adminRun) setConfigs() error {
	node, err := r.number("node", 0, math.MaxInt32)
	if err != nil {
		return err
	}
	change, err := parseConfigChange(r.c.Args().Slice(), r.values("delete"), "KEY=VALUE or --delete KEY")
	if err != nil {
		return err
	}
	configs, err := query(r, func(ctx context.Context) ([]admin.Config, error) {
		if err := r.client.AlterNode(ctx, int32(node), change); err != nil {
			return nil, err
		}
		return r.client.NodeConfigs(ctx, int32(node))
	})
	if err != nil {
		return err
	}
	return r.showChanged(configs, change)
}
