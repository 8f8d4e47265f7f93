package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/config"
)

const clusterUsage = `chronik-server cluster COMMAND [OPTIONS]

Inspects and manages a running cluster through the Kafka API of any node.

  status [-o table|json|yaml]   show nodes, disks, unhealthy partitions, reassignments and the metadata quorum
  doctor                        check the cluster for common problems, and say what to do; see doctor --help
  config get|set                show or change broker configs; see config --help
  transfer-leader TOPIC-P NODE  transfer partition leadership to NODE, which must have an in-sync replica
  rebalance [--dry-run]         spread replicas and leaders evenly over all nodes, with as few moves as possible
  set-replication-factor TOPIC N, or --all N
                                set the replication factor of one topic, or of all topics including internal ones
  remove-node ID [--force]      drain a node and remove it from the cluster; --force removes a dead node
  add-node [RAFT-HOST:PORT]     print the command that starts a new node; the address is the --raft-addr of any
                                running node, as seen from the new machine
  upgrade [--dry-run]           show each node's version and raise the cluster feature level; this cannot be undone
  secure [--finish]             turn on TLS, SCRAM and ACLs without a restart; has its own --help
  unclean-election [TOPIC-P… or --all] [--accept-data-loss]
                                list partitions without a leader, or revive them from their best surviving replica
  take-over-store [--yes]       make this copy of the cluster the owner of its object store prefix
  detach-store [--yes]          make this copy of the cluster give up the prefix; it then only reads

Options
  --bootstrap-server HOST:PORT[,…]  Kafka addresses of one or more running nodes (default: localhost:9092)
  -o, --output table|json|yaml      output format of status (default: table)
  --dry-run                         only print the plan of rebalance, set-replication-factor, remove-node or upgrade
  --parallel N                      maximum number of concurrent reassignments (default: 10)
  --timeout DURATION                how long to wait for all reassignments (default: 24h)

Started reassignments continue after Ctrl-C or a timeout. Run the same command again to resume.
Exit codes: 1 if the operation was rejected or failed, 2 for a usage error.
`

// clusterCommand returns the command for operators. It talks to the nodes as a Kafka client.
func clusterCommand() *cli.Command {
	sub := func(name, usage, args string, action func(*operator, *cli.Context) error, flags ...cli.Flag) *cli.Command {
		return &cli.Command{
			Name: name, Usage: usage, ArgsUsage: args, Flags: append([]cli.Flag{bootstrapFlag()}, flags...),
			CustomHelpTemplate: clusterUsage, OnUsageError: term.WrongUsage, HideHelpCommand: true,
			Action: func(c *cli.Context) error { return operate(c, action) },
		}
	}
	return &cli.Command{
		Name: "cluster", Usage: "inspect and manage a running cluster", ArgsUsage: "COMMAND",
		CustomHelpTemplate: clusterUsage, OnUsageError: term.WrongUsage, HideHelpCommand: true,
		Action: func(c *cli.Context) error {
			if c.Args().Len() == 0 {
				return term.Usage("missing command for cluster; available: %s", strings.Join(clusterCommands(), ", "))
			}
			return term.Usage("unknown command %q for cluster; available: %s",
				c.Args().First(), strings.Join(clusterCommands(), ", "))
		},
		Subcommands: []*cli.Command{
			sub("status", "show nodes, unhealthy partitions, reassignments and the metadata quorum",
				"", (*operator).status,
				&cli.StringFlag{Name: "output", Aliases: []string{"o"}, Value: "table", Usage: "table, json or yaml"}),
			doctorCommand(), configCommand(),
			sub("transfer-leader", "transfer partition leadership to a node",
				"TOPIC-PARTITION NODE", (*operator).transferLeader),
			sub("rebalance", "spread replicas and leaders evenly", "", (*operator).rebalance, moveFlags()...),
			sub("set-replication-factor", "change the replication factor of a topic", "TOPIC N", (*operator).setFactor,
				append(moveFlags(), &cli.BoolFlag{Name: "all", Usage: "all topics, including internal ones"})...),
			sub("remove-node", "drain a node and remove it from the cluster", "ID", (*operator).removeNode,
				append(moveFlags(), &cli.BoolFlag{Name: "force", Usage: "remove a node that is permanently down"})...),
			sub("add-node", "print the command that starts a new node", "[RAFT-HOST:PORT]", (*operator).addNode),
			sub("upgrade", "show node versions and raise the cluster feature level", "", (*operator).upgrade,
				&cli.BoolFlag{Name: "dry-run", Usage: "only check whether the level can be raised"}),
			secureCommand(),
			sub("take-over-store", "make this copy of the cluster the owner of its prefix", "", (*operator).takeOverStore, yesFlag()),
			sub("detach-store", "make this copy of the cluster give up its prefix", "", (*operator).detachStore, yesFlag()),
			sub("unclean-election", "revive partitions that have lost their majority", "[TOPIC-PARTITION…]",
				(*operator).uncleanElection, &cli.BoolFlag{Name: "all", Usage: "all partitions without a leader"},
				&cli.BoolFlag{Name: "accept-data-loss", Usage: "elect, even though acknowledged records may be lost"}),
		},
	}
}

func clusterCommands() []string {
	return []string{"status", "transfer-leader", "rebalance", "set-replication-factor", "remove-node", "add-node",
		"upgrade", "secure", "unclean-election", "doctor", "config", "take-over-store", "detach-store"}
}

func bootstrapFlag() cli.Flag {
	return &cli.StringFlag{Name: "bootstrap-server", Value: "localhost:9092", Usage: "Kafka addresses of one or more running nodes"}
}

func moveFlags() []cli.Flag {
	return []cli.Flag{
		&cli.BoolFlag{Name: "dry-run", Usage: "only print the plan"},
		&cli.IntFlag{Name: "parallel", Value: 10, Usage: "maximum number of concurrent reassignments"},
		&cli.DurationFlag{Name: "timeout", Value: 24 * time.Hour, Usage: "how long to wait for all reassignments"},
	}
}

// switches returns the options of a command and its subcommands that take no value.
func switches(c *cli.Command) []string {
	names := []string{"help", "h"}
	for _, f := range c.Flags {
		if _, ok := f.(*cli.BoolFlag); ok {
			names = append(names, f.Names()...)
		}
	}
	for _, sub := range c.Subcommands {
		names = append(names, switches(sub)...)
	}
	return names
}

// flagsFirst allows the options of a subcommand anywhere after the command, by moving them before the other
// arguments, where cli expects them.
func flagsFirst(args []string) []string {
	at := commandAt(args)
	if at < 0 {
		return args
	}
	command := newApp().Command(args[at])
	if command == nil || len(command.Subcommands) == 0 {
		return args
	}
	valueless := switches(command)
	var flags, rest []string
	for i := at + 1; i < len(args); i++ {
		a := args[i]
		if a == "--" { // the rest are arguments, even if they begin with a dash
			flags, rest = append(flags, a), append(rest, args[i+1:]...)
			break
		}
		if !strings.HasPrefix(a, "-") || a == "-" {
			rest = append(rest, a)
			continue
		}
		flags = append(flags, a)
		switch {
		case strings.Contains(a, "=") || slices.Contains(valueless, strings.TrimLeft(a, "-")):
		case i+1 < len(args):
			i++
			flags = append(flags, args[i])
		default: // its value is missing, and it must not take an argument instead
			rest = rest[:commandDepth(command, rest)]
		}
	}
	depth := commandDepth(command, rest)
	return slices.Concat(args[:at+1], rest[:depth], flags, rest[depth:])
}

// commandDepth returns how many of the words after a command are in the place of subcommands.
func commandDepth(c *cli.Command, words []string) (n int) {
	for ; n < len(words) && c != nil && len(c.Subcommands) > 0; n++ {
		c = c.Command(words[n])
	}
	return n
}

// commandAt returns the index of the command in args, or -1 if there is none.
func commandAt(args []string) int {
	for i := 1; i < len(args); i++ {
		if !strings.HasPrefix(args[i], "-") {
			return i
		}
		name, _, inline := strings.Cut(strings.TrimLeft(args[i], "-"), "=")
		if o := config.FindOption(name); o != nil && !inline && o.Type != config.TypeBoolean {
			i++
		}
	}
	return -1
}

// arguments returns an error if the number of arguments is not between min and max.
func arguments(c *cli.Context, min, max int) error {
	if n := c.Args().Len(); n < min || n > max {
		what := strings.TrimSpace(c.Command.Name + " " + c.Command.ArgsUsage)
		return term.Usage("wrong number of arguments for %s (got %d); usage:\n  chronik-server cluster %s",
			c.Command.Name, n, what)
	}
	return nil
}

// command returns another cluster command line for this cluster, to suggest it to the user.
func (o *operator) command(format string, args ...any) string {
	at := ""
	if !o.seedsImplied() {
		at = " --bootstrap-server " + o.seeds
	}
	for _, a := range o.arguments {
		at += " " + config.Quote(a)
	}
	return "chronik-server cluster " + fmt.Sprintf(format, args...) + at
}
